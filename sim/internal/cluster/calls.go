package cluster

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file simulates an operator who changes the membership through etcd's API. Any node accepts such a call,
// and its server repeats the request until it ends. If the process dies or the call times out, the operator
// makes another call, and the first one may still take effect.

// callTimeout is the number of lease periods after which an operator abandons a call.
const callTimeout = 3

// memberCall is one call of etcd's API.
type memberCall struct {
	*Attempt
	node     *Node
	life     uint32 // the process that repeats the request
	deadline int64
}

// NewMemberCall returns a request of etcd's API that applies op to the place that n has in the chosen membership.
func (n *Node) NewMemberCall(op core.MemberOp) *MemberChange {
	o := n.NewMemberChange(op, nil)
	o.byCall = true
	o.Node.EtcdID = n.Place().ListedID()
	return o
}

// NewReservation returns a request that adds n with an empty disk, either at its present address or at a new one.
func (n *Node) NewReservation(wantsVote bool) *MemberChange {
	w := n.W
	o := n.NewMemberChange(core.MemberOpReserve, nil)
	o.byCall = true
	o.Node.EtcdID = w.newNumber()
	o.Node.WantsVote = wantsVote
	o.MaxLearners = 1 // as in etcd
	if n.drawsChange() {
		o.Node.Address = w.Opts.Address(n.Seat, n.NewAddress())
	}
	return o
}

// NewMove returns a request that changes the recorded address of n.
func (n *Node) NewMove(moves int) *MemberChange {
	o := n.NewMemberCall(core.MemberOpMove)
	o.Node.Address = n.W.Opts.Address(n.Seat, moves)
	return o
}

// newNumber returns a call number or a listed ID that the run has not used yet.
func (w *World) newNumber() uint64 {
	w.Nemesis.numbers++
	return choice.Mix(uint64(w.Nemesis.numbers))
}

// Place returns the member or the reservation that the chosen membership has for n, or nil if there is none.
func (n *Node) Place() *core.Member {
	m := n.W.Truth.Log.Listed()
	for _, r := range m.Reservations {
		if seat, _ := config.MachineAt(r.Address); seat == n.Seat {
			return &r
		}
	}
	return m.Find(n.Name())
}

// repeatCall repeats the current call for o, or begins a new one.
func (w *World) repeatCall(o *MemberChange) {
	if c := o.call; c != nil && (!c.node.Up || c.node.Life != c.life || w.Now >= c.deadline) {
		w.Coverage.Hit(MarkCallAbandoned)
		o.abandonCall()
	}
	if o.call == nil {
		o.call = w.beginCall(o)
	}
	c := o.call
	if c == nil || o.waiting {
		return
	}
	o.waiting = true
	ask := func(r *replica.Replica, now core.Time, tag any) { r.ChangeMembers(now, c.Request, tag) }
	w.SendAdmin(c.node, ask, func(r *Request) {
		if o.call == c {
			w.onCallResponse(o, r)
		}
	})
}

func (o *MemberChange) abandonCall() {
	o.call = nil
	o.waiting = false
	o.inDoubt = true
}

// beginCall selects the node for a new call. It returns nil if no node would accept the call.
func (w *World) beginCall(o *MemberChange) *memberCall {
	nodes := slices.DeleteFunc(slices.Clone(w.Nodes), func(n *Node) bool { return !n.acceptsCalls() })
	if len(nodes) == 0 {
		return nil
	}
	request := o.MemberRequest
	request.Call = w.newNumber()
	if o.Op == core.MemberOpReserve || o.Op == core.MemberOpMove {
		request.Node.Name = ""
	}
	k := w.Choose(choice.Identity{N: w.Nemesis.numbers}, choice.DecideCallNode, choice.Uniform(len(nodes)))
	n := nodes[k%len(nodes)]
	w.Coverage.HitIf(!n.IsMaster, MarkCallAtFollower)
	return &memberCall{Attempt: w.beginAttempt(o, request), node: n, life: n.Life,
		deadline: w.Now + callTimeout*int64(w.Opts.Lease)}
}

// acceptsCalls reports whether the node is a running member. The server begins each call with a linearizable read,
// which fails on a node that does not know the current members. Once faults have stopped, the operator also avoids
// the nodes that stay faulty.
func (n *Node) acceptsCalls() bool {
	w := n.W
	members := w.Truth.Log.Listed()
	if !n.IsRunning() || n.StandIn != nil || n.Ledger.Genesis == nil || members.Find(n.Name()) == nil {
		return false
	}
	if w.Healed && !n.MustRecover() && !n.IsMaster {
		return false
	}
	return n.Replica.Members().Instance == members.Instance
}

// onCallResponse handles the response to one repetition of a call.
func (w *World) onCallResponse(o *MemberChange, r *Request) {
	o.waiting = false
	o.Reason = r.Refused
	switch {
	case w.Nemesis.PendingChange != o:
	case r.Outcome == Success:
		w.completeChange(o, o.call.Attempt, core.Seat(r.Node))
	case r.Outcome == Unknown:
		o.abandonCall()
	case errors.As(r.err, new(*replica.Refused)):
		w.Coverage.Hit(MarkCallRefused)
		w.refuseChange(o, o.call.Attempt)
	}
}
