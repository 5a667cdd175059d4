package realnet

import (
	"fmt"
	"os"
	"runtime/debug"

	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
)

// memoryOverhead is what a node needs beside the cache of its store, in bytes:
// memory tables, queues, buffers, and room for the collector.
const memoryOverhead = 640 << 20

// minMemory is with how much a node can start, in bytes: one update of the largest size
// goes through its queues, its log and its memory tables at once.
const minMemory = 192 << 20

// outsideHeap is which part of a process's memory the collector doesn't see: the binary,
// pages of files, the kernel's buffers for connections.
const outsideHeap = 8

// FitProcess raises the process's resource limits, and fits c and the garbage collector to the memory
// that the control group, GOMEMLIMIT and the machine allow. It affects the whole process, so Start
// doesn't call it. The error says which resource is lacking.
func FitProcess(c *Config) error {
	if err := sys.RaiseLimits(); err != nil {
		return err
	}
	limit, from := sys.MemoryLimit("/")
	limit -= limit / outsideHeap
	if set := debug.SetMemoryLimit(-1); set < limit { // of the environment
		limit = set
		from = "GOMEMLIMIT"
	}
	uses, err := c.fitMemory(limit, from)
	if err != nil {
		return err
	}
	debug.SetMemoryLimit(uses)
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent(c.StoreCache))
	}
	return nil
}

// gcPercent returns by how much the heap may grow between two collections. The cache counts as live heap
// even while it is empty. With Go's 100 a node without data would fill as much memory again with garbage,
// and pay for a page fault at each step.
func gcPercent(cacheBytes int64) int {
	const garbageBytes, least = 128 << 20, 5
	return int(min(max(100*garbageBytes/max(cacheBytes, 1), least), 100))
}

// fitMemory shrinks the cache and the limits to fit limit bytes, and returns how many the node will
// use. from names the origin of the limit.
func (c *Config) fitMemory(limit int64, from string) (uses int64, err error) {
	if limit < minMemory {
		return 0, fmt.Errorf("realnet: a node needs %d MiB of memory, and %s leaves it %d MiB: allow it %d MiB or more",
			minMemory>>20, from, limit>>20, (minMemory+minMemory/(outsideHeap-1))>>20+1)
	}
	orDefault64(&c.StoreCache, DefaultStoreCache)
	wanted := c.StoreCache + memoryOverhead
	if limit >= wanted {
		c.Log.Info("memory", "node", c.Name, "uses_mib", wanted>>20, "store_cache_mib", c.StoreCache>>20)
		return wanted, nil
	}
	c.StoreCache = min(c.StoreCache, max(limit-memoryOverhead, limit/4))
	c.Limits.Scarcity = int((DefaultStoreCache + memoryOverhead + limit - 1) / limit)
	c.Log.Warn("the node does with less memory than it would like", "node", c.Name, "limit", from, "uses_mib", limit>>20,
		"wants_mib", wanted>>20, "store_cache_mib", c.StoreCache>>20)
	return limit, nil
}
