package spectrace

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// timedActions is the set of actions that depend on timers. The trace must advance the
// specification's time with a Tick line before each of them.
var timedActions = map[core.Action]bool{core.ActStart: true, core.ActPromise: true, core.ActLeaseReq: true, core.ActGrant: true,
	core.ActHold: true, core.ActRestart: true, core.ActRelease: true}

// specNames contains the actions whose name in the trace differs from their name in package core.
var specNames = map[core.Action]string{core.ActRestart: "Crash", core.ActStepDown: "GiveUp"}

// ignoredActions is the set of actions that are not converted to a trace line of their own.
// Genesis, Adopt and Setting are covered by other specifications. Sync lines are inserted
// separately, from a specPlan. Held is represented by the Crash line, and CatchUp by Take lines.
var ignoredActions = map[core.Action]bool{core.ActSync: true, core.ActHeld: true, core.ActGenesis: true, core.ActAdopt: true,
	core.ActSetting: true, core.ActCatchUp: true, core.ActDrop: true} // the specification's GiveUp action includes Drop

// event appends the lines for the event at index i.
func (w *specWriter) event(i int, ev *Event) error {
	switch ev.Kind {
	case Read:
		w.tick(ev)
		w.add(ev.Seat, "Read", num("i", int(ev.Event.Instance)))
	case Checkpoint:
		if p := &w.states[ev.Seat]; ev.Event.Instance > p.snap && ev.Event.Instance <= p.com {
			p.snap = ev.Event.Instance
			w.add(ev.Seat, "Collapse", num("i", int(p.snap)))
		}
	case Action:
		return w.action(i, ev)
	}
	return nil
}

func (w *specWriter) action(i int, ev *Event) error {
	e := &ev.Event
	if e.Action == core.ActRestart && e.Commit > w.states[ev.Seat].com {
		// The process installed a snapshot but crashed before the core was notified.
		w.installed(ev.Seat, e.Commit)
	}
	w.updateState(ev.Seat, e)
	// Skip ignored actions. Also skip a node's first start, which is the initial state of the
	// specification.
	if ignoredActions[e.Action] || e.Action == core.ActRestart && ev.Life == 1 {
		return nil
	}
	if e.Action == core.ActPropose && w.skip > 0 {
		w.skip--
		return nil
	}
	if timedActions[e.Action] {
		w.tick(ev)
	}
	switch e.Action {
	case core.ActMaster:
		return w.writeMaster(i, ev)
	case core.ActSwitch:
		return fmt.Errorf("sim: the voters change at instance %d, but TLogCore has fixed membership. Next: disable disk replacement and membership changes in the options", e.Instance)
	case core.ActInstall:
		w.installed(ev.Seat, e.Instance)
	default:
		w.count(e)
		w.add(ev.Seat, w.name(e), w.choices(e))
	}
	return nil
}

func (w *specWriter) name(e *core.Event) string {
	if name := specNames[e.Action]; name != "" {
		return name
	}
	return e.Action.String()
}

func (w *specWriter) count(e *core.Event) {
	switch e.Action {
	case core.ActRestart:
		w.run.Crashes++
	case core.ActHandOver:
		w.run.HandOvers++
	default:
	}
}

// installed appends an Install line, unless the node's previous snapshot already covers the
// instance.
func (w *specWriter) installed(seat core.Seat, through core.Instance) {
	p := &w.states[seat]
	if through <= p.snap {
		return
	}
	p.snap = through
	p.com = max(p.com, through)
	w.run.Installs++
	w.add(seat, "Install", num("i", int(through)))
}

// choices returns a function that adds the parameters of e to a line. They resolve the
// nondeterministic choices of the specification's action.
func (w *specWriter) choices(e *core.Event) func(*Line) {
	return func(l *Line) {
		switch e.Action {
		case core.ActAccept, core.ActPropose, core.ActTake:
			l.num("b", w.ballots[e.Ballot])
			l.num("i", int(e.Instance))
			l.num("v", w.value(e.ValueHash))
		case core.ActLearn:
			l.num("b", w.ballots[e.Ballot])
			l.num("c", int(e.Instance))
		case core.ActLeaseReq, core.ActGrant, core.ActHold:
			l.num("b", w.ballots[e.Ballot])
			l.num("r", w.round(e))
		case core.ActRestart:
		default:
			l.num("b", w.ballots[e.Ballot])
		}
	}
}

// round returns the number of the lease renewal round that e belongs to. Rounds are renumbered so
// that they start at 1 in each ballot.
func (w *specWriter) round(e *core.Event) int {
	if _, ok := w.baseRound[e.Ballot]; !ok {
		w.baseRound[e.Ballot] = e.Round - 1
	}
	return int(e.Round - w.baseRound[e.Ballot])
}
