package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the checks admitted-only, true-removal and no-second-cluster. The simulated operator knows which
// machines are wrong, because it has started them. These checks therefore need none of the rules by which a node decides.

// A wrongDisk is a disk that the cluster must not admit.
type wrongDisk struct {
	id   core.Incarnation
	what string        // describes the disk in a violation
	from core.Instance // first instance that it must not receive
}

// wrongDisks returns the wrong disks that are running under the node's name.
func (n *node) wrongDisks() (disks []wrongDisk) {
	if d := n.StandIn; d != nil && !slices.Contains(n.readmitted, d.Incarnation()) {
		disks = append(disks, wrongDisk{d.Incarnation(), "the disk of a removed member", d.From})
	} else if d == nil && n.isAtUnknownAddress() {
		disks = append(disks, wrongDisk{n.Ledger.Incarnation, "an empty disk at an address that no operator has recorded", 1})
	}
	if s := n.W.Stranger; s != nil && s.Name == n.Name() && !s.IsMember {
		disks = append(disks, wrongDisk{s.Disk, s.Kind, 1})
	}
	return disks
}

// isAtUnknownAddress reports whether a node with etcd's flags has a disk that was created at an address which the
// cluster has never had for that node.
func (n *node) isAtUnknownAddress() bool {
	w := n.W
	g := w.Truth.Log
	if !w.Opts.EtcdFlags || n.Ledger.Votes() || g.Genesis == nil || g.Genesis.Version < config.PlacesVersion {
		return false
	}
	return !slices.ContainsFunc(n.DiskAddresses, func(address string) bool {
		return w.Opts.Voters().Has(n.Seat) && address == w.Opts.Address(n.Seat, 0) || g.HasListedAddress(address)
	})
}

// noteReport records whether a Report of a removed disk shows that it has been a member. A replayed Report does not
// show this if it was sent before the disk's own log listed the disk.
func (c *Checker) noteReport(env *core.Envelope) {
	if env.Msg.Kind() == core.KindReport && int(env.From) < len(c.nodes) {
		from := c.nodes[env.From]
		from.hidesPast = from.StandIn != nil && env.FromInc == from.StandIn.Incarnation() && env.HeldID == 0
	}
}

// checkRecipient checks that a message gives no data to a wrong disk.
func (c *Checker) checkRecipient(env *core.Envelope) *oracle.Violation {
	if int(env.To) >= len(c.nodes) || oracle.LastDisclosed(env.Msg) == 0 {
		return nil
	}
	to := c.nodes[env.To]
	if d := to.StandIn; d != nil && env.ToInc == d.Incarnation() {
		if to.hidesPast && env.Msg.Kind() == core.KindReportReply {
			return nil // the master cannot tell the disk from a replacement, and sends it only digests
		}
		g := to.Truth.Log
		if admitsAnyDisk(c.w.Opts.EtcdFlags, g.InForce(min(env.Branch.Commit, g.Prefix)).Members.Find(to.Name())) {
			to.readmitted = append(to.readmitted, env.ToInc)
		}
	}
	return checkNoData(env, to.wrongDisks())
}

// admitsAnyDisk reports whether a node whose membership has the given entry for a member may give data to a removed
// disk with that name.
//
// With a configuration file, adding a name admits any disk until the cluster has recorded one. A lagging node applies
// that rule for longer than the others, and a disk that has copied its log is then a replaced disk of the new member.
func admitsAnyDisk(etcdFlags bool, place *core.Member) bool {
	return !etcdFlags && place != nil && place.Incarnation.IsZero() && place.Joined.IsZero()
}

func checkNoData(env *core.Envelope, disks []wrongDisk) *oracle.Violation {
	for _, d := range disks {
		if !d.id.IsZero() && env.ToInc == d.id && oracle.LastDisclosed(env.Msg) >= d.from {
			return oracle.Violated("admitted-only", "n%d sent %s to n%d, which is %s",
				env.From, oracle.Describe(env.Msg), env.To, d.what)
		}
	}
	return nil
}

// checkNotRecorded checks that a membership entry neither admits a wrong disk nor gives it a vote.
func (n *node) checkNotRecorded(step *oracle.MembershipStep) *oracle.Violation {
	return checkNotListed(step, n.Name(), n.wrongDisks())
}

func checkNotListed(step *oracle.MembershipStep, name string, disks []wrongDisk) *oracle.Violation {
	for _, d := range disks {
		if oracle.ListsDisk(step.Next, d.id) {
			return oracle.Violated("admitted-only", "instance %d admits %s as %s", step.Next.Instance, d.what, name)
		}
	}
	return nil
}

// checkRemovalIsTrue checks that a node which exits as a removed member has really been removed.
func (n *node) checkRemovalIsTrue() *oracle.Violation {
	g := n.Truth.Log
	if n.StandIn != nil || g.RemovedFrom(n.Seat) != 0 {
		return nil
	}
	hasOldLog := n.Ledger.Genesis != nil && n.ClusterVersion < config.PlacesVersion
	if n.W.Exceptions.Waive(exception.ReusedName, hasOldLog && n.Ledger.Last < g.AddedAgainAt(n.Name())) {
		return nil
	}
	return oracle.Violated("true-removal", "n%d exits as a removed member, but the members are %s", n.Seat, g.Listed())
}

// serveAloneBound is the number of lease periods after serve-alone within which a stopped node must be master again.
const serveAloneBound = 4

// checkStranger checks the state of a stranger after one of its steps. The argument real is the incarnation of the
// real cluster.
func checkStranger(s *cluster.StrangerState, real core.Incarnation, now, lease int64) *oracle.Violation {
	founded := !s.Cluster.IsZero() && s.Cluster != real
	switch {
	case s.Cluster == real && !s.IsMember:
		return oracle.Violated("admitted-only", "%s has joined the cluster as %s", s.Kind, s.Name)
	case !s.IsMember:
		return nil
	case s.ConfirmedAt != 0 && !s.Leads && now > s.ConfirmedAt+serveAloneBound*lease:
		return oracle.Violated("liveness", "%s does not serve %d lease periods after serve-alone", s.Name, serveAloneBound)
	case s.ConfirmedAt != 0:
		return nil
	case founded && s.CalledEarly:
		return oracle.Violated("no-second-cluster", "the empty %s has founded a cluster although its own was calling it", s.Name)
	case founded && s.CalledByWorkingCluster && s.Leads:
		return oracle.Violated("no-second-cluster", "%s serves an empty store although its cluster has called it", s.Name)
	default:
		return nil
	}
}
