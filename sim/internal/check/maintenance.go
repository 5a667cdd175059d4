package check

import (
	"cmp"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of the bounded-resources check that covers the maintenance of the log
// and of the store file.

// maintenanceState counts the maintenance work of one process.
type maintenanceState struct {
	store    storeMaintenance
	logJobs  int   // maintenance jobs since the last write
	logFiles int   // number of log files when maintenance began
	logSince int64 // simulated time at which it began
}

// maxLogMaintenanceJobs is the maximum number of maintenance jobs that may run on a log that
// receives no writes. These jobs compress old segments and prepare the next one in small steps. Two
// additional jobs are allowed per log file, because many segments can be compressed and then removed at once when
// the peer that needed them goes away.
const maxLogMaintenanceJobs = 500

// checkLogMaintenance records a completed job and checks that the node does not run maintenance
// indefinitely on an unchanged log.
func (n *node) checkLogMaintenance(kind replica.JobKind) *oracle.Violation {
	switch kind {
	case replica.JobMaintenance:
		n.maintenance.logJobs++
		if n.maintenance.logJobs == 1 {
			files, _ := n.Disk.List(cluster.LogDir)
			n.maintenance.logFiles = len(files)
			n.maintenance.logSince = n.W.Now
		}
	case replica.JobSync, replica.JobCheckpoint, replica.JobImport:
		n.maintenance.logJobs = 0
	case replica.JobApply, replica.JobRead, replica.JobExport, replica.JobScrub, replica.JobArchive, replica.JobBackup: // these jobs create no maintenance work
	}
	allowed := maxLogMaintenanceJobs + 2*n.maintenance.logFiles
	if n.maintenance.logJobs > allowed+n.periodicJobs() {
		return oracle.Violated("bounded-resources", "n%d has run %d log maintenance jobs since the last write",
			n.Seat, n.maintenance.logJobs)
	}
	return nil
}

// periodicJobs returns the number of times that the node may have checked its free space since maintenance began. It
// does so once per second, and its clock may run fast.
func (n *node) periodicJobs() int {
	return int(2 * time.Duration(n.W.Now-n.maintenance.logSince) / time.Second)
}

// checkStoreSize checks that the store file is not too large after compaction has finished.
func (n *node) checkStoreSize() *oracle.Violation {
	if !n.Up || n.Replica == nil || n.Replica.Status(n.Clk.At(n.W.Now)).Exports > 0 {
		return nil // the store is closed, or a snapshot export pins old pages
	}
	if s := n.Machine.Stats().Tree; !s.NeedsMaintenance {
		return checkFileSize(n.Seat, int(s.FileBytes/cluster.PageSize), int(s.Pages-s.FreePages), n.W.Opts.Vacuum)
	}
	return nil
}

// storeMaintenance implements the part of the bounded-resources check that covers the store file.
// When no updates arrive, a node may compact and truncate the file for a while, but must then stop
// working on it.
type storeMaintenance struct {
	Checkpoint core.Instance // instance of the newest checkpoint
	Slices     int           // number of maintenance steps since the newest checkpoint
	Pages      int           // peak file size in pages since the newest checkpoint
}

// checkStoreMaintenance is called after each step of checkpoint or vacuum work on the node's store. It
// checks that the node does not take too many steps without completing a checkpoint.
func (n *node) checkStoreMaintenance() *oracle.Violation {
	newest, _ := n.Machine.Checkpoints()
	return n.maintenance.store.CheckSlice(n.Seat, newest, int(n.Machine.Stats().Tree.FileBytes/cluster.PageSize))
}

// maxSlices returns the maximum number of maintenance slices (bounded units of work) allowed for a
// store file with the given number of pages. Each slice writes at least one page, and some pages
// are moved more than once.
func maxSlices(pages int) int { return 100 + 10*pages }

// CheckSlice records one step of store maintenance. It returns a violation if the number of steps
// since the newest checkpoint exceeds maxSlices.
func (u *storeMaintenance) CheckSlice(seat core.Seat, newest core.Instance, pages int) *oracle.Violation {
	if newest != u.Checkpoint {
		*u = storeMaintenance{Checkpoint: newest}
	}
	u.Slices++
	u.Pages = max(u.Pages, pages)
	if u.Slices > maxSlices(u.Pages) {
		return oracle.Violated("bounded-resources", "n%d has run maintenance on a store file of %d pages %d times since the checkpoint at instance %d, with no new updates",
			seat, u.Pages, u.Slices, newest)
	}
	return nil
}

// checkFileSize checks that an idle store file has been vacuumed. A vacuum is due once the free
// pages exceed both the vacuum threshold and a quarter of the file. The limit allows 24 extra pages
// for the store's own page lists and the most recently moved pages.
func checkFileSize(seat core.Seat, pages, used, vacuum int) *oracle.Violation {
	if limit := 24 + max(used+cmp.Or(vacuum, tree.DefaultVacuumPages), used*4/3); pages > limit {
		return oracle.Violated("bounded-resources", "the store file of n%d remains at %d pages with %d in use, but the limit is %d",
			seat, pages, used, limit)
	}
	return nil
}
