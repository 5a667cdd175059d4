package timeline

import (
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// A Timeline is the record of one run, for display. It receives the events of the trace and samples
// all nodes after every event. Runs without a timeline do not incur this cost.
//
// All times are true time in nanoseconds. An End of -1 means that the span, message or call had not
// ended when the run stopped.
type Timeline struct {
	Entries []trace.Event `json:"entries"`
	Arrows  []Arrow       `json:"arrows"`
	Tracks  []Track       `json:"lanes"`
	Cuts    []Span        `json:"partitions"`
	Calls   []Call        `json:"calls"`
	Chosen  []Choice      `json:"chosen"`
	// Budget describes which nodes are unavailable and which further failures the cluster can
	// tolerate.
	Budget []Span `json:"budget"`
	Healed int64  `json:"healed"` // time at which fault injection ended, or -1 if it did not
	End    int64  `json:"end"`

	w *cluster.World
	// sent maps an encoded message to the indexes of its transmissions that are in flight. It is
	// only used for lookups.
	sent map[string][]int
	// last maps an encoded message to the index of its most recent transmission.
	last map[string]int
	// calls holds, for each client, the index in Calls of its latest call, or -1 if it has made
	// none.
	calls []int
	// current holds each client's request in flight.
	current     []*cluster.Request
	links       [config.MaxNodes][config.MaxNodes]bool
	voters      core.SeatSet
	unavailable core.SeatSet
	exceeded    bool
	// frozen stops sampling once the run has failed, because later state changes would hide the
	// cause of the failure.
	frozen bool
}

// An Arrow is one transmission of a message between two nodes.
type Arrow struct {
	From int    `json:"from"`
	To   int    `json:"to"`
	Sent int64  `json:"sent"`
	End  int64  `json:"end"`
	Kind string `json:"kind"`
	Text string `json:"text"`
	// Fate is "received", "lost", "cut" (the link was down), "undelivered" (arrived, but the
	// destination was down or disconnected) or "in flight".
	Fate string `json:"outcome"`

	Again bool `json:"duplicate"` // true for a duplicate or replayed message
}

// A Span is a time interval with a description.
type Span struct {
	Begin int64  `json:"begin"`
	End   int64  `json:"end"`
	Until int64  `json:"until"` // scheduled expiry, or 0 if unknown
	Text  string `json:"text"`
	// Links holds the sender and the receiver of each link that is cut. It is set only in Timeline.Cuts.
	Links [][2]int `json:"links,omitempty"`
}

// A Track is the timeline of one node.
type Track struct {
	Name    string      `json:"name"`
	Role    string      `json:"role"`      // voter, learner or witness, and the datacentre
	Lives   []Span      `json:"processes"` // process lifetimes, each labelled with how the process ended
	Stops   []Span      `json:"pauses"`
	Leases  []Span      `json:"leases"`  // periods in which the node held the master lease
	Disk    []Span      `json:"disk"`    // periods in which the disk was slow or full
	Pending []Span      `json:"pending"` // periods in which a client request was pending
	States  []NodeState `json:"states"`
}

// A NodeState is the state of a node from time At until its next state. Only the fields in Durable
// survive a crash.
type NodeState struct {
	At       int64  `json:"at"`
	Up       bool   `json:"up"`
	Role     string `json:"role"`
	Ballot   string `json:"ballot"`
	Promised string `json:"promised"`
	Commit   uint64 `json:"commit"`
	Applied  uint64 `json:"applied"`
	Last     uint64 `json:"last"`
	Waiting  string `json:"waiting"`
	Exempt   string `json:"exemption"` // why the node is not required to recover, or ""
	PPM      int64  `json:"ppm"`       // clock drift in parts per million
	Durable  struct {
		Promised   string `json:"promised"`
		Commit     uint64 `json:"commit"`
		Last       uint64 `json:"last"`
		Checkpoint uint64 `json:"checkpoint"`
	} `json:"durable"`
}

// A Call is one client operation.
type Call struct {
	Client  int    `json:"client"`
	Begin   int64  `json:"begin"`
	End     int64  `json:"end"`
	Nodes   []int  `json:"nodes"` // nodes that the client contacted, in order
	Text    string `json:"text"`
	Outcome string `json:"outcome"` // "ok", "unknown", "refused" or "open"

	// The remaining fields are set only for the calls of a user's program.

	Number   int    `json:"number,omitempty"`   // number of the call in the text report, from 1
	Source   string `json:"source,omitempty"`   // location of the call, such as "file.go:42"
	Result   string `json:"result,omitempty"`   // value or error that the call returned
	Marks    []Mark `json:"marks,omitempty"`    // notable properties of the call
	Involved bool   `json:"involved,omitempty"` // the call touches a key that is involved in the failure
	Watch    bool   `json:"watch,omitempty"`    // the call is a watch
	LeaseEnd int64  `json:"leaseEnd,omitempty"` // end of the lease that the call has granted, or -1 if it has no end
	Notes    []Note `json:"notes,omitempty"`    // life of the watch or the lease
}

// A Note describes one event in the life of a watch or a lease.
type Note struct {
	At      int64  `json:"at"`
	Text    string `json:"text"`
	Routine bool   `json:"routine,omitempty"` // a change to a key, which the page may hide at first
}

// A Mark highlights a property of a call that may explain a failure.
type Mark struct {
	Kind string `json:"kind"` // short label, such as "STALE READ" or "UNKNOWN OUTCOME"
	Text string `json:"text"` // one explanatory sentence
}

// A Choice records the time at which all instances up to Instance were chosen, as computed from the
// contents of the disks.
type Choice struct {
	At       int64  `json:"at"`
	Instance uint64 `json:"instance"`
}

// Watch attaches a new timeline to w and returns it. The timeline records all subsequent events.
func Watch(w *cluster.World) *Timeline {
	// The slices are non-nil so that they are encoded as [] instead of null in JSON.
	t := &Timeline{w: w, sent: map[string][]int{}, last: map[string]int{}, Healed: -1,
		Entries: []trace.Event{}, Arrows: []Arrow{}, Cuts: []Span{}, Calls: []Call{}, Chosen: []Choice{}, Budget: []Span{}}
	for _, n := range w.Nodes {
		t.Tracks = append(t.Tracks, Track{Name: config.NodeName(n.Seat), Role: w.Opts.RoleOf(n.Seat),
			Lives: []Span{}, Stops: []Span{}, Leases: []Span{}, Disk: []Span{}, Pending: []Span{}})
	}
	w.Listener = t
	return t
}

// Between returns a copy of the timeline restricted to the interval from..to, which keeps the page
// of a long run manageable. If to is 0, the interval extends to the end of the run.
func (t *Timeline) Between(from, to int64) *Timeline {
	if to <= 0 {
		to = t.End
	}
	p := *t
	p.Entries = within(t.Entries, func(e *trace.Event) bool { return e.At >= from && e.At <= to })
	p.Arrows = within(t.Arrows, func(a *Arrow) bool { return a.Sent <= to && (a.Sent >= from || a.End >= from) })
	p.Chosen = within(t.Chosen, func(c *Choice) bool { return c.At >= from && c.At <= to })
	p.Calls = within(t.Calls, func(c *Call) bool { return c.Begin <= to && (c.End < 0 || c.End >= from) })
	overlaps := func(s *Span) bool { return s.Begin <= to && (s.End < 0 || s.End >= from) }
	p.Cuts = within(t.Cuts, overlaps)
	p.Budget = within(t.Budget, overlaps)
	p.Tracks = nil
	for _, l := range t.Tracks {
		for _, spans := range []*[]Span{&l.Lives, &l.Stops, &l.Leases, &l.Disk, &l.Pending} {
			*spans = within(*spans, overlaps)
		}
		k := 0
		l.States = within(l.States, func(s *NodeState) bool { // includes the state in effect at time from
			k++
			return s.At <= to && (k == len(l.States) || l.States[k].At > from)
		})
		p.Tracks = append(p.Tracks, l)
	}
	return &p
}

func within[T any](all []T, in func(*T) bool) []T {
	out := []T{}
	for i := range all {
		if in(&all[i]) {
			out = append(out, all[i])
		}
	}
	return out
}

// VisualizeHistory writes Porcupine's HTML visualization of the non-linearizable part of the client
// history, and returns the calls in that part. If the history is linearizable, it writes nothing
// and returns no calls.
func (t *Timeline) VisualizeHistory(to io.Writer) ([]Call, error) {
	report := model.Check(t.w.History.Ops, check.MaxSearchSteps)
	var calls []Call
	for _, op := range report.Failed {
		calls = append(calls, Call{Client: op.Client, Begin: op.Call, End: op.Return, Text: op.String()})
	}
	return calls, report.Visualize(to)
}
