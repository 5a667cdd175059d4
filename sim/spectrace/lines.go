package spectrace

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// Units is the length of a lease period in the specification's time units. The bound on clock drift
// is 200 units, and rounding errors are smaller than one unit.
const Units = 10_000

// Run is a simulator run converted to trace lines. It also records the bounds that the
// specification needs for the run, and counts of notable events.
type Run struct {
	Lines               []Line
	Ballots, Instances  int
	Voters, Nodes       int
	Crashes, Elections  int
	HandOvers, Installs int
}

// specWriter converts events to lines. It maps nodes, ballots and values to small integers, and
// elapsed simulated time to Tick lines.
type specWriter struct {
	t   *Trace
	run Run
	// node maps a simulator node index to the node's number in the specification, where voters come
	// first.
	node    []int
	ballots map[core.Ballot]int
	values  map[uint64]int
	// baseRound holds, for each ballot, the offset that makes its lease renewal rounds start at 1.
	baseRound map[core.Ballot]uint64
	states    []nodeState // indexed by node
	units     int64
	// skip is the number of upcoming Propose events to omit, because the line for the master's
	// election already includes them.
	skip int
}

// nodeState is the state of a node after its most recent line, in terms of the specification's
// variables.
type nodeState struct {
	pro       int
	com, snap core.Instance
	ph        string
}

// Lines converts the recorded events to trace lines. It returns an error if the run contains
// behaviour that the TLA+ specification cannot represent, such as a membership change.
func (t *Trace) Lines() (Run, error) {
	plan, err := t.plan()
	if err != nil {
		return Run{}, err
	}
	w := &specWriter{t: t, values: map[uint64]int{}, baseRound: map[core.Ballot]uint64{}, node: make([]int, t.Nodes()), states: make([]nodeState, t.Nodes())}
	w.run.Nodes = t.Nodes()
	w.run.Voters = t.Voters().Len()
	voter, other := 0, w.run.Voters
	for seat := range w.node {
		at := &other
		if t.Voters().Has(core.Seat(seat)) {
			at = &voter
		}
		*at++
		w.node[seat] = *at
		w.states[seat].ph = "f"
	}
	w.numberBallots()
	for i := range t.Events {
		if err := w.events(i, &plan); err != nil {
			return w.run, err
		}
	}
	return w.run, nil
}

func (w *specWriter) events(i int, plan *specPlan) error {
	ev := &w.t.Events[i]
	for _, a := range plan.before[i] {
		w.add(ev.Seat, a)
	}
	if err := w.event(i, ev); err != nil {
		return err
	}
	for _, a := range plan.after[i] {
		w.add(ev.Seat, a)
	}
	return nil
}

// numberBallots assigns each ballot the smallest number that preserves both the order and the
// ownership of ballots. In the specification, ballot b belongs to node 1 + (b-1) mod voters.
func (w *specWriter) numberBallots() {
	w.ballots = map[core.Ballot]int{{}: 0}
	var all []core.Ballot
	for i := range w.t.Events {
		e := &w.t.Events[i].Event
		all = append(all, e.Ballot, e.Promised)
	}
	slices.SortFunc(all, func(a, b core.Ballot) int {
		return cmp.Or(cmp.Compare(a.Round, b.Round), cmp.Compare(a.Member, b.Member))
	})
	next := 1
	for _, b := range slices.Compact(all) {
		if b.IsZero() {
			continue
		}
		for 1+(next-1)%w.run.Voters != w.node[b.Member-1] {
			next++
		}
		w.ballots[b] = next
		w.run.Ballots = next
		next++
	}
}

func (w *specWriter) value(digest uint64) int {
	if w.values[digest] == 0 {
		w.values[digest] = len(w.values) + 1
	}
	return w.values[digest]
}

// updateState records the commit index, promise and role that event e reports.
func (w *specWriter) updateState(seat core.Seat, e *core.Event) {
	p := &w.states[seat]
	p.com = e.Commit
	p.ph = "f"
	if w.t.Voters().Has(seat) {
		p.pro = w.ballots[e.Promised]
	}
	switch e.Role {
	case core.RoleCandidate:
		p.ph = "c"
	case core.RoleMaster:
		p.ph = "m"
	case core.RoleBlank, core.RoleLearner, core.RoleFollower, core.RolePreCandidate:
	}
	w.run.Instances = max(w.run.Instances, int(e.Instance), int(e.Commit))
}

// add appends a line for an action, with the given fields followed by the node's current state.
func (w *specWriter) add(seat core.Seat, action string, fields ...func(*Line)) {
	l := Line{Action: action, Node: w.node[seat]}
	for _, f := range fields {
		f(&l)
	}
	p := &w.states[seat]
	l.num("pro", p.pro)
	l.num("com", int(p.com))
	l.num("snap", int(p.snap))
	l.word("ph", p.ph)
	w.run.Lines = append(w.run.Lines, l)
}

func num(name string, v int) func(*Line) { return func(l *Line) { l.num(name, v) } }

// tick appends a Tick line for the time that has elapsed since the previous Tick, if any time has.
func (w *specWriter) tick(ev *Event) {
	units := ev.At / (w.t.Period() / Units)
	if units > w.units {
		l := Line{Action: "Tick", Node: w.node[ev.Seat]}
		l.num("d", int(units-w.units))
		w.run.Lines = append(w.run.Lines, l)
		w.units = units
	}
}

// writeMaster appends a Master line. The line includes the re-proposed values, because the
// specification re-proposes them in the same step as the election.
func (w *specWriter) writeMaster(i int, ev *Event) error {
	e := &ev.Event
	again := int(e.Instance - e.Commit - 1)
	var vals []int
	for k := 1; k <= again; k++ {
		if i+k >= len(w.t.Events) || w.t.Events[i+k].Event.Action != core.ActPropose || w.t.Events[i+k].Seat != ev.Seat {
			return fmt.Errorf("sim: n%d re-proposes more than one window of entries at %s, which TLogCore cannot represent", ev.Seat, cluster.FormatTime(ev.At))
		}
		vals = append(vals, w.value(w.t.Events[i+k].Event.ValueHash))
	}
	var quorum []int
	for seat := range core.Seat(w.t.Nodes()) {
		if e.Quorum.Has(seat) {
			quorum = append(quorum, w.node[seat])
		}
	}
	w.skip = again
	w.add(ev.Seat, "Master", num("b", w.ballots[e.Ballot]), func(l *Line) { l.list("q", quorum) },
		num("bar", int(e.Instance)-1), func(l *Line) { l.list("vals", vals) })
	w.run.Elections++
	return nil
}
