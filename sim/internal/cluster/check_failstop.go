package cluster

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// nextSteps lists the phrases that count as recovery advice in a fatal error message.
var nextSteps = []string{"Next: ", "restore", "wipe", "replace", "move", "point tlog_dir", "run the newer version"}

// MissingDiagnosis checks that the fatal error of a node with a damaged disk names both the
// affected file and the operator's next step. It returns a description of the missing part, or ""
// if the message is complete.
func MissingDiagnosis(err error) string {
	text := err.Error()
	if !strings.Contains(text, LogDir+"/") && !strings.Contains(text, "in "+LogDir) && !strings.Contains(text, StorePath) && !strings.Contains(text, ".tlog") {
		return "the affected file"
	}
	// For these errors the next step depends on the state of the peers, so the host adds it.
	if errors.Is(err, tlog.ErrDamaged) || errors.Is(err, tlog.ErrMissing) || errors.Is(err, tree.ErrDamaged) {
		return ""
	}
	for _, step := range nextSteps {
		if strings.Contains(text, step) {
			return ""
		}
	}
	return "the next step"
}

// CheckFatalError checks that a process had a valid reason to exit with err. Valid reasons are a
// disk failure, a missing user function, and a full disk during startup. A process may also refuse
// to start on a disk that is corrupt or belongs to another node, with an error that includes a
// diagnosis.
func (n *Node) CheckFatalError(err error) *oracle.Violation {
	w := n.W
	refuses := n.Exemption != NotExempt || w.Nemesis.Swapped().Has(n.Seat)
	switch {
	case errors.As(err, new(*core.BugError)):
		return oracle.Violated("no-panic", "the process of n%d exited: %v", n.Seat, errors.Unwrap(err))
	case n.stoppedForMissingFunction(err), n.MayStop, n.Replica == nil && n.FullUntil >= w.Now && errors.Is(err, disk.ErrFull):
		return nil
	case !refuses, n.Replica != nil: // a running process must repair its files
		return oracle.Violated("liveness", "the process of n%d exited unexpectedly: %v", n.Seat, err)
	}
	if lacks := MissingDiagnosis(err); lacks != "" {
		return oracle.Violated("answer-in-time", "n%d exited with an error that does not name %s: %v", n.Seat, lacks, err)
	}
	w.Counts[config.FaultRefused]++
	atOnce := n.storeResultAt == w.Now && n.ResumedAt != w.Now
	return CheckStepsDownFirst(n.Seat, n.IsMaster && atOnce, n.Voters().Len())
}

// CheckStepsDownFirst checks that a master whose store has failed steps down before it exits,
// provided that there is another voter. Otherwise the node could restart, win the election and fail
// again indefinitely.
func CheckStepsDownFirst(seat core.Seat, leads bool, voters int) *oracle.Violation {
	if leads && voters > 1 {
		return oracle.Violated("liveness", "n%d exited as master after its store failed, but should step down first", seat)
	}
	return nil
}

// silentlyStalled looks for a node that has lost data and lags behind the others, but reports no
// reason in its status. It returns a description of that node, or "" if there is none. Nodes that
// are down are skipped, because they reported an error when they exited.
func (l *Liveness) silentlyStalled() string {
	top := core.Instance(0)
	for _, n := range l.present() {
		if n.Up && n.Machine != nil {
			top = max(top, n.Machine.Applied())
		}
	}
	for _, n := range l.W.Nodes {
		if n.Exemption == NotExempt || n.Excluded || !n.Up || n.Replica == nil || n.Machine.Applied() >= top || n.abandoned() {
			continue
		}
		if s := n.Replica.Status(n.Clk.At(l.W.Now)); s.Waiting == "" {
			return fmt.Sprintf("n%d (exempt because of %v) has not applied instance %d and reports no reason: %s", n.Seat, n.Exemption, top, summary(s))
		}
	}
	return ""
}

// expired ends a run in which the cluster has not converged by the deadline. The run fails, unless
// the faults destroyed more data than the cluster can repair. Even then, a node that lags behind a
// working cluster must report why.
func (l *Liveness) expired(missing, stalled string) {
	w := l.W
	switch {
	case !w.Budget.Exceeded && missing != "":
		w.failAndEnd("liveness", "the cluster did not recover within %d lease periods after the last fault: %s", livenessBound, missing)
	case l.acked && stalled != "":
		w.failAndEnd("answer-in-time", "a node that still lags %d lease periods after the last fault should report why: %s", livenessBound, stalled)
	case !w.Budget.Exceeded:
		w.failAndEnd("liveness", "some clients are still waiting for a response %d lease periods after the last fault", livenessBound)
	default:
		w.traceCluster(trace.World, -1, "the cluster cannot recover and reports this correctly")
		w.Done = true
	}
}
