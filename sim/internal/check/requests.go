package check

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file implements the checks refusal-is-final and update-is-kept. They compare each chosen membership entry with
// the outcomes that the operator has received.

// requestState holds the state of these checks.
type requestState struct {
	checked core.Instance // the last membership entry that was checked
	// updates holds, for each node, the change of address that an operator has made and the machine has not
	// followed yet.
	updates [config.MaxNodes]addressUpdate
	// advertised holds, for each node, the addresses that its machine has had.
	advertised [config.MaxNodes][]string
}

// addressUpdate is an address that the operator has recorded for the member with the given listed ID.
type addressUpdate struct {
	id      uint64
	address string
	former  string // the address that the machine advertised at that time
}

// checkMemberships checks the membership entries that have been chosen since the last call. A disaster ends these
// checks, because it can undo any entry, including the one that has made a refusal final.
func (c *Checker) checkMemberships() {
	w := c.w
	if len(w.Truths) > 1 || w.Disaster.HasStruck() {
		return
	}
	g := w.Truth.Log
	for _, step := range g.MembershipSteps(c.requests.checked) {
		c.requests.checked = step.Next.Instance
		if w.Tracing() && (w.Opts.MemberCalls || w.Opts.Rates[config.FaultRemovedDisk] > 0) {
			w.TraceCluster(trace.World, -1, "instance %d lists %s", step.Next.Instance, oracle.DescribePlaces(step.Next))
		}
		if g.VersionAt(step.Old.Instance) >= config.PlacesVersion {
			w.Report(checkRefusals(&step, w.Nemesis.Attempts))
		}
		for _, n := range c.nodes {
			c.noteAddress(n.Node)
			w.Report(c.requests.updates[n.Seat].check(&step, n.Name(), c.requests.advertised[n.Seat], w.Nemesis.Attempts))
			w.Report(n.checkNotRecorded(&step))
		}
	}
}

// noteAddress records the current address of a node's machine. It is also called at each start, because a report from
// an address can still arrive after the machine has left it.
func (c *Checker) noteAddress(n *cluster.Node) {
	advertised := &c.requests.advertised[n.Seat]
	*advertised = slices.Compact(append(*advertised, c.w.Opts.Address(n.Seat, n.OwnMoves())))
}

// checkRefusals checks that a step is not the effect of a refused request. Another request with the same effect
// explains the step, unless it has ended too.
func checkRefusals(step *oracle.MembershipStep, attempts []*cluster.Attempt) *oracle.Violation {
	var refused *cluster.Attempt
	for _, a := range attempts {
		switch {
		case a.Done || !performs(step, a):
		case !a.Refused:
			return nil
		default:
			refused = a
		}
	}
	if refused == nil {
		return nil
	}
	return oracle.Violated("refusal-is-final", "instance %d performs the request to %s, which has been refused",
		step.Next.Instance, refused)
}

// performs reports whether the step has the first or only effect of a request.
func performs(step *oracle.MembershipStep, a *cluster.Attempt) bool {
	old, next := &step.Old, &step.Next
	id := a.Request.Node.EtcdID
	before := old.FindListed(id)
	after := next.FindListed(id)
	switch byCall := a.Request.Call != 0; a.Request.Op {
	case core.MemberOpReserve:
		return before == nil && after != nil
	case core.MemberOpMove:
		address := a.Request.Node.Address
		return before != nil && after != nil && before.Address != address && after.Address == address
	case core.MemberOpRemove:
		if byCall {
			return before != nil && (after == nil || before.Name != "" && step.Removes(before.Name))
		}
		return step.Removes(a.Name)
	case core.MemberOpAddLearner:
		return old.Find(a.Name) == nil && next.Find(a.Name) != nil && next.Joining != a.Name
	default:
		if byCall {
			return before != nil && before.ID == 0 && before.Name == next.Change.Added.Name && old.Joining != a.Name
		}
		return old.Joining != a.Name && next.Joining == a.Name && next.Replaces == a.Request.Old
	}
}

// check checks that a member which stays at its former address does not undo an update. advertised lists the
// addresses that its machine has had, of which the last is the current one.
//
// Any other address ends the check for that update. The cluster must treat such an address as a later move, even if it
// comes from a delayed message, or from an earlier move that the cluster did not know of.
func (u *addressUpdate) check(step *oracle.MembershipStep, name string, advertised []string,
	attempts []*cluster.Attempt) *oracle.Violation {
	member := step.Next.Find(name)
	if added := &step.Next.Change.Added; added.Name == name {
		member = added
	}
	requested := slices.ContainsFunc(attempts, func(a *cluster.Attempt) bool {
		return !a.Done && a.Name == name && a.Request.Op == core.MemberOpMove && performs(step, a)
	})
	// An update changes one address. A master that has moved replaces all of them with those in its configuration.
	requested = requested && !slices.ContainsFunc(step.Old.Voters, func(other core.Member) bool {
		after := step.Next.Find(other.Name)
		return other.Name != name && after != nil && after.Address != other.Address
	})
	switch {
	case member == nil:
	case requested && member.Former == "" && slices.Contains(advertised, member.Address):
		// A report of the member explains the step as well as a request whose outcome the operator never learned.
		*u = addressUpdate{}
	case requested:
		before := step.Old.Find(name)
		*u = addressUpdate{id: member.ListedID(), address: member.Address, former: cmp.Or(before.Former, before.Address)}
	case u.id != member.ListedID() || member.Address == u.address:
	case member.Address == u.former && advertised[len(advertised)-1] == u.former:
		return oracle.Violated("update-is-kept",
			"instance %d gives %s the address %s, although an operator has recorded %s and the machine has not moved since",
			step.Next.Instance, name, member.Address, u.address)
	default:
		*u = addressUpdate{}
	}
	return nil
}
