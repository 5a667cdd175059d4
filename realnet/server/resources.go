package server

import (
	"cmp"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

// minMemory is the minimum number of bytes that a node needs to start. It allows an update of the
// maximum size to be held in the queues, the log and the memtables at the same time.
const minMemory = 192 << 20

// outsideHeap is the divisor that determines the share of the memory limit (one eighth) that is
// reserved for memory outside the Go runtime. Examples are the binary, file pages and kernel socket
// buffers.
const outsideHeap = 8

// FitProcess raises the process's resource limits and adjusts c and the garbage collector to the
// memory allowed by the cgroup, GOMEMLIMIT, the address space limit and the machine. It returns an
// error that names the resource if a limit is too low. Start does not call FitProcess, because it
// affects the whole process.
func FitProcess(c *Config) error {
	if err := sys.RaiseLimits(); err != nil {
		return err
	}
	limit, from := sys.MemoryLimit("/")
	if set := debug.SetMemoryLimit(-1); set < limit { // a negative argument only queries the limit
		limit = set
		from = "GOMEMLIMIT"
	}
	if space := sys.HeapAddressSpace(); space < limit {
		limit = space
		from = "the address space limit (ulimit -v, or LimitAS)"
	}
	uses, err := c.fitMemory(limit-limit/outsideHeap, from)
	if err != nil {
		return err
	}
	debug.SetMemoryLimit(uses)
	if os.Getenv("GOGC") == "" {
		startPacing()
	}
	return nil
}

// defaultSmallStoreMemtables is the default number of memtables between two cluster-wide checkpoints of a small
// store. Each then receives 16 MiB of writes.
const defaultSmallStoreMemtables = 8

// smallStoreMemtables returns the value for kvstore.Options.SmallStoreMemtables. Unlike the queues, the memtables
// fill up under any sustained load. A small store therefore gets small memtables even if memory is plentiful. A
// configured checkpoint interval is divided only if memory is short.
//
// Lowering the default interval instead would keep nodes of different releases from comparing digests.
func (c *Config) smallStoreMemtables() uint64 {
	if c.CheckpointBytes != 0 || c.CheckpointEntries != 0 {
		return 0
	}
	return defaultSmallStoreMemtables
}

// A memoryPlan divides the memory of the Go runtime. All sizes are in bytes. No part is allocated
// in advance.
type memoryPlan struct {
	cache   int64
	clients int64 // requests and responses, see guard.Limits.ClientMemory
	// slack is for connections, streams, watchers and garbage. It covers their usual size. Their
	// limits are higher, and rely on the other parts not being full at the same time.
	slack   int64
	divisor int // see guard.Limits.MemoryDivisor
}

const (
	// maxClientMemory is the budget that admits a response of 2 GiB, which is the limit of gRPC.
	maxClientMemory = 2480 << 20
	// baseSlack is the slack of a node that has just the recommended amount of memory.
	baseSlack = 230<<20 + watchers.SharedReadBytes
	// maxSlack is enough for the default numbers of connections, streams and watchers.
	maxSlack = 2 << 30
	// maxDivisor is the divisor beyond which little is saved, because most queues have reached the
	// size of the largest update.
	maxDivisor = 6
)

// A node allows one connection and one watcher for each memoryPerConnection bytes of its memory, and
// one additional stream for each memoryPerStream bytes. An etcd connection with a lease and a
// watch uses about 70 KiB, and a further stream up to 25 KiB.
const (
	memoryPerConnection = 88 << 10
	memoryPerStream     = 160 << 10
)

// replicationMemory returns the most memory that updates use on their way through the log and the
// store, if the disk and one peer are slow.
func replicationMemory(divisor int) int64 {
	l := guard.Limits{MemoryDivisor: divisor}
	store := (2*kvstore.DefaultCheckpointBytes + kvstore.DefaultChangeFeedBytes) / divisor // two memtables and the change feed
	log := tlog.DefaultCacheBytes + l.Scale(replica.MaxUnwrittenBytes)
	// Entries fill the send queue of a master, or the mailbox of a follower.
	peers := l.Scale(max(guard.DefaultPeerQueue, guard.DefaultMailboxBytes))
	return int64(store + log + peers)
}

func (p memoryPlan) total() int64 {
	return p.cache + p.clients + p.slack + replicationMemory(p.divisor)
}

// recommendedPlan returns the smallest plan in which neither the cache nor a queue is reduced.
func recommendedPlan(cache int64) memoryPlan {
	return memoryPlan{cache: cache, clients: guard.DefaultClientMemory, slack: baseSlack, divisor: 1}
}

// planMemory divides limit bytes, given the configured size of the page cache. Below 560 MiB
// the total exceeds the limit, because every queue must still hold the largest update.
func planMemory(limit, cache int64) memoryPlan {
	p := recommendedPlan(cache)
	if surplus := limit - p.total(); surplus >= 0 {
		p.clients = min(p.clients+surplus/2, maxClientMemory)
		p.slack = min(p.slack+surplus/2, maxSlack)
		return p
	}
	// This share admits a response of 200 MiB under a limit of 1 GiB.
	p.clients = min(p.clients, max((limit-40<<20)*11/24, admission.MinMemory))
	p.slack = min(p.slack, limit/6)
	rest := limit - p.clients - p.slack
	minCache := min(cache, rest/4)
	for p.divisor < maxDivisor && minCache+replicationMemory(p.divisor) > rest {
		p.divisor++
	}
	p.cache = min(cache, max(minCache, rest-replicationMemory(p.divisor)))
	return p
}

// fitMemory sets the cache size and the limits of c to fit in limit bytes, and returns the number
// of bytes that the node may use. from names the source of the limit for use in messages.
func (c *Config) fitMemory(limit int64, from string) (uses int64, err error) {
	if limit < minMemory {
		return 0, fmt.Errorf("realnet: a node needs %d MiB of memory, but %s leaves it only %d MiB: raise the limit to at least %d MiB",
			minMemory>>20, from, limit>>20, (minMemory+minMemory/(outsideHeap-1))>>20+1)
	}
	config.SetDefaults(&c.Settings, &c.NodeSettings)
	wanted := recommendedPlan(c.StoreCache).total()
	p := planMemory(limit, c.StoreCache)
	uses = min(p.total(), limit)
	if limit < wanted {
		uses = limit
	}
	c.StoreCache = p.cache
	l := &c.Limits
	l.MemoryDivisor = p.divisor
	l.ClientMemory = int(p.clients)
	l.Streams = int(min(limit/memoryPerStream, guard.DefaultStreams))
	connections := int(min(limit/memoryPerConnection, guard.DefaultConnections))
	l.Watchers = min(connections, guard.DefaultWatchers)
	l.Connections = cmp.Or(c.MaxConnections, l.Connections)
	if l.Connections == 0 && connections < guard.DefaultConnections {
		l.Connections = connections
		l.ConnectionsLoweredBy = "the memory allowed by " + from
	}

	about := []any{"node", c.Name, "limit", from, "uses_mib", uses >> 20, "store_cache_mib", p.cache >> 20, "clients_mib", p.clients >> 20,
		"max_response_mib", admission.New(l.Gate()).MaxClaim(admission.Responses) >> 20}
	if limit < wanted {
		c.Log.Warn("the node is running with less memory than recommended", append(about, "wants_mib", wanted>>20)...)
	} else {
		c.Log.Info("memory", about...)
	}
	return uses, nil
}

// queuedBytes returns the limit on the updates that wait in the replica. It exceeds the part of the
// client memory that is for requests, so that updates wait at the gate instead of being rejected.
func queuedBytes(l *guard.Limits) int {
	return max(l.Scale(replica.MaxQueuedBytes), min(l.ClientMemory/4, replica.MaxQueuedBytes))
}
