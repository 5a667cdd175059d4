package admin

import (
	"context"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// Backend is the interface through which the admin port accesses the node. Its methods must be safe
// for concurrent use.
type Backend interface {
	// Status returns the status that the replica published most recently.
	Status() replica.Status
	// Vitals returns the latest measurements of the node's event loop, store and background jobs.
	Vitals() Vitals
	// Policy returns the users and roles as of the last log entry that the node applied.
	Policy() *auth.Policy
	// PolicyPending reports whether Policy may be too stale to authorize requests. This is the case
	// while a node that uses TLS is catching up after startup.
	PolicyPending() bool
	// Protection describes the node's TLS and access control settings, including any gaps in them.
	Protection() clusterinfo.Protection
	// Leased reports whether the node is master and currently holds a lease.
	Leased() bool
	// LocalView returns the latest view of the local state machine and the instance that it
	// reflects. The view is nil if none is available, and otherwise the caller must release it.
	// LocalView may block on the event loop.
	LocalView() (*kvstore.View, core.Instance)

	Controller
}

// Controller executes admin requests. Each method that takes a done callback calls it exactly once,
// with nil on success.
type Controller interface {
	// HandOver transfers leadership to the named node, or to the most suitable node if to is empty.
	HandOver(to string, done func(error))
	// Waive exempts a datacentre from the locality rule, so that updates commit without its
	// acknowledgement. If waived is false, it removes the exemption.
	Waive(datacentre string, waived bool, done func(error))
	// ChangeMembers starts or continues a membership change. While the change is in progress, done
	// receives a *replica.Pending error that describes its state.
	ChangeMembers(o core.MemberRequest, done func(error))
	// AllowBootstrap lets an empty node take part in bootstrapping a new cluster.
	AllowBootstrap(done func(error))
	// ServeAlone lets a recovered or restored node elect itself without waiting for the other voters.
	ServeAlone(done func(error))
	// Acknowledge durably clears the node's incidents.
	Acknowledge(done func(error))
	// InitArchive makes the master create or adopt the marker of its backup destination.
	InitArchive(done func(error))
	// BackUp makes the master take a full backup into its destination and verify it.
	BackUp(progress func(core.BackupProgress), done func(core.FullBackup, error))
	// Await calls give to submit a request, and blocks until the request completes, ctx is done or
	// the node stops.
	Await(ctx context.Context, give func(done func(error))) error
}

// Vitals holds measurements of a node that are not part of the replica's status. Callers must not
// modify the data that it refers to.
type Vitals struct {
	SinceLastIteration time.Duration // time since the last event loop iteration
	Store              *kvstore.Stats
	Loads              []kvstore.Load // unfinished bulk loads
	Jobs               []JobPage      // background work in progress
	JobTimes           *[replica.JobKinds]metrics.Stopwatch
	Hanging            []HangPage
	// DiskSize is the size in bytes of the disk that holds the log or the store, whichever has less
	// free space. It is 0 if unknown.
	DiskSize uint64
}
