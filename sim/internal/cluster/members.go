package cluster

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// MemberChange is a membership request from the simulated operator. The request is resent to any
// node that acts as master until a node confirms or rejects it. See calls.go for a request of etcd's API.
type MemberChange struct {
	core.MemberRequest
	PowerOnAfter int64  // delay until the removed machine is powered on again, or 0 for never
	Done         bool   // a node has confirmed the change
	Reason       string // why the change is still pending, or why it was rejected
	waiting      bool   // a request is in flight
	tries        int
	attempt      *Attempt // set for a request by name

	StartAfter int64       // delay between the confirmation of a new address and the start of the machine there
	byCall     bool        // the request uses etcd's API
	call       *memberCall // the current call, or nil
	onRefusal  func()      // may be nil
	inDoubt    bool        // an abandoned call may still take effect
}

// An Attempt is a request that has one outcome: a request by name with all of its repetitions, or one call.
type Attempt struct {
	Request core.MemberRequest
	Name    string // the machine that the request concerns
	// Done and Refused are both false while the operator waits, and after it has given up.
	Done, Refused bool
}

func (a *Attempt) String() string { return opNames[a.Request.Op] + " " + a.Name }

// doubtfulChange is a refused change for which an earlier call has no outcome.
type doubtfulChange struct {
	*MemberChange
	base core.Instance // that call can change only this membership
}

func (w *World) beginAttempt(o *MemberChange, request core.MemberRequest) *Attempt {
	a := &Attempt{Request: request, Name: o.Node.Name}
	w.Nemesis.Attempts = append(w.Nemesis.Attempts, a)
	return a
}

func (o *MemberChange) concerns(n *Node) bool { return o.Node.Name == n.Name() || o.Old == n.Name() }

var opNames = map[core.MemberOp]string{ // used only for lookups, so map order does not matter
	core.MemberOpAdd: "add", core.MemberOpAddLearner: "add learner", core.MemberOpPromote: "promote",
	core.MemberOpReplace: "replace", core.MemberOpRemove: "remove", core.MemberOpReserve: "reserve", core.MemberOpMove: "move"}

func (o *MemberChange) String() string {
	if o.Old != "" {
		return fmt.Sprintf("replace %s by %s", o.Old, o.Node.Name)
	}
	if o.Op == core.MemberOpReserve || o.Op == core.MemberOpMove {
		return fmt.Sprintf("%s %s at %s", opNames[o.Op], o.Node.Name, o.Node.Address)
	}
	return opNames[o.Op] + " " + o.Node.Name
}

// voters returns the names of the nodes that gain and lose a vote through the change. Either name
// may be empty.
func (o *MemberChange) voters() (in, out string) {
	switch o.Op {
	case core.MemberOpRemove:
		return "", o.Node.Name
	case core.MemberOpAddLearner, core.MemberOpMove:
		return "", ""
	case core.MemberOpReserve:
		if o.Node.WantsVote {
			return o.Node.Name, ""
		}
		return "", ""
	default:
		return o.Node.Name, o.Old
	}
}

// Name returns the node's name in the cluster configuration.
func (n *Node) Name() string { return config.NodeName(n.Seat) }

// NewMemberChange returns a request that applies op to n. old is the node that n replaces, or nil.
func (n *Node) NewMemberChange(op core.MemberOp, old *Node) *MemberChange {
	opts := &n.W.Opts
	o := &MemberChange{MemberRequest: core.MemberRequest{Op: op, Node: core.Member{Name: n.Name(), Datacentre: opts.Datacentre(n.Seat),
		Witness: opts.Witnesses.Has(n.Seat), Address: opts.Address(n.Seat, n.Moves)}}}
	if old != nil {
		o.Old = old.Name()
	}
	return o
}

// MayChangeMembers reports whether the cluster can still elect a master and choose values if o
// replaces the pending membership change.
func (b *LossBudget) MayChangeMembers(o *MemberChange) bool {
	m := &b.W.Nemesis
	before := m.PendingChange
	if b.W.Truth.Log.Prefix == 0 || b.W.Now < m.noChangeUntil || before != nil && before.waiting {
		return false
	}
	m.PendingChange = o
	defer func() { m.PendingChange = before }()
	return b.Viable(b.Unavailable())
}

