package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the check exclusive-jobs. The simulator runs each job at one instant, so jobs that would
// race in a server do no harm here.

// checkJobConcurrency checks that a process does not exceed the concurrency limit of any job kind.
// A host may run jobs in parallel, so two jobs of an exclusive kind would race on the same data.
func checkJobConcurrency(seat core.Seat, jobs []*cluster.RunningJob) *oracle.Violation {
	var out [replica.JobKinds]int
	for _, r := range jobs {
		k := r.Job.Kind
		out[k]++
		if out[k] > maxConcurrent(k) {
			return oracle.Violated("exclusive-jobs", "n%d is running %d %s jobs concurrently, but the limit is %d",
				seat, out[k], k, maxConcurrent(k))
		}
	}
	return nil
}

// checkImportExclusive checks that a snapshot import ran in isolation. The import job r must not
// overlap with any job that uses the state machine or writes to the log.
func checkImportExclusive(seat core.Seat, r *cluster.RunningJob) *oracle.Violation {
	for _, k := range []replica.JobKind{replica.JobSync, replica.JobApply, replica.JobCheckpoint, replica.JobExport,
		replica.JobScrub} {
		if r.Overlapped[k] {
			return oracle.Violated("exclusive-jobs", "n%d installed a snapshot concurrently with a job of kind %s", seat, k)
		}
	}
	return nil
}

// checkNoJobsAtReopen checks that a process that asks to be reopened has no job running.
func (n *node) checkNoJobsAtReopen() {
	if running := len(n.Jobs) + n.PendingResults; running > 0 {
		n.W.Fail("exclusive-jobs", "n%d asked to be reopened while %d jobs are running", n.Seat, running)
	}
}

// checkDestinationJob checks that the node accesses the backup destination in a job of the given kind.
func (n *node) checkDestinationJob(want replica.JobKind) {
	if kind := n.LastJob.Job.Kind; kind != want {
		n.W.Fail("exclusive-jobs", "n%d accesses the destination in a job of kind %s", n.Seat, kind)
	}
}

// maxConcurrent returns the number of jobs of kind k that package replica may run at the same time.
func maxConcurrent(k replica.JobKind) int {
	switch k {
	case replica.JobRead:
		return maxJobs
	case replica.JobMaintenance:
		return 3 // a free-space check and a write of the incident file may run alongside other maintenance
	default:
		return 1
	}
}

// checkNoWritesAfterFatal checks that a process does not start a sync or checkpoint job while
// reporting a fatal error. Such a job would write to the log or store that has just failed.
func checkNoWritesAfterFatal(seat core.Seat, jobs []*replica.Job) *oracle.Violation {
	for _, j := range jobs {
		if j.Kind == replica.JobSync || j.Kind == replica.JobCheckpoint {
			return oracle.Violated("exclusive-jobs", "n%d started a %s job while exiting with a fatal error", seat, j.Kind)
		}
	}
	return nil
}
