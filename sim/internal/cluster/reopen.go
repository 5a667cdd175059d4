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
	if n.Disk.Crashed() {
		w.Checks.Reopening(n, request)
		n.die("in the event loop")
		return
	}
	w.TraceExit(trace.Stopped, n.Id(), "reopens its files: %s", request.Reason)
	w.Checks.Reopening(n, request)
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
	n.W.Checks.Closed(n, err)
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

// IsSetAside reports whether path names a file that a node has set aside and never opens again.
func IsSetAside(path string) bool { return strings.Contains(path, ".aside-") }
