package cluster

import (
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// MaxLogMaintenanceJobs is the maximum number of maintenance jobs that may run on a log that
// receives no writes. These jobs compress old segments and prepare the next one in small steps. One
// additional job is allowed per log file, because many segments can become removable at once when
// the peer that needed them goes away.
const MaxLogMaintenanceJobs = 500

// CheckLogMaintenance records a completed job and checks that the node does not run maintenance
// indefinitely on an unchanged log.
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
	case replica.JobApply, replica.JobRead, replica.JobExport, replica.JobScrub, replica.JobArchive, replica.JobBackup: // these jobs create no maintenance work
	}
	if n.LogMaintenanceJobs > MaxLogMaintenanceJobs+n.logFiles {
		return oracle.Violated("bounded-resources", "n%d has run %d log maintenance jobs since the last write", n.Seat, n.LogMaintenanceJobs)
	}
	return nil
}

// checkStoreSize checks that the store file is not too large after compaction has finished.
func (n *Node) checkStoreSize() *oracle.Violation {
	if !n.Up || n.Replica == nil || n.Replica.Status(n.Clk.At(n.W.Now)).Exports > 0 {
		return nil // the store is closed, or a snapshot export pins old pages
	}
	if s := n.Machine.Stats().Tree; !s.NeedsMaintenance {
		return rules.CheckFileSize(n.Seat, int(s.FileBytes/PageSize), int(s.Pages-s.FreePages), n.W.Opts.Vacuum)
	}
	return nil
}
