package cli

import (
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// sweep calls one in so many goroutines until it says that nothing is left. Meanwhile
// it prints now and then how far that is.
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

// progressEvery is how often long work says how far it is.
const progressEvery = 10 * time.Second

// runParallel runs work in so many goroutines, and calls tell now and then until all have ended.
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
