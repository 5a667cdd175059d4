package realnet

import (
	"fmt"
	"os"
	"runtime/debug"

	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
)

// memoryOverhead is the number of bytes that a node needs in addition to the store's page cache,
// for memtables, queues, buffers and garbage collector headroom.
const memoryOverhead = 640 << 20

// minMemory is the minimum number of bytes that a node needs to start. It allows an update of the
// maximum size to be held in the queues, the log and the memtables at the same time.
const minMemory = 192 << 20

// outsideHeap is the divisor that determines the share of the memory limit (one eighth) that is
// reserved for memory outside the Go runtime. Examples are the binary, file pages and kernel socket
// buffers.
const outsideHeap = 8

// FitProcess raises the process's resource limits and adjusts c and the garbage collector to the
// memory allowed by the cgroup, GOMEMLIMIT and the machine. It returns an error that names the
// resource if a limit is too low. Start does not call FitProcess, because it affects the whole
// process.
func FitProcess(c *Config) error {
	if err := sys.RaiseLimits(); err != nil {
		return err
	}
	limit, from := sys.MemoryLimit("/")
	limit -= limit / outsideHeap
	if set := debug.SetMemoryLimit(-1); set < limit { // a negative argument only queries the limit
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

// gcPercent returns the GOGC value to use with a page cache of the given size. The cache counts as
// live heap even while it is empty. With Go's default of 100, a node without any data would
// accumulate as much garbage as the size of the cache, and would incur page faults while doing so.
func gcPercent(cacheBytes int64) int {
	const garbageBytes, least = 128 << 20, 5
	return int(min(max(100*garbageBytes/max(cacheBytes, 1), least), 100))
}

// fitMemory reduces the cache size and queue limits to fit in limit bytes, and returns the number
// of bytes that the node will use. from names the source of the limit for use in messages.
func (c *Config) fitMemory(limit int64, from string) (uses int64, err error) {
	if limit < minMemory {
		return 0, fmt.Errorf("realnet: a node needs %d MiB of memory, but %s leaves it only %d MiB: raise the limit to at least %d MiB",
			minMemory>>20, from, limit>>20, (minMemory+minMemory/(outsideHeap-1))>>20+1)
	}
	orDefault64(&c.StoreCache, DefaultStoreCache)
	wanted := c.StoreCache + memoryOverhead
	if limit >= wanted {
		c.Log.Info("memory", "node", c.Name, "uses_mib", wanted>>20, "store_cache_mib", c.StoreCache>>20)
		return wanted, nil
	}
	c.StoreCache = min(c.StoreCache, max(limit-memoryOverhead, limit/4))
	c.Limits.MemoryDivisor = int((DefaultStoreCache + memoryOverhead + limit - 1) / limit)
	c.Log.Warn("the node is running with less memory than recommended", "node", c.Name, "limit", from, "uses_mib", limit>>20,
		"wants_mib", wanted>>20, "store_cache_mib", c.StoreCache>>20)
	return limit, nil
}
