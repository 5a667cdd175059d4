package admin

import (
	"context"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// Backend is the node as the admin port sees it. Any goroutine may call its methods.
type Backend interface {
	// Status returns the newest published status of the Replica.
	Status() replica.Status
	// Vitals returns the newest figures of the host.
	Vitals() Vitals
	// Policy returns the users and roles that the node has applied last.
	Policy() *auth.Policy
	// PolicyPending reports whether those are too old to judge an order by.
	PolicyPending() bool
	// Protection describes the node's TLS, and how far it is open.
	Protection() client.Protection
	// Leased reports whether the node is master and holds a lease at this moment.
	Leased() bool
	// LocalView returns the newest view, which the caller releases, or nil. It may wait for the loop.
	LocalView() (*kvstore.View, core.Instance)

	Controller
}

// Controller carries out the orders of operators. Each order calls done once, with nil on success.
type Controller interface {
	// HandOver transfers mastership to the named node, or to the best one if to is empty.
	HandOver(to string, done func(error))
	// Waive takes a datacentre out of the locality rule, or back in.
	Waive(datacentre string, waived bool, done func(error))
	// ChangeMembers starts a change of members, or reports its progress as a *replica.Pending.
	ChangeMembers(o core.MemberRequest, done func(error))
	// Await gives an order and waits until it ends, ctx ends or the node stops.
	Await(ctx context.Context, give func(done func(error))) error
}

// Vitals is what the host knows of a node beyond the Replica's status. Readers must not change it.
type Vitals struct {
	SinceLastTurn time.Duration // of the loop
	Behind        bool          // the node needs seconds to apply what it knows to be chosen
	Store         *kvstore.Stats
	Jobs          []JobPage // background work in progress
	JobTimes      *[replica.JobKinds]metrics.Stopwatch
	Hanging       []HangPage
	DiskSize      uint64 // bytes of the log's or the store's disk, whichever has less space; 0: unknown
	LostFile      string // a sentence about a file that was removed from under the node; "": none
}
