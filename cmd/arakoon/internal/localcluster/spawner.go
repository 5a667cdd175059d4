package localcluster

import (
	"errors"
	"os/exec"
	"runtime"
	"sync"
)

// spawner starts all child processes from a dedicated OS thread that runs until the spawner is
// closed. Linux sends the parent-death signal when the thread that started the child exits, and the
// Go runtime may terminate other threads at any time.
type spawner struct {
	requests chan spawnRequest
	once     sync.Once
	done     chan struct{}
}

type spawnRequest struct {
	cmd    *exec.Cmd
	result chan error
}

func newSpawner() *spawner {
	s := &spawner{requests: make(chan spawnRequest), done: make(chan struct{})}
	go s.run()
	return s
}

func (s *spawner) run() {
	// The thread is deliberately never unlocked. If it returned to the runtime's pool, another
	// goroutine could lock it and terminate it. Instead it exits with this goroutine, after all
	// children have stopped.
	runtime.LockOSThread()
	for {
		select {
		case r := <-s.requests:
			r.result <- r.cmd.Start()
		case <-s.done:
			return
		}
	}
}

func (s *spawner) start(cmd *exec.Cmd) error {
	r := spawnRequest{cmd, make(chan error, 1)}
	select {
	case s.requests <- r:
		return <-r.result
	case <-s.done:
		return errors.New("the cluster is closed")
	}
}

func (s *spawner) close() { s.once.Do(func() { close(s.done) }) }
