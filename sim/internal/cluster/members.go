package cluster

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// MemberChange is a change of members that an operator waits for. It is repeated, to any node that
// takes itself for the master, until one says that it is done, or refuses it.
type MemberChange struct {
	core.MemberRequest
	PowerOnAfter int64  // the old machine is switched on again after so long; 0: it stays off
	Done         bool   // a node has said so
	Reason       string // what it waits for, or why it was refused
	waiting      bool   // for an answer
	tries        int
}

var opNames = map[core.MemberOp]string{ // never ranged over
	core.MemberOpAdd: "add", core.MemberOpAddLearner: "add learner", core.MemberOpPromote: "promote", core.MemberOpReplace: "replace", core.MemberOpRemove: "remove"}

func (o *MemberChange) String() string {
	if o.Old != "" {
		return fmt.Sprintf("replace %s by %s", o.Old, o.Node.Name)
	}
	return opNames[o.Op] + " " + o.Node.Name
}

// voters names the node that gets a vote by the order, and the one that has none after it; "": nobody.
func (o *MemberChange) voters() (in, out string) {
	switch o.Op {
	case core.MemberOpRemove:
		return "", o.Node.Name
	case core.MemberOpAddLearner:
		return "", ""
	default:
		return o.Node.Name, o.Old
	}
}

// Name is what the cluster calls the node.
func (n *Node) Name() string { return config.NodeName(n.Seat) }

// Order words an order about a node; old is the one that it replaces, else nil.
func (n *Node) NewMemberChange(op core.MemberOp, old *Node) *MemberChange {
	opts := &n.W.Opts
	o := &MemberChange{MemberRequest: core.MemberRequest{Op: op, Node: core.Member{Name: n.Name(), Datacentre: opts.Datacentre(n.Seat),
		Witness: opts.Witnesses.Has(n.Seat), Address: opts.Address(n.Seat, n.Moves)}}}
	if old != nil {
		o.Old = old.Name()
	}
	return o
}

// MayChangeMembers reports whether the cluster survives an order, in the place of the one under way.
func (b *LossBudget) MayChangeMembers(o *MemberChange) bool {
	m := &b.W.Nemesis
	before := m.PendingChange
	if b.W.Truth.Ghost.Prefix == 0 || before != nil && before.waiting {
		return false
	}
	m.PendingChange = o
	defer func() { m.PendingChange = before }()
	return b.Viable(b.Unavailable())
}

// ChangeMembers has the operator give an order. A machine that is to join is switched on first.
func (w *World) ChangeMembers(o *MemberChange) {
	w.traceCluster(trace.Fault, int(config.SeatOf(o.Node.Name)), "an operator orders: %s", o)
	if o.Op != core.MemberOpRemove {
		w.Named(o.Node.Name).switchOn()
	}
	w.Nemesis.PendingChange = o
	w.retryChange(o)
}

// repeat asks ten times in a lease period, but not while a cluster is watched at rest.
func (w *World) retryChange(o *MemberChange) {
	if w.Nemesis.PendingChange != o {
		return
	}
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10, Kind: EvScript, Run: func() { w.retryChange(o) }})
	o.tries++
	for k := range w.Nodes {
		if n := w.Nodes[(k+o.tries)%len(w.Nodes)]; n.IsMaster && !o.waiting && w.Live.quiescence.since == 0 {
			o.waiting = true
			ask := func(r *replica.Replica, now core.Time, tag any) { r.ChangeMembers(now, o.MemberRequest, tag) }
			w.SendAdmin(n, ask, func(r *Request) { w.onChangeResponse(o, r) })
		}
	}
}

// ordered takes an answer in.
func (w *World) onChangeResponse(o *MemberChange, r *Request) {
	o.waiting = false
	switch {
	case r.Outcome == Success:
		w.Nemesis.PendingChange = nil
		o.Done = true
		w.onChangeDone(o, core.Seat(r.Node))
	case r.Outcome == Unknown, errors.As(r.err, new(*replica.Pending)):
		o.Repeated = true
		o.Reason = r.Refused
	case r.err != nil && !replica.RefusedFor(r.err, core.ReasonNotMaster):
		w.Nemesis.PendingChange = nil
		o.Reason = r.Refused
	}
}

// done takes a node at its word: the old machine loses power at that very instant.
func (w *World) onChangeDone(o *MemberChange, reporter core.Seat) {
	in, out := o.voters()
	w.traceCluster(trace.Fault, int(reporter), "n%d says that this is done: %s", reporter, o)
	w.Report(w.Truth.Ghost.CheckChangeDone(reporter, w.seatsOf(in), w.seatsOf(out)))
	if out == "" {
		return
	}
	n := w.Named(out)
	w.Counts[config.FaultSwitchOff]++
	n.Off = true
	if n.Up {
		w.Kill(true, n)
	}
	if o.PowerOnAfter > 0 {
		w.Later(o.PowerOnAfter, n.switchOn)
	}
}

func (w *World) seatsOf(name string) core.SeatSet {
	if name == "" {
		return 0
	}
	return w.Named(name).Self()
}

func (n *Node) switchOn() {
	if n.Off {
		n.Off = false
		n.W.Push(Event{At: n.W.Now, Kind: EvStart, Node: n.Id()})
	}
}

// A change of voters is over in a few round trips, and a fault that comes at any time hardly ever
// meets one. So some strike a node at the moment at which it proposes a change, learns that one is
// chosen, or crosses the boundary.

// midChange are the classes that do.
var midChange = []config.Fault{config.FaultIsolate, config.FaultIsolateInbound, config.FaultLink, config.FaultHalves, config.FaultPause,
	config.FaultRestart, config.FaultPower, config.FaultPowerAll, config.FaultWipe}

// MidChangeWords says in schedules which of them.
func MidChangeWords(*config.Options, choice.Identity) []string {
	words := []string{""}
	for _, f := range midChange {
		words = append(words, f.String())
	}
	return words
}

// traced takes in an action of the node's process.
func (n *Node) traced(_ core.Time, e core.Event) {
	n.W.Checks.Traced(n, &e)
	if g := n.W.Truth.Ghost; g.Changing() && (e.Action == core.ActSwitch || e.Action == core.ActSetting) && e.Commit+1 >= g.Newest().At {
		n.maybeFaultMidChange()
	}
}

// maybeFaultMidChange draws whether a fault strikes at this step of a change. A cut takes what the turn is about to send.
func (n *Node) maybeFaultMidChange() {
	w := n.W
	if w.Healed {
		return
	}
	n.changeSteps++
	c := w.Choose(choice.Identity{A: n.Id(), N: n.changeSteps}, choice.DecideMidChange, choice.Odds{PPM: w.Opts.Rates[config.FaultMidChange], Outcomes: len(midChange)})
	if c == 0 {
		return
	}
	w.Counts[config.FaultMidChange]++
	f := midChange[c-1]
	strike := func() { w.Inject(f, n, int64(w.Opts.Lease)*3/2) }
	if f.Class().Family == config.FaultIsolate.Class().Family {
		strike()
	} else {
		w.Later(0, strike)
	}
}
