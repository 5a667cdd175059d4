package cli

import (
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// sweep starts the given number of goroutines and waits for them to finish. Each goroutine calls
// the function one repeatedly until it returns false. Meanwhile, sweep periodically prints the
// result of progress to standard error.
func sweep(cmd *cobra.Command, jobs int, one func() bool, progress func() string) {
	defer debug.SetGCPercent(debug.SetGCPercent(workerGC))
	start := time.Now()
	runParallel(jobs, func() {
		for one() {
		}
	}, func() {
		fmt.Fprintf(cmd.ErrOrStderr(), "%v: %s\n", time.Since(start).Round(time.Second), progress())
	})
}

// progressEvery is the interval between progress lines of long-running commands. It is a variable so
// that tests print progress lines even on a fast machine.
var progressEvery = 10 * time.Second

// runParallel calls work in the given number of goroutines, and calls report periodically until all
// of them have returned.
func runParallel(jobs int, work, report func()) {
	var workers sync.WaitGroup
	for range jobs {
		workers.Go(work)
	}
	done := make(chan struct{})
	go func() {
		workers.Wait()
		close(done)
	}()
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
			report()
		}
	}
}
