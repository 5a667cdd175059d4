package realnet

import (
	"fmt"
	"math"
	"runtime/debug"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/realnet/machine"
)

// memoryBeside is what a node needs beside the cache of its store, in bytes:
// memory tables, queues, buffers, and room for the collector.
const memoryBeside = 640 << 20

// leastMemory is with how much a node can start, in bytes: one update of the largest size
// goes through its queues, its log and its memory tables at once.
const leastMemory = 192 << 20

// outsideHeap is which part of a process's memory the collector doesn't see: the binary,
// pages of files, the kernel's buffers for connections.
const outsideHeap = 8

// FitProcess makes c fit what this process may take: by its limits, and of memory by its
// control group, by GOMEMLIMIT and by the machine. It tells the collector, and the node's log if
// the node has to do with less than it would like. It is the process's business, so Start
// doesn't do it. The error says what is missing.
func FitProcess(c *Config) error {
	if err := machine.RaiseLimits(); err != nil {
		return err
	}
	limit, from := machine.MemoryLimit("/")
	limit -= limit / outsideHeap
	if set := debug.SetMemoryLimit(-1); set < limit { // of the environment
		limit, from = set, "GOMEMLIMIT"
	}
	uses, err := c.fit(limit, from)
	if err == nil {
		debug.SetMemoryLimit(uses)
	}
	return err
}

// fit takes in that something leaves the node so many bytes, and returns how many it uses.
func (c *Config) fit(limit int64, from string) (uses int64, err error) {
	if limit < leastMemory {
		return 0, fmt.Errorf("realnet: a node needs %d MiB of memory, and %s leaves it %d MiB: allow it %d MiB or more",
			leastMemory>>20, from, limit>>20, (leastMemory+leastMemory/(outsideHeap-1))>>20+1)
	}
	orDefault64(&c.CacheBytes, DefaultCache)
	wanted := c.CacheBytes + memoryBeside
	if limit >= wanted {
		c.Log.Info("memory", "node", c.Name, "uses_mib", wanted>>20, "store_cache_mib", c.CacheBytes>>20)
		return wanted, nil
	}
	c.CacheBytes = min(c.CacheBytes, max(limit-memoryBeside, limit/4))
	c.Limits.Scarcity = int((DefaultCache + memoryBeside + limit - 1) / limit)
	c.Log.Warn("the node does with less memory than it would like", "node", c.Name, "limit", from, "uses_mib", limit>>20,
		"wants_mib", wanted>>20, "store_cache_mib", c.CacheBytes>>20)
	return limit, nil
}

// leastPart has room for the largest update and what goes with it, in bytes.
const leastPart = 40 << 20

// part is what stays of a bound, in bytes, on a node with little memory.
func (l *Limits) part(bound int) int { return max(bound/max(l.Scarcity, 1), min(bound, leastPart)) }

// ownDescriptors is how many file descriptors a node keeps for itself: log and store,
// connections to peers, the admin port, and clients that are being refused. Without one
// the log can't go on, and the node ends.
const ownDescriptors = 192

// leaveDescriptors lets clients and strangers have no more connections than the process
// has file descriptors for.
func (l *Limits) leaveDescriptors() {
	var r unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &r) != nil {
		return // then there is nothing to go by
	}
	all := int(min(r.Cur, math.MaxInt32))
	l.PeerConnects = min(l.PeerConnects, max(all/8, 16))
	l.Connections = min(l.Connections, max(all-l.PeerConnects-ownDescriptors, 1))
}
