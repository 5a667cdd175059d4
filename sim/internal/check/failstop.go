package check

import (
	"errors"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks the reasons for which a process starts, stops or reopens its files.

// nextSteps lists the phrases that count as recovery advice in a fatal error message.
var nextSteps = []string{"Next: ", "restore", "wipe", "replace", "move", "point tlog_dir", "run the newer version"}

// missingDiagnosis checks that the fatal error of a node with a damaged disk names both the
// affected file and the operator's next step. It returns a description of the missing part, or ""
// if the message is complete.
func missingDiagnosis(err error) string {
	text := err.Error()
	if !strings.Contains(text, cluster.LogDir+"/") && !strings.Contains(text, "in "+cluster.LogDir) &&
		!strings.Contains(text, cluster.StorePath) && !strings.Contains(text, ".tlog") {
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

// checkFatalError checks that a process had a valid reason to exit with err. Valid reasons are a
// disk failure, a missing user function, and a full disk during startup. A process may also refuse
// to start on a disk that is corrupt or belongs to another node, with an error that includes a
// diagnosis.
func (n *node) checkFatalError(err error, lackedFunction bool) *oracle.Violation {
	w := n.W
	starting := n.Replica == nil // a running process must repair its files instead of refusing them
	diskError := n.MayStop || starting && n.FullUntil >= w.Now && errors.Is(err, disk.ErrFull)
	switch {
	case errors.As(err, new(*core.BugError)):
		return oracle.Violated("no-panic", "the process of n%d exited: %v", n.Seat, errors.Unwrap(err))
	case lackedFunction, w.Exceptions.Waive(exception.DiskError, diskError):
		return nil
	case !starting, !w.Nemesis.Swapped().Has(n.Seat) && !w.Exceptions.Waive(exception.RefusedStart, n.LacksData()):
		return oracle.Violated("liveness", "the process of n%d exited unexpectedly: %v", n.Seat, err)
	}
	if lacks := missingDiagnosis(err); lacks != "" {
		return oracle.Violated("response-in-time", "n%d exited with an error that does not name %s: %v", n.Seat, lacks, err)
	}
	w.Counts[config.FaultRefused]++
	atOnce := n.storeResultAt == w.Now && n.ResumedAt != w.Now
	return checkStepsDownFirst(n.Seat, n.IsMaster && atOnce, n.Voters().Len())
}

// checkStepsDownFirst checks that a master whose store has failed steps down before it exits,
// provided that there is another voter. Otherwise the node could restart, win the election and fail
// again indefinitely.
func checkStepsDownFirst(seat core.Seat, leads bool, voters int) *oracle.Violation {
	if leads && voters > 1 {
		return oracle.Violated("liveness", "n%d exited as master after its store failed, but should step down first", seat)
	}
	return nil
}

// checkOwnDisk checks that a process that has started does not have the disk of another node.
func (n *node) checkOwnDisk() {
	w := n.W
	if w.Nemesis.Swapped().Has(n.Seat) {
		w.Fail("response-in-time", "n%d started on another node's disk, but should have refused it", n.Seat)
	}
}

// checkClosed checks the result of closing the node's files. Only a disk fault excuses an error.
func (n *node) checkClosed(err error) {
	if err != nil && !n.W.Exceptions.Waive(exception.DiskError, n.MayStop || n.FullUntil > n.W.Now) {
		n.W.Fail("liveness", "n%d failed to close its files: %v", n.Seat, err)
	}
}
