// Package trace has the events that a run reports. The readable trace, the timeline of a failure
// and its page are made of the same ones.
package trace

// Event is one thing that happened.
type Event struct {
	At   int64    `json:"at"`   // true time, ns since the run began
	Node int      `json:"node"` // a seat; -1: about no single node
	Kind Kind     `json:"kind"`
	Text string   `json:"text"`
	Exit ExitKind `json:"ending,omitempty"`
}

// Kind says what an event is about.
type Kind string

// The kinds of events.
const (
	Message Kind = "message"
	Action  Kind = "action"  // of the spec
	Process Kind = "process" // starts, ends, stops
	Fault   Kind = "fault"   // of a slot, or a partition that ends
	Job     Kind = "job"     // work beside a node's loop
	Network Kind = "network" // connections and frames
	Disk    Kind = "disk"
	Clock   Kind = "clock"
	Client  Kind = "client"
	World   Kind = "world"
	Failure Kind = "failure"
)

// Kinds lists all kinds.
func Kinds() []Kind {
	return []Kind{Message, Action, Process, Fault, Job, Network, Disk, Clock, Client, World, Failure}
}

// Ending says how a process ended; "" for an event that ends none.
type ExitKind string

// The ways in which a process ends.
const (
	PowerLoss  ExitKind = "power"
	Crash      ExitKind = "crash"
	FatalError ExitKind = "gave up"
	Stopped    ExitKind = "stop"
)
