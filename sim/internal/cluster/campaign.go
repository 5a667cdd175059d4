package cluster

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// nextSteps are the words by which a refusal tells people what to do.
var nextSteps = []string{"restore", "wipe", "replace", "move", "point tlog_dir"}

// Silent says what a node's last words lack that stopped by itself because of its
// disk: which file, and what to do next. "" if nothing.
func MissingDiagnosis(err error) string {
	text := err.Error()
	if !strings.Contains(text, LogDir+"/") && !strings.Contains(text, "in "+LogDir) && !strings.Contains(text, StorePath) && !strings.Contains(text, ".tlog") {
		return "which file it is about"
	}
	for _, step := range nextSteps {
		if strings.Contains(text, step) {
			return ""
		}
	}
	return "what to do next"
}

// CheckFatalError judges that a process has stopped by itself, which only a disk that failed it
// may bring about; one without room, only if it could not even start. A process that refuses to go
// on with a damaged disk says why.
func (n *Node) CheckFatalError(err error) *oracle.Violation {
	w := n.W
	refuses := n.Exemption != NotExempt || w.Nemesis.Swapped().Has(n.Seat)
	switch {
	case n.stoppedForMissingFunction(err), n.MayStop, n.Replica == nil && n.FullUntil > w.Now && errors.Is(err, disk.ErrFull):
		return nil
	case !refuses:
		return oracle.Violated("liveness", "the process of n%d ended by itself, and should go on: %v", n.Seat, err)
	}
	if lacks := MissingDiagnosis(err); lacks != "" {
		return oracle.Violated("answer-in-time", "n%d refused to go on, and should say %s. It says: %v", n.Seat, lacks, err)
	}
	w.Counts[config.FaultRefused]++
	atOnce := n.storeResultAt == w.Now && n.ResumedAt != w.Now
	return CheckStepsDownFirst(n.Seat, n.IsMaster && atOnce, n.Voters().Len())
}

// CheckStepsDownFirst judges a process that ends as soon as its store has failed: not as a master,
// while another node may lead. Started again it would lead, and end, for ever.
func CheckStepsDownFirst(seat core.Seat, leads bool, voters int) *oracle.Violation {
	if leads && voters > 1 {
		return oracle.Violated("liveness", "the store of n%d has failed while it is master: it ends, and should let another node lead first", seat)
	}
	return nil
}

// stalled says which excused node neither went on with the rest nor said why not; ""
// if none did. One that is down has said it when it stopped.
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
			return fmt.Sprintf("n%d, excused since there is no %v, is behind %d and silent about it: %s", n.Seat, n.Exemption, top, summary(s))
		}
	}
	return ""
}

// expired judges a cluster that has not come to one state in time. Beyond the budget
// it need not; but a node that is left behind by the others says why.
func (l *Liveness) expired(missing, stalled string) {
	w := l.W
	switch {
	case !w.Budget.Exceeded && missing != "":
		w.failAndEnd("liveness", "the cluster should have recovered within %d lease periods after the last fault, and has not: %s", livenessBound, missing)
	case l.acked && stalled != "":
		w.failAndEnd("answer-in-time", "a node that is still behind %d lease periods after the last fault should say why: %s", livenessBound, stalled)
	case !w.Budget.Exceeded:
		w.failAndEnd("liveness", "every client should have its answer within %d lease periods after the last fault, and some still wait", livenessBound)
	default:
		w.traceCluster(trace.World, -1, "the cluster can't go on, and says so")
		w.Done = true
	}
}
