package cluster

import (
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// MaxLogMaintenanceJobs is how many pieces of work on the log there may be while nothing is written:
// old segments are compressed, and the next one is prepared, in small pieces. To remove a
// segment is one more: very many may go at once, when the peer that needed them is gone.
const MaxLogMaintenanceJobs = 500

// Tends judges how long a node looks after a log that doesn't change.
func (n *Node) CheckLogMaintenance(kind replica.JobKind) *oracle.Violation {
	switch kind {
	case replica.JobMaintenance:
		n.LogMaintenanceJobs++
		if n.LogMaintenanceJobs == 1 {
			files, _ := n.Disk.List(LogDir)
			n.logFiles = len(files)
		}
	case replica.JobSync, replica.JobCheckpoint, replica.JobImport:
		n.LogMaintenanceJobs = 0
	case replica.JobApply, replica.JobRead, replica.JobExport: // these write nothing that it looks after
	}
	if n.LogMaintenanceJobs > MaxLogMaintenanceJobs+n.logFiles {
		return oracle.Violated("bounded-resources", "n%d has worked on its log %d times since something was written", n.Seat, n.LogMaintenanceJobs)
	}
	return nil
}

// shrinks judges the length of a store's file that is left alone.
func (n *Node) checkStoreSize() *oracle.Violation {
	if !n.Up || n.Replica == nil || n.Replica.Status(n.Clk.At(n.W.Now)).Exports > 0 {
		return nil // a peer reads an older state, whose pages must stay
	}
	if s := n.Machine.Stats().Tree; !s.NeedsMaintenance {
		return rules.CheckFileSize(n.Seat, int(s.FileBytes/PageSize), int(s.Pages-s.FreePages), n.W.Opts.Vacuum)
	}
	return nil
}
