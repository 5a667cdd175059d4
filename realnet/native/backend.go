package native

import (
	"errors"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
)

// Backend is the node as the service sees it. Any goroutine may call its methods. After each Flush of
// its Replica the node must call Service.Published.
type Backend interface {
	// Submit queues all of the calls for the node's loop, or none: replica.ErrBusy, ErrStopped.
	// The loop calls HandTo on each, and returns the answers through DeliverResponses.
	Submit(calls []*Call) error
	// Admit returns why an update may never be executed, or nil.
	Admit(update []byte) error
	// Reads returns the published view and its lease, for reads that bypass the loop.
	Reads() *replica.ReadView
	// History returns what kvstore.Store.History does.
	History() *changefeed.History
	// Clock reads the clock by which leases end.
	Clock() core.Time
	// Status returns the newest published status, which may be some milliseconds old.
	Status() replica.Status
	// Version returns the cluster's version from that status.
	Version() byte
	// Policy returns the users and roles that the node has applied last.
	Policy() *auth.Policy
	// PolicyPending reports whether those are too old to judge an order or a local read by.
	PolicyPending() bool

	Maintainer
}

// Maintainer carries out Arakoon's maintenance commands. The callbacks run on the loop's
// goroutine, so they must not block.
type Maintainer interface {
	// DropMaster makes a master hand over or step down.
	DropMaster(done func(error))
	// Checkpoint writes the applied state to the store's pages.
	Checkpoint(done func(error))
	// Collapse shortens the log to keep files. The first call of step announces the number of steps.
	Collapse(keep int, step func(replica.Progress), done func(error))
	// WriteHead writes head.db, and calls progress on the caller's goroutine. It gives up when cancel is closed.
	WriteHead(cancel <-chan struct{}, progress func(part float64)) error
	// Shrink gives the free space in the store's file back.
	Shrink(done func(error))
	// BeginMaintenance keeps a preferred node from taking mastership back until end is called.
	BeginMaintenance() (end func())
	// Backup returns a copy of the store. It gives up when cancel is closed.
	Backup(cancel <-chan struct{}) (size int64, from io.ReadCloser, err error)
}

// ErrStopped is the answer to calls and orders that arrive after the node has stopped.
var ErrStopped = errors.New("the server has stopped")

// AwaitsReelection reports whether a master is being re-elected after a change of voters. Its clients
// wait meanwhile, and are not sent elsewhere.
func AwaitsReelection(st *replica.Status) bool {
	return st.AcceptsRequests && !st.Serving && st.Members.Epoch != 0 && st.Commit <= st.Members.Epoch
}
