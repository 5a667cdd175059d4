package cli

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
)

// sweep calls test for the indexes 0 to count-1 in the given number of goroutines, and passes each result
// to add. Meanwhile, it periodically prints the result of progress to standard error. The calls of add
// and progress are serialized.
func sweep[R any](cmd *cobra.Command, jobs int, count uint64,
	test func(index uint64) R, add func(R), progress func() string) {
	defer debug.SetGCPercent(debug.SetGCPercent(workerGC))
	start := time.Now()
	var mu sync.Mutex
	var taken atomic.Uint64
	runParallel(jobs, func() {
		for n := taken.Add(1); n <= count; n = taken.Add(1) {
			result := test(n - 1)
			mu.Lock()
			add(result)
			mu.Unlock()
		}
	}, func() {
		mu.Lock()
		defer mu.Unlock()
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
