package cli

import (
	"runtime/metrics"
	"time"
)

// memoryLimit is the maximum memory use of a worker process, in bytes, and far more than a correct
// run needs. Without a limit, a bug that exhausts memory could make the operating system kill
// unrelated processes.
const memoryLimit = 4 << 30

// tooLarge is the message that a worker prints when it exceeds memoryLimit.
const tooLarge = "the run exceeded the memory limit of 4 GiB"

// watchMemory starts a goroutine that calls over once, when the process uses more than limit bytes.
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
