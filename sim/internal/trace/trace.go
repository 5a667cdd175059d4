// Package trace defines the events that a simulation run reports. The text trace, the timeline of a
// failure and its HTML page are all built from these events.
package trace

// Event is one entry in the trace of a run.
type Event struct {
	At   int64    `json:"at"`   // simulated time, in nanoseconds since the start of the run
	Node int      `json:"node"` // node index, or -1 for a cluster-wide event
	Kind Kind     `json:"kind"`
	Text string   `json:"text"`
	Exit ExitKind `json:"exit,omitempty"`
}

// Kind is the category of an event.
type Kind string

// The event categories.
const (
	Message Kind = "message"
	Action  Kind = "action"  // an action of the TLA+ specification
	Process Kind = "process" // a process starts, exits or pauses
	Fault   Kind = "fault"   // a fault is injected or ends
	Job     Kind = "job"     // a background job completes
	Network Kind = "network" // a connection or frame event
	Disk    Kind = "disk"
	Clock   Kind = "clock"
	Client  Kind = "client"
	World   Kind = "world"
	Failure Kind = "failure"
)

// Kinds returns all event categories.
func Kinds() []Kind {
	return []Kind{Message, Action, Process, Fault, Job, Network, Disk, Clock, Client, World, Failure}
}

// ExitKind describes how a process exited. It is empty for events that are not process exits.
type ExitKind string

// The ways in which a process can exit.
const (
	PowerLoss  ExitKind = "power"
	Crash      ExitKind = "crash"
	FatalError ExitKind = "fatal error"
	Stopped    ExitKind = "stop"
)
