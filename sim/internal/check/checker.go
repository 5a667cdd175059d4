package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Checker runs all checks on one World. It implements cluster.Observer, and is not safe for
// concurrent use.
type Checker struct {
	w        *cluster.World
	nodes    []*node // indexed by seat
	liveness *liveness
	archive  *archiveChecker
	logTime  logTimeState
	overload overloadState
	requests requestState
}

// node is a simulated node together with the state of the checks on it. Each type of state is defined
// in the file of its check.
type node struct {
	*cluster.Node
	checker *Checker

	// These fields start from zero in each process.
	logMustRestart bool // a snapshot was installed since the last log sync
	jobFinished    bool // the current iteration has received the result of a job
	maintenance    maintenanceState
	reads          readState
	branch         branchState
	service        serviceState
	start          startState
	size           sizeState

	// These fields outlive a process.
	higherPromiseAt int64 // last simulated time at which the promise exceeded the master's ballot
	images          imageState
	retention       retentionState
	responses       responseState
	bounds          boundsState
	archiving       archiverState
	restartReads    oracle.RestartReads
	misledProcess   uint32                   // latest process that took its first time from a very old estimate, or 0
	confirmed       map[core.Ticket]bool     // discard requests for which the node has sent an IntactReply
	hidesPast       bool                     // the latest Report that arrived from a removed disk had no HeldID
	readmitted      []core.Incarnation       // removed disks that have received data under admitsAnyDisk
	repairCheckedAt [replica.JobKinds]uint32 // the node's job counters when noteRepair last checked its disk
	storeResultAt   int64                    // when an apply or checkpoint job last finished while the node was master
}

// Install creates the checks for a World that has not run yet, and sets w.Checks and w.Live.
func Install(w *cluster.World) *Checker {
	c := &Checker{w: w, archive: newArchiveChecker(w), overload: overloadState{refusedAt: map[string]int64{}}}
	c.liveness = &liveness{W: w, checker: c}
	for _, n := range w.Nodes {
		c.nodes = append(c.nodes, &node{Node: n, checker: c, images: imageState{nextRecoveryCheck: recoveryEvery}})
	}
	w.Checks = c
	w.Live = c.liveness
	w.Ignores = ignoredBy(w)
	return c
}

func (c *Checker) node(n *cluster.Node) *node { return c.nodes[n.Seat] }

// Campaigns returns the number of election campaigns so far, except for those of nodes that have lost
// data.
func (c *Checker) Campaigns() uint64 { return c.liveness.Campaigns }

// Recovery runs the check exact-recovery on the node's disk now, regardless of sampling. It returns
// nil if a restart after a power loss would recover exactly the durable state.
func (c *Checker) Recovery(n *cluster.Node) *oracle.Violation { return checkRecovery(c.node(n)) }
