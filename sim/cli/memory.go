package cli

import (
	"runtime/metrics"
	"time"
)

// memoryLimit is what a process may take that runs seeds, far more than any run needs: a
// bug may show by taking all there is, and the system would then end whom it likes.
const memoryLimit = 4 << 30

// tooLarge is what is said of such a run.
const tooLarge = "the run takes more than 4 GiB of memory"

// watchMemory calls over once this process has taken more than so many bytes.
func watchMemory(limit uint64, over func()) {
	go func() {
		s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		for range time.Tick(50 * time.Millisecond) {
			metrics.Read(s)
			if s[0].Value.Uint64()-s[1].Value.Uint64() > limit {
				over()
				return
			}
		}
	}()
}
