package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Observer receives the events of a World and checks invariants. It must not change the course of
// the run.
type Observer interface {
	// Restarted is called when a process has recovered its state from disk.
	Restarted(n *Node)
	// Started is called after Restarted, before the first event loop iteration.
	Started(n *Node)
	// InsideJob is called just before a node syncs a directory.
	InsideJob(n *Node)
	// Synced is called after a log sync has completed.
	Synced(n *Node)
	// Changed is called after any background job has completed.
	Changed(n *Node, r *RunningJob)
	// Checkpointed is called after a job that may have made a checkpoint durable.
	Checkpointed(n *Node)
	// Sliced is called after each incremental step of a checkpoint or a vacuum of the store.
	Sliced(n *Node)
	// Sent is called for each message that a node sends.
	Sent(env *core.Envelope)
	// Applied is called after a state machine has applied instance i.
	Applied(n *Node, i core.Instance, v core.Value, chain [32]byte)
	// Counted is called after Applied. dirty reports whether the store has changes for which no
	// checkpoint is scheduled yet.
	Counted(n *Node, i core.Instance, dirty bool)
	// Marked is called for each digest that a store reports.
	Marked(n *Node, m core.Digest)
	// Answered is called when the replica approves a consistent read, or acknowledges a forwarded
	// update, at instance i.
	Answered(n *Node, i core.Instance)
	// Acknowledged is called when a node acknowledges a submitted update that was applied at instance i.
	Acknowledged(n *Node, i core.Instance)
	// LeaseRead is called when a read of the state at instance i is served under the lease.
	LeaseRead(n *Node, i core.Instance)
	// Served is called when a consistent read uses v as the state at instance i.
	Served(n *Node, v *kvstore.View, i core.Instance)
	// ServedAnywhere is like Served, but for a linearizable read that any node may serve.
	ServedAnywhere(n *Node, v *kvstore.View, i core.Instance)
	// ServedLocal is like Served, but for a read that allows stale data.
	ServedLocal(n *Node, v *kvstore.View, i core.Instance)
	// Traced is called for each action of the TLA+ specification that a node performs.
	Traced(n *Node, e *core.Event)
	// Overdue is called periodically to check for overdue requests and excessive resource use.
	Overdue()
	// FindDamage describes any damage in the log or the store on the node's disk, or returns "".
	FindDamage(n *Node) string
	// AfterEvent is called after each event and each input, to check invariants across all nodes.
	AfterEvent()
	// Ended is called at the end of the run, after the history has been checked.
	Ended()
}

// script holds the hooks through which a scripted scenario customizes a World. They are nil in
// randomized runs.
type script struct {
	// Config modifies the configuration of a process before it starts.
	Config func(*Node, *replica.Config)
	// Starts is called before a process opens its store and log. Started is called after both are
	// open.
	Starts, Started func(*Node)
	// Died replaces the default handling of a crash during a disk operation.
	Died func(*Node)
	// Store modifies the options of a store before it is opened.
	Store func(*kvstore.Options)
	// Answered receives the responses to requests that were submitted through Node.Call.
	Answered func(*Node, replica.Response)
}
