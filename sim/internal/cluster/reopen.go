package cluster

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// reopen carries out a replica's request to be closed and opened again. The checks treat the result
// as a new process that has started immediately after a clean stop.
func (n *Node) reopen(request *replica.Reopen) {
	w := n.W
	if running := len(n.Jobs) + n.pendingResults; running > 0 {
		w.Fail("bounded-resources", "n%d asked to be reopened while %d jobs are running", n.Seat, running)
	}
	if n.Disk.Crashed() {
		n.die("in the event loop")
		return
	}
	w.TraceExit(trace.Stopped, n.Id(), "reopens its files: %s", request.Reason)
	w.Report(n.checkSetAside(request))
	n.Reopens++
	n.closeFiles()
	n.recentReopens = request.Recent
	w.Push(Event{At: w.Now, Kind: EvStart, Node: n.Id()})
}

// closeFiles closes the replica and ends the process. No crash is injected meanwhile, so that the
// ledger always knows whether the files were set aside. The tests of package replica cover such
// crashes.
func (n *Node) closeFiles() {
	n.closingFiles = true
	err := n.Replica.Close()
	n.closingFiles = false
	if err != nil && !n.MayStop && n.FullUntil <= n.W.Now {
		n.W.Fail("liveness", "n%d failed to close its files: %v", n.Seat, err)
	}
	n.Deaths++
	n.End()
	n.Disk.Crash()
	_ = n.completeSetAside() // after an error, the next start tries again
}

// completeSetAside renames the node's files if its replica has recorded that intent. The checks
// then treat the disk as wiped, although it still holds the old files under other names.
func (n *Node) completeSetAside() error {
	suffix, err := replica.CompleteSetAside(filesOn(n.Disk))
	if suffix == "" && err == nil {
		return nil
	}
	n.W.Line(trace.Process, n.Id(), "sets its files aside as *%s", suffix)
	n.SetAsides++
	fullUntil := n.FullUntil
	n.SetDisk(n.Disk, oracle.NewLedger(n.Seat))
	n.FullUntil = fullUntil
	n.Diverged = false
	return err
}

// isSetAside reports whether path names a file that a node has set aside and never opens again.
func isSetAside(path string) bool { return strings.Contains(path, ".aside-") }
