package server

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// The exported methods in this file, admin.go, backup.go and head.go implement native.Backend and
// admin.Backend. They are safe for concurrent use.

// Submit queues either all of the calls for the event loop or none of them. It returns
// replica.ErrBusy if the mailbox is full and host.ErrStopped if the server has stopped.
func (s *Server) Submit(calls []*native.Call) error { return host.Submit(s.host, calls) }

// Validate checks an update on the calling goroutine. It returns an error if the update can never
// be executed.
func (s *Server) Validate(update []byte) error { return s.replica.Validate(update) }

// Reads returns the ReadView through which any goroutine can read the published state.
func (s *Server) Reads() *replica.ReadView { return s.replica.Reads() }

// ChangeFeed returns the change feed of recently applied instances.
func (s *Server) ChangeFeed() *changefeed.Feed { return s.store.ChangeFeed() }

// Clock returns the current time on the monotonic clock that is used for leases.
func (s *Server) Clock() core.Time { return s.cfg.Environment.Clock() }

// Status returns the most recently published status. On a busy node it is at most statusInterval
// old.
func (s *Server) Status() replica.Status { return *s.monitor.status.Load() }

// Policy returns the users and roles as of the last instance that this node has applied.
func (s *Server) Policy() *auth.Policy { return s.store.Policy() }

// PolicyPending reports whether TLS is enabled and the node is still catching up after startup.
// During that time, Policy may be stale and may even predate the creation of the first user. It also
// reports true until Config.InitialAdmin has been added, so that a new cluster is never open.
func (s *Server) PolicyPending() bool {
	return s.protection.service != nil && s.monitor.starting.Load() || s.awaitsInitialAdmin()
}

func (s *Server) awaitsInitialAdmin() bool { return s.cfg.InitialAdmin != "" && s.Policy() == nil }

// Protection describes the node's TLS configuration and any ways in which the node is unprotected.
func (s *Server) Protection() clusterinfo.Protection {
	return s.protection.describe(s.Policy(), s.PolicyPending())
}

// singleton reports whether this node is the only voter. Before the cluster is bootstrapped, the
// result is based on the configuration file.
func (s *Server) singleton() bool {
	if voters := s.monitor.status.Load().Members.Voters; len(voters) > 0 {
		return len(voters) == 1 && voters[0].Name == s.cfg.Name
	}
	return !slices.ContainsFunc(s.cfg.Nodes, func(n peer.Node) bool { return !n.Learner && n.Name != s.cfg.Name })
}

// LocalView returns the newest snapshot of this node's state machine and the last instance applied
// in it. If no snapshot is published, it requests one from the event loop. It returns nil if the
// state is not readable or still being replayed, or if the server is overloaded or stopping. The caller must release the
// view.
func (s *Server) LocalView() (*kvstore.View, core.Instance) {
	if view, at, ok := s.Reads().Local(); ok {
		return view.(*kvstore.View), at
	}
	got := make(chan replica.Response, 1)
	tag := func(a replica.Response) { got <- a }
	read := func(r *replica.Replica, _ core.Time) {
		if r.Replaying() { // the status must remain available during a long replay
			tag(replica.Response{Err: replica.ErrNoView})
			return
		}
		r.ReadLocal(tag)
	}
	if s.host.Do(read) != nil {
		return nil, 0
	}
	select {
	case a := <-got:
		if a.Err != nil {
			return nil, 0
		}
		return a.View.(*kvstore.View), a.Instance
	case <-s.Done():
		return nil, 0
	}
}

// Leased reports whether this node is the master and currently holds the lease.
func (s *Server) Leased() bool { return s.Reads().Leased(s.Clock) }

// Vitals returns the latest health measurements of the event loop, the workers and the disks.
func (s *Server) Vitals() admin.Vitals {
	sample := s.monitor.sample.Load()
	return admin.Vitals{SinceLastIteration: s.Clock().Sub(s.host.LastIteration()),
		Store: &sample.Store, Jobs: sample.Jobs, JobTimes: s.host.JobTimes(),
		Hanging: hangingJobs(s.host.JobTimes(), time.Now(), s.monitor.applying.Load()),
		Loads:   s.store.Loads(), DiskSize: s.diskSize()}
}
