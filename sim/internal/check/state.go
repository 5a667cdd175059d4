package check

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks the state that a node has applied, recovered or installed.

// checkAppliedIndex verifies that a node does not report an applied index above its commit index.
func checkAppliedIndex(seat core.Seat, applied, commit core.Instance) *oracle.Violation {
	if applied > commit {
		return oracle.Violated("chosen-before-applied", "n%d has applied instance %d, but its commit index is %d",
			seat, applied, commit)
	}
	return nil
}

// checkApplied checks an instance that a node's state machine has executed. All nodes must also agree
// on whether to start a checkpoint there. dirty is true if the store has changes that no started
// checkpoint covers.
func (n *node) checkApplied(i core.Instance, v core.Value, chain [32]byte, dirty bool) {
	if n.W.Exceptions.Waive(exception.DivergedState, n.Diverged) {
		n.W.Report(n.Truth.Applies.InOrder(n.Seat, i))
		return
	}
	n.W.Report(n.checkOneBranch(i, func(other core.Value) bool { return bytes.Equal(other, v) }))
	order, chosen, same := n.Truth.Applies.Applied(n.Seat, i, v, chain)
	n.W.Report(order)
	n.W.Report(chosen)
	n.W.Report(same)
	if n.W.Opts.WallClocks {
		n.W.Report(n.Truth.LogTimes.Applied(n.Seat, i, v, n.Machine.LogState().Clock))
	}
	n.W.Report(n.Truth.Applies.CheckFreezePoint(n.Seat, i, dirty))
}

// checkRecovered checks a state that a node has loaded from its disk or from a snapshot, as opposed
// to one that it built by applying log entries.
func (n *node) checkRecovered(from string) {
	n.Truth.Applies.Recovered(n.Seat, n.Machine.Applied())
	n.checkSetting("from " + from)
	v := n.Machine.Newest()
	defer v.Release()
	if n.LacksData() {
		if _, err := n.Truth.Reference.Scan(v); n.W.Exceptions.Waive(exception.FailedRead, err != nil) {
			return
		}
	}
	differs := n.Truth.Reference.Matches(fmt.Sprintf("n%d, from %s,", n.Seat, from), v)
	n.W.ReportUnless(differs, exception.DivergedState, n.Diverged)
}

// checkSetting verifies that a process uses the membership and the datacentre exemptions that the
// chosen entries specify.
func (n *node) checkSetting(when string) {
	state := n.Replica.Node()
	n.W.Report(n.Truth.Log.CheckSetting(fmt.Sprintf("n%d, %s,", n.Seat, when), state.Setting(), state.Commit()))
}

// checkVersion fails the same-state check if an update was applied before all nodes supported the
// protocol version that it requires. Comparing states would not reveal this, because simulated old
// binaries run the current store code. A real old binary would apply the update differently and
// diverge.
func (n *node) checkVersion(r *cluster.Request) {
	needs := command.NeedsVersion(r.Op.Update)
	if needs != 0 && needs > n.Truth.Log.VersionAt(r.Instance) {
		n.W.Fail("same-state", "n%d applied %s at instance %d, before all nodes supported protocol version %d",
			n.Seat, r.Describe(), r.Instance, needs)
	}
}
