package host

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// recorder records the messages and the states of the nodes for the HTML page.
type recorder struct {
	c *Cluster
	timeline.Timeline
	// inFlight holds the indexes in Arrows of the messages that have not arrived, by route and text.
	inFlight map[arrowKey][]int
}

type arrowKey struct {
	from, to int
	text     string
}

// newRecorder returns an empty recording. Its slices are not nil, because the page expects arrays.
func newRecorder(c *Cluster) *recorder {
	r := &recorder{c: c, inFlight: map[arrowKey][]int{}, Timeline: timeline.Timeline{Healed: -1, Entries: []trace.Event{}, Arrows: []timeline.Arrow{},
		Cuts: []timeline.Span{}, Calls: []timeline.Call{}, Chosen: []timeline.Choice{}, Budget: []timeline.Span{}}}
	for _, n := range c.nodes {
		none := []timeline.Span{}
		r.Tracks = append(r.Tracks, timeline.Track{Name: n.name, Role: "voter", Lives: none, Stops: none, Leases: none, Disk: none, Pending: none})
	}
	return r
}

// Timeline returns the recording without the calls, or nil unless Options.Timeline is set. It must be
// called after the run.
func (c *Cluster) Timeline() *timeline.Timeline {
	if c.timeline == nil {
		return nil
	}
	t := c.timeline.Timeline
	for _, e := range c.record.Events {
		entry := trace.Event{At: e.At, Node: -1, Kind: trace.World, Text: e.Text}
		if e.Fault {
			entry.Kind = trace.Fault
		}
		t.Entries = append(t.Entries, entry)
	}
	slices.SortStableFunc(t.Entries, func(a, b trace.Event) int { return int(a.At - b.At) })
	return &t
}

func (r *recorder) sent(from, to *node, m core.Message) {
	key := arrowKey{from.index, to.index, oracle.Describe(m)}
	r.inFlight[key] = append(r.inFlight[key], len(r.Arrows))
	r.Arrows = append(r.Arrows, timeline.Arrow{From: key.from, To: key.to, Sent: r.c.Now(), End: -1, Kind: oracle.MessageNames[m.Kind()], Text: key.text, Fate: "lost"})
}

// received completes the latest of the equal messages in flight, because the transport drops messages
// but never reorders equal ones.
func (r *recorder) received(from, to *node, m core.Message) {
	key := arrowKey{from.index, to.index, oracle.Describe(m)}
	if last := len(r.inFlight[key]) - 1; last >= 0 {
		arrow := &r.Arrows[r.inFlight[key][last]]
		arrow.End = r.c.Now()
		arrow.Fate = "received"
		r.inFlight[key] = r.inFlight[key][:last]
	}
}

// exited records the end of a process. It does nothing if r is nil.
func (r *recorder) exited(n *node, how trace.ExitKind) {
	if r == nil || r.c.stopping {
		return
	}
	r.Entries = append(r.Entries, trace.Event{At: r.c.Now(), Node: n.index, Kind: trace.Process, Text: "the process ends", Exit: how})
	if lives := r.Tracks[n.index].Lives; len(lives) > 0 && lives[len(lives)-1].End < 0 {
		lives[len(lives)-1].Text = string(how)
	}
}

// sample records the changes since the previous event.
func (r *recorder) sample() {
	c := r.c
	if c.stopping {
		return
	}
	now := c.Now()
	r.End = now
	if c.injector.stopped && r.Healed < 0 {
		r.Healed = now
	}
	for _, n := range c.nodes {
		r.sampleNode(&r.Tracks[n.index], n, now)
	}
	cuts := r.cuts()
	if last := len(r.Cuts) - 1; last >= 0 && r.Cuts[last].Text != cuts {
		r.Cuts = timeline.UpdateSpans(r.Cuts, false, now, 0, "")
	}
	r.Cuts = timeline.UpdateSpans(r.Cuts, cuts != "", now, 0, cuts)
	if last := uint64(c.record.Log.Last()); last > 0 && (len(r.Chosen) == 0 || r.Chosen[len(r.Chosen)-1].Instance != last) {
		r.Chosen = append(r.Chosen, timeline.Choice{At: now, Instance: last})
	}
}

// cuts describes the partitions between the nodes that are running.
func (r *recorder) cuts() string {
	var cuts []string
	for _, a := range r.c.nodes {
		for _, b := range r.c.nodes {
			if a.process != nil && b.process != nil && !a.machine.Reaches(b.machine) {
				cuts = append(cuts, a.name+" ↛ "+b.name)
			}
		}
	}
	return strings.Join(cuts, ", ")
}

func (r *recorder) sampleNode(l *timeline.Track, n *node, now int64) {
	state := timeline.NodeState{Up: n.server() != nil, PPM: n.clock.state.Load().Ppm}
	trouble := ""
	if n.diskFull > 0 {
		trouble = "full"
	} else if n.slowUntil > now {
		trouble = "slow"
	}
	l.Lives = timeline.UpdateSpans(l.Lives, state.Up, now, 0, "")
	l.Stops = timeline.UpdateSpans(l.Stops, state.Up && n.process.paused.Load() > 0, now, 0, "")
	l.Disk = timeline.UpdateSpans(l.Disk, trouble != "", now, 0, trouble)
	l.Leases = timeline.UpdateSpans(l.Leases, n.leased(), now, 0, "")
	if state.Up {
		st := n.server().Status()
		state.Role = st.Role.String()
		state.Ballot = st.Ballot.String()
		state.Promised = st.Promised.String()
		state.Commit = uint64(st.Commit)
		state.Applied = uint64(st.Applied)
		state.Last = uint64(st.Last)
		state.Waiting = advice.Waiting(&st).String()
		state.Durable.Checkpoint = uint64(st.Checkpoint)
	}
	if last := len(l.States) - 1; last >= 0 {
		state.At = l.States[last].At
		if state == l.States[last] {
			return
		}
	}
	state.At = now
	l.States = append(l.States, state)
}
