package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Observer is told what happens in a world, and judges it. It changes nothing.
type Observer interface {
	Restarted(n *Node)                                              // a process has recovered what its disk holds
	Started(n *Node)                                                // and is about to take its first turn
	InsideJob(n *Node)                                              // a job is about to sync a directory
	Synced(n *Node)                                                 // something has become durable
	Changed(n *Node, r *RunningJob)                                 // a job has run
	Checkpointed(n *Node)                                           // a job may have made a checkpoint durable
	Sliced(n *Node)                                                 // a piece of work on the store has ended
	Sent(env *core.Envelope)                                        // a message leaves
	Applied(n *Node, i core.Instance, v core.Value, chain [32]byte) // a state machine has executed an instance
	Counted(n *Node, i core.Instance, dirty bool)                   // and this is where it is on its way to a freeze point
	Marked(n *Node, m core.Digest)                                  // a store tells its digest
	Answered(n *Node, i core.Instance)                              // a client hears of a success that rests on an instance
	Acknowledged(n *Node, i core.Instance)                          // or of its update, done at it
	LeaseRead(n *Node, i core.Instance)                             // a read under a lease shows the state after an instance
	Served(n *Node, v *kvstore.View, i core.Instance)               // or reads a view as the state after it
	ServedLocal(n *Node, v *kvstore.View, i core.Instance)          // which may be an old one
	Traced(n *Node, e *core.Event)                                  // a node took an action of the spec
	Overdue()                                                       // time has passed: who waits, and what has grown?
	AfterEvent()                                                    // look at all nodes at this instant
	Ended()                                                         // the run is over, and its history judged
}

// script is what a scenario changes about a world: hooks that are nil in all
// other runs.
type script struct {
	// config changes what a process is told when it starts.
	Config func(*Node, *replica.Config)
	// starts is called before a process opens its log, started after that.
	Starts, Started func(*Node)
	// died takes over when a process has died inside a disk operation.
	Died func(*Node)
	// Store changes the options of a store that is opened.
	Store func(*kvstore.Options)
	// Answered takes the answers to what was asked through Node.Call.
	Answered func(*Node, replica.Response)
}
