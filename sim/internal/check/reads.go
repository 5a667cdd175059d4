package check

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks the successful responses to reads and updates.

// readState is the state of the checks on the reads that a process serves.
type readState struct {
	lastLocal       core.Instance // instance of the latest possibly stale read that was served
	recoveredCommit core.Instance // commit index that the process found on its disk
	serving         bool          // whether the process has begun to serve local reads or watches
}

// checkResponse checks a successful response to a client. The response depends on instance i, which must
// be chosen.
func (n *node) checkResponse(i core.Instance) {
	n.W.Report(oracle.CheckResponseChosen(n.Truth.Log, n.Seat, i))
	n.Truth.Serving.Responded(i)
	n.W.Report(n.Truth.Locality.Acknowledged(n.Seat, i))
}

// checkReadAnywhere checks a linearizable read that any node may serve. The view v must be the state
// after instance i. Later reads at the master must observe the forwarded updates in that state, but
// may miss the others.
func (n *node) checkReadAnywhere(v *kvstore.View, i core.Instance) {
	n.W.Report(oracle.CheckResponseChosen(n.Truth.Log, n.Seat, i))
	n.W.Report(oracle.CheckView(n.Seat, v, i))
	n.W.Report(oracle.CheckReplayed(n.Seat, i, n.reads.recoveredCommit))
	n.W.Report(n.Truth.Locality.Acknowledged(n.Seat, i))
	n.Truth.Serving.Responded(n.Truth.Log.LastForwarded(n.Truth.Serving.Acknowledged, i))
}

// checkConsistentRead checks a consistent read. The view v must be the state after instance i.
func (n *node) checkConsistentRead(v *kvstore.View, i core.Instance) {
	n.Truth.Serving.Responded(i)
	n.W.Report(oracle.CheckView(n.Seat, v, i))
}

// checkLocalRead checks a read that is allowed to be stale. The view v must be the state after
// instance i, which must be chosen and no older than the node's previous local read.
func (n *node) checkLocalRead(v *kvstore.View, i core.Instance) {
	n.W.Report(oracle.CheckResponseChosen(n.Truth.Log, n.Seat, i))
	n.W.Report(oracle.CheckView(n.Seat, v, i))
	n.W.Report(oracle.CheckReplayed(n.Seat, i, n.reads.recoveredCommit))
	n.W.Report(checkMonotonicRead(n.Seat, &n.reads.lastLocal, i))
	n.W.Report(n.restartReads.Served(n.Seat, n.ClockFn(), i))
}

// checkFirstState checks the state with which a process begins to serve local reads or watches, even if no
// client happens to ask for it. It runs after each event loop iteration.
func (n *node) checkFirstState() {
	now := n.ClockFn()
	n.restartReads.Flushed(now, n.Machine.Applied())
	reads := n.Replica.Reads()
	if !n.reads.serving && (!n.Replica.Replaying() || now < reads.Freshness().Until) {
		n.reads.serving = true
		if !n.Status().Ancestry.Obsolete { // an obsolete node serves no reads
			n.W.Report(n.restartReads.Served(n.Seat, now, reads.Applied()))
		}
	}
}

// noteRestart records the start of a process. A node without a log starts as a new node, which has no earlier
// state to return to.
func (n *node) noteRestart() {
	if n.Ledger.Genesis == nil {
		n.restartReads = oracle.RestartReads{}
	}
	n.restartReads.Started(n.ClockFn(), n.Period(), n.DiskTimeout())
}

// checkMonotonicRead checks that successive reads from one process never go back in time. The
// parameter at is the instance of the current read. *last is the instance of the previous read, and
// is updated.
func checkMonotonicRead(seat core.Seat, last *core.Instance, at core.Instance) *oracle.Violation {
	before := *last
	*last = at
	if at < before {
		return oracle.Violated("linearizable", "n%d served a read at instance %d after the same process had served one at instance %d",
			seat, at, before)
	}
	return nil
}

// checkFresh checks that a read from any node observes every instance that was visible on some node
// when the read arrived. at is the instance that the read observes.
func (n *node) checkFresh(r *cluster.Request, at core.Instance) {
	stale := oracle.CheckFreshness(n.Seat, at, min(r.Visible, n.Truth.SharedWith(r.Truth)))
	n.W.ReportUnless(stale, exception.LeaseReads, n.W.Opts.MayReadStale())
}

// checkAcknowledged checks the acknowledgement of an update. Only a forwarded update may have been
// chosen in the ballot of another node.
func (n *node) checkAcknowledged(r *cluster.Request) {
	n.checkResponse(r.Instance)
	n.Truth.Log.NoteAcknowledged(r.Instance)
	if g := n.Truth.Log.Genesis; !n.Truth.MayServeAlone && g.Start > 0 && g.Version >= core.FormingSince {
		n.W.Report(n.Truth.Log.CheckIntendedMajority(n.Seat, r.Instance))
	}
	if !r.AnyNode {
		n.W.Report(oracle.CheckChosenInOwnBallot(n.Truth.Log, n.Seat, n.Ledger.MemberAt(r.Instance), r.Instance))
	}
	if r.ResultUnreadable {
		n.W.Report(checkExecuted(n.Truth.Log, r))
	}
}

// checkExecuted checks that an update is in the instance that its response names. The history cannot show
// this for an update without a result, because it records the outcome as unknown.
func checkExecuted(log *oracle.ChosenLog, r *cluster.Request) *oracle.Violation {
	if r.Instance > log.Prefix || !bytes.Contains(log.Value(r.Instance), r.Encoded) {
		return oracle.Violated("linearizable", "an update was acknowledged at instance %d, which does not contain it", r.Instance)
	}
	return nil
}
