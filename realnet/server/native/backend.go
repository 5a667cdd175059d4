package native

import (
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
)

// Backend is the interface through which a Server accesses its node. Its methods must be safe for
// concurrent use.
type Backend interface {
	// Submit queues calls for the node loop. It queues either all of them or none, and in the
	// latter case returns replica.ErrBusy or host.ErrStopped. The node loop must call HandTo on each
	// call and pass the responses to DeliverResponses.
	Submit(calls []*Call) error
	// Validate checks an encoded update. It returns an error if the update can never be executed.
	Validate(update []byte) error
	// Reads returns the published view of the state machine and its lease, which allow reads to
	// bypass the node loop.
	Reads() *replica.ReadView
	// ChangeFeed returns the change feed of the state machine. See kvstore.Store.ChangeFeed.
	ChangeFeed() *changefeed.Feed
	// Clock returns the current time on the clock that is used for lease expiry.
	Clock() core.Time
	// Status returns the most recently published status of the replica, which may be a few
	// milliseconds old.
	Status() replica.Status
	// Policy returns the users and roles in the most recently applied state.
	Policy() *auth.Policy
	// PolicyPending reports whether the result of Policy may be too stale to authorize an admin
	// command or a local read, as is the case just after a restart.
	PolicyPending() bool

	Maintainer
}

// Maintainer executes Arakoon's maintenance commands. The done and step callbacks must not block.
// They run on the node loop, except that done runs on the caller's goroutine if the command cannot
// be queued.
type Maintainer interface {
	// DropMaster makes the node transfer leadership or step down if it is the master.
	DropMaster(done func(error))
	// Checkpoint writes the applied state to the store file.
	Checkpoint(done func(error))
	// Collapse removes all but the newest keep log files, except for files that are still needed.
	// It reports progress by calling step, and the first call provides the total number of steps.
	Collapse(keep int, step func(replica.Progress), done func(error))
	// WriteHead writes a copy of the store to head.db. It calls progress on the caller's goroutine
	// with the fraction completed, and aborts if cancel is closed.
	WriteHead(cancel <-chan struct{}, progress func(part float64)) error
	// Shrink returns the unused space in the store file to the file system.
	Shrink(done func(error))
	// BeginMaintenance prevents the node from automatically taking over leadership, even if it is
	// configured as a preferred master. The restriction lasts until end is called.
	BeginMaintenance() (end func())
	// Backup returns a reader for a backup, which the caller must close, and the size of the backup.
	// The size is 0 unless the format is StoreFile. Backup aborts if cancel is closed.
	Backup(req BackupRequest, cancel <-chan struct{}) (size int64, from io.ReadCloser, err error)
}

// AwaitsReelection reports whether the node is a master that is being re-elected after a change of
// voters. During that time, client requests wait on this node instead of being redirected.
func AwaitsReelection(st *replica.Status) bool {
	return st.AcceptsRequests && !st.Serving && st.Members.Epoch != 0 && st.Commit <= st.Members.Epoch
}
