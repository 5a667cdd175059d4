// Package explore walks all interleavings of small clusters of core.Node, the very
// code that ships, and holds every step against the rules of consensus.
//
//	   world = (machine, machine, machine, messages ever sent, bounds used up)
//	              |                            ^
//	machine = core.Node's state + its disk     |
//	              |   input                    |   outs
//	              +---------> transition ------+     looked up, not repeated
//
// # What is walked
//
// Breadth first, so that the first broken rule has the shortest path. In each world
// every node may: take any message that was ever sent to it; have its oldest append
// made durable; let a timer go off; lose power, keeping any prefix of what it had
// written and not synced, and start again; take a client's value; be told to hand
// mastership over, to count without a datacentre, or to replace a voter. Bounds limit how
// often. Host work that has no choices is done at once: what is chosen is applied, what a peer fetches is
// read from the log.
//
// The network keeps every message for ever and need never deliver one. So loss,
// delay, reordering and duplication are there without steps of their own; and a node
// that is down for a while is one that takes no messages.
//
// # What is abstract
//
// Time stands still. Every timer that is set may go off at any moment or never, one
// at a time, which is more than clocks allow. Waits that keep a node from acting have
// always run out: no grant, no quarantine and no abstention holds anybody up. So
// agreement is shown without any help of clocks, as it must be, and
// nothing is said about leases and reads; those belong to TLogLease and the
// simulator. The jitter is always the same. The cluster has been founded: every node
// holds the genesis and knows that the others do.
//
// # Why it is fast
//
// A machine is a value with a number, and what an input does to it is a function, so
// each pair of machine and input is given to core.Node once and looked up ever after.
// A world is a few numbers and bits. Its fingerprint is the sum of 128-bit hashes of
// its machines, messages and counters, so a step changes it by a few additions.
// Machines are told apart by all their bytes; of the worlds, a sample is kept whole
// to notice two with one fingerprint.
//
// # What is left out, and why that loses nothing
//
// Answers. If a message makes a node say something and changes nothing else, it is
// taken at once, in every world, and the world before is never visited. More messages
// never keep anybody from anything: what can happen with few can happen with more.
// So the world with the answer can do all that the one without can, and all rules are
// about what nodes and disks do. Whether a message changes anything is seen by giving
// it to the node, not believed; so a bug that makes it change something is walked.
// The same holds for an answer that waits for the disk: it is added to what waits.
//
// Messages that are dead to whom they were sent: of a ballot below what its disk has
// promised, of a try that is over, about instances that it knows as chosen. They leave
// the network. This isn't believed either: a message goes only if the node did nothing
// with it, and CheckDead gives all that count as dead to all machines (dead.go).
//
// What a node has counted or heard and will never look at again (core.Node.Forget).
//
// Names of client values. They differ in nothing else, so the first one proposed
// anywhere is "a", the next "b".
//
// # The spec
//
// Each step of each world is also held against the next-state relation of the spec
// (oracle.go), as the simulator does with its runs. And a walk can tell which share of a
// bounded model's states and transitions the core reaches, and why not the others
// (cover.go, arakoon-sim explore --cover MCcore).
//
// # Reading order
//
//	bounds      what limits a walk
//	cluster     the nodes and their genesis
//	timers      how time stands still
//	disk        what power loss leaves
//	machine     states of single nodes, messages, values by number
//	step        one input of one machine: the host of a node
//	claims      rules that one machine shows: externalize after durable, P1a, P1b
//	judge       rules that only all together show: agreement, P2c, commit
//	locality    two datacentres, and what operators say about them
//	members     a voter that is replaced, and the voters of an instance
//	oracle      the spec's next-state relation
//	world       worlds, answers
//	dead        messages that leave the network
//	search      breadth first
//	seen        the set of worlds
//	path, words counterexamples, in words and back
//	cover       what the core reaches of a model of the spec
package explore
