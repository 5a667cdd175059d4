// Package explore is a model checker for the production code of core.Node. It explores all
// interleavings of a small cluster and checks every step against the safety rules of consensus.
//
//	global state = (node state, ..., node state, messages sent, budgets used)
//	                    |                             ^
//	                    | input                       | output messages
//	                    +-------> transition ---------+   (computed once, then cached)
//
//	node state = state of a core.Node + its disk
//
// The command line calls a global state a "world" and a node state a "machine".
//
// # Transitions
//
// The search is breadth-first, so the first violation found has a shortest path. In each global
// state, any node may:
//
//   - receive any message that has ever been sent to it,
//   - make its oldest pending append durable,
//   - fire a timer,
//   - lose power, keeping any prefix of its unsynced appends, and restart,
//   - propose a client value, or
//   - receive a request to transfer leadership, to waive a datacentre, or to replace a voter.
//
// [Bounds] limits how often each of these can happen. Deterministic work of the host is done
// immediately: chosen entries are applied, and entries that a peer fetches are read from the log.
//
// The network retains every message and is never obliged to deliver one. Loss, delay, reordering
// and duplication therefore need no separate steps, and a node that is temporarily down is simply a
// node that receives no messages.
//
// # Abstractions
//
// Time is frozen. Every timer that is set may fire at any moment or never, one at a time, which
// allows more behaviours than real clocks do. Waits that prevent a node from acting, such as
// grants, quarantines and abstentions, have always expired. The explorer therefore shows that
// agreement holds without relying on clocks, as it must. It shows nothing about leases and reads,
// which are covered by TLogProof and the simulator. Random jitter is constant. The cluster starts
// out bootstrapped: every node has the genesis and knows that the others have adopted it.
//
// # Performance
//
// Node states are immutable and interned, and a transition is a pure function of node state and
// input. Each such pair is executed on core.Node once and then cached. A global state consists of a
// few integers and bit sets. Its fingerprint is the sum of the 128-bit hashes of its node states,
// messages and counters, so a step updates it with a few additions. Node states are compared byte
// for byte. A sample of the global states is stored in full to detect fingerprint collisions.
//
// # State space reductions
//
// Reply-only deliveries. If a message makes a node reply without changing its state, the message is
// delivered immediately, and the global state without the reply is never visited. This is sound
// because additional messages never disable a step, and because all rules concern only the
// behaviour of nodes and disks. The same applies to a reply that waits for an fsync, which is added
// to the waiting set. The explorer determines whether a message changes a node by delivering it, so
// a bug that causes an unexpected change is still explored.
//
// Dead messages. A message is removed from the network if it can never affect its recipient again,
// for example because its ballot is below the durable promise, its election is over, or its
// instances are known to be chosen. A message is removed only if delivering it had no effect, and
// [Explorer.CheckDead] tests all dead messages on all node states (see dead.go).
//
// Irrelevant node state. core.Node.Forget discards counters and peer information that the node will
// never read again.
//
// Value symmetry. Client values are interchangeable, so the first one proposed on any node is
// always "a", the next "b", and so on.
//
// # Checking against the specification
//
// Every step is also checked against the next-state relation of the specification (see oracle.go),
// as in the simulator.
//
// # Reading order
//
//	bounds.go             limits of the search
//	cluster.go            the nodes and their genesis
//	timers.go             frozen time
//	disk.go               the disk, and the effect of power loss
//	node_state.go         interning of node states, messages and values
//	step.go               the host that applies one input to one node
//	check_local.go        rules for one node: durability before sending, P1a, P1b
//	check_global.go       rules for the cluster: agreement, P2c, commit
//	locality.go           two datacentres, and waivers
//	members.go            replacement of a voter
//	oracle.go             the next-state relation of the specification
//	global_state.go       global states, and reply-only deliveries
//	dead.go               removal of dead messages
//	search.go             breadth-first search
//	seen.go               the set of visited states
//	stats.go              progress and results
//	path.go, describe.go  printing and replaying counterexamples
package explore