// ChangeMembers submits the membership change o and retries it until it completes. A node that
// is to join by name is powered on first, and one that gets a reservation is emptied and switched off.
func (w *World) ChangeMembers(o *MemberChange) {
	w.TraceCluster(trace.Fault, int(config.SeatOf(o.Node.Name)), "operator requests: %s", o)
	for _, n := range w.Nodes {
		if o.concerns(n) {
			n.endStandIn()
			w.endStrangerOf(n)
		}
	}
	switch n := w.Named(o.Node.Name); {
	case o.Op == core.MemberOpReserve:
		n.empty()
	case o.byCall, o.Op == core.MemberOpRemove:
	default:
		if w.Opts.Rates[config.FaultRemovedDisk] > 0 && n.MayEmpty() && n.drawsChange() {
			n.empty()
		}
		n.switchOn()
	}
	if !o.byCall {
		o.attempt = w.beginAttempt(o, o.MemberRequest)
	}
	w.Nemesis.PendingChange = o
	w.retryChange(o)
}

// retryChange resends the pending change ten times per lease period. It sends nothing while the
// cluster is being checked for quiescence.
func (w *World) retryChange(o *MemberChange) {
	if w.Nemesis.PendingChange != o {
		return
	}
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10, Kind: EvScript, Run: func() { w.retryChange(o) }})
	if o.byCall {
		if !w.Live.ExpectsIdle() {
			w.repeatCall(o)
		}
		return
	}
	o.tries++
	for k := range w.Nodes {
		if n := w.Nodes[(k+o.tries)%len(w.Nodes)]; n.IsMaster && !o.waiting && !w.Live.ExpectsIdle() {
			o.waiting = true
			ask := func(r *replica.Replica, now core.Time, tag any) { r.ChangeMembers(now, o.MemberRequest, tag) }
			w.SendAdmin(n, ask, func(r *Request) { w.onChangeResponse(o, r) })
		}
	}
}

// onChangeResponse handles the response to a membership request.
func (w *World) onChangeResponse(o *MemberChange, r *Request) {
	o.waiting = false
	switch {
	case r.Outcome == Success:
		w.completeChange(o, o.attempt, core.Seat(r.Node))
	case r.Outcome == Unknown, errors.As(r.err, new(*replica.Pending)):
		o.Repeated = true
		o.Reason = r.Refused
	case r.err != nil && !replica.RefusedFor(r.err, core.ReasonNotMaster):
		o.Reason = r.Refused
		w.refuseChange(o, o.attempt)
	}
}

// refuseChange ends o after the refusal of its latest attempt.
func (w *World) refuseChange(o *MemberChange, a *Attempt) {
	w.TraceCluster(trace.Fault, int(config.SeatOf(o.Node.Name)), "the request to %s is refused: %s", o, o.Reason)
	w.Nemesis.PendingChange = nil
	a.Refused = true
	if o.onRefusal != nil {
		o.onRefusal()
	}
	if o.inDoubt {
		w.Nemesis.doubtful = append(w.Nemesis.doubtful, doubtfulChange{o, w.Truth.Log.Members().Instance})
	}
}

// completeChange handles the confirmation of a membership change. The removed machine, if any, loses
// power immediately, to verify that the cluster no longer depends on it.
func (w *World) completeChange(o *MemberChange, a *Attempt, reporter core.Seat) {
	w.Nemesis.PendingChange = nil
	o.Done = true
	a.Done = true
	w.TraceCluster(trace.Fault, int(reporter), "n%d confirms the change: %s", reporter, o)
	if o.Op == core.MemberOpReserve || o.Op == core.MemberOpMove {
		w.Later(o.StartAfter, w.Named(o.Node.Name).followMove)
		return
	}
	in, out := o.voters()
	w.Report(w.Nodes[reporter].Truth.Log.CheckChangeDone(reporter, w.seatsOf(in), w.seatsOf(out)))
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
