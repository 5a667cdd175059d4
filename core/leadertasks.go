package core

// LeaderTasks is the time-dependent part of a state machine, such as the expiry of client leases.
// Apply must be deterministic and cannot read a clock, so the master makes time-based decisions and
// proposes them as ordinary updates.
//
// All methods are called by the goroutine that owns the Replica. Unless documented otherwise, they
// may be called during Apply.
type LeaderTasks interface {
	// Observe processes the changes that have been applied or installed from a snapshot since the
	// previous call. It must not be called during Apply.
	Observe(now Time)
	// History returns the size in bytes of the history of old versions as of the last Observe, and
	// whether this node compacts it automatically when it is the master.
	History() (bytes uint64, compacts bool)
	// HoldsUpdates reports whether the master must propose no client updates, because an update from
	// Updates has to be applied before them.
	HoldsUpdates() bool
	// Proposed is called when this node has proposed the updates of clients in instance i. It must not
	// take much time, even for large updates.
	Proposed(i Instance, updates [][]byte)
	// DeferCostly makes Due and Updates omit costly updates until the given time.
	DeferCostly(until Time)
	// Lead is called when this node has acquired or regained the master lease in ballot b, after
	// Observe has processed the first entry of that ballot. The methods below are called only while
	// the node holds that lease.
	Lead(now Time, b Ballot)
	// Due returns the time at which Updates should next be called. It returns Never if there is no
	// work before the next call to Observe or Query.
	Due() Time
	// Updates returns a batch of updates for the master to propose, at most MaxLeaderTaskBytes in
	// size. The batch may be lost, or may be chosen under a later master. Each call does a bounded
	// amount of work, so the batch may be empty.
	Updates(now Time) [][]byte
	// Query handles a query from any node, and must tolerate malformed input. The query and the
	// result are at most MaxQueryBytes long. If ready is false, the query is retried after each call
	// to Observe. A query may be repeated and its result may be discarded, so it must be idempotent.
	//
	// Of the instances that were passed to Proposed, only those up to dependsOn can change the result.
	// The query does not wait for later ones to be applied.
	Query(now Time, query []byte) (result []byte, dependsOn Instance, ready bool)
	// LimitHistory makes Updates compact the history of old versions to about the given number of
	// bytes, unless the operator has turned compaction off. Zero removes the limit.
	LimitHistory(bytes uint64)
}

// MaxLeaderTaskBytes is the maximum size of a batch returned by LeaderTasks.Updates.
const MaxLeaderTaskBytes = 96 << 10
