package realnet

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// Server implements native.Backend and admin.Backend with the methods of this file, of orders.go
// and of backup.go. Any goroutine may call them.

// Submit hands over a connection's calls, all or none of them: ErrBusy when too
// many wait.
func (s *Server) Submit(calls []*native.Call) error { return s.mail.putCalls(calls) }

// Admit says whether an update may ever be executed, on the session's goroutine.
func (s *Server) Admit(update []byte) error { return s.replica.Admit(update) }

// Reads returns the published view and its lease, for readers on any goroutine.
func (s *Server) Reads() *replica.ReadView { return s.replica.Reads() }

// History returns what the newest instances have changed.
func (s *Server) History() *changefeed.History { return s.store.History() }

// Clock is the node's clock, as the core's lease ends mean it.
func (s *Server) Clock() core.Time { return sys.BootClock() }

// Status is the newest published status, at most statusEvery old in a busy node.
func (s *Server) Status() replica.Status { return *s.loop.published.Load() }

// Version is the version that the cluster speaks, by the newest published status.
func (s *Server) Version() byte { return s.loop.published.Load().Protocol.Version }

// Policy returns the users and roles after the last instance that this node has applied.
func (s *Server) Policy() *auth.Policy { return s.store.Policy() }

// PolicyPending reports whether a node with TLS still catches up after its start. Its policy may be from
// before there were users meanwhile.
func (s *Server) PolicyPending() bool { return s.protection.files != nil && s.loop.starting.Load() }

// Protection describes the node's TLS, and how far it is open.
func (s *Server) Protection() client.Protection { return s.protection.describe(s.Policy().Open()) }

// singleton reports whether this node is the only voter; before there is a cluster, by its file.
func (s *Server) singleton() bool {
	if voters := s.loop.published.Load().Members.Voters; len(voters) > 0 {
		return len(voters) == 1 && voters[0].Name == s.cfg.Name
	}
	return !slices.ContainsFunc(s.cfg.Nodes, func(n peer.Node) bool { return !n.Learner && n.Name != s.cfg.Name })
}

// LocalView returns this node's newest view, asking the loop if none is at hand;
// nil when the server stops.
func (s *Server) LocalView() (*kvstore.View, core.Instance) {
	if view, at, ok := s.Reads().Local(); ok {
		return view.(*kvstore.View), at
	}
	got := make(chan replica.Response, 1)
	tag := func(a replica.Response) { got <- a }
	if s.mail.putTask(func(r *replica.Replica, _ core.Time) { r.ReadLocal(tag) }) != nil {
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

// Leased reports whether this node is master and holds a lease at this moment.
func (s *Server) Leased() bool { return s.Reads().Leased(s.Clock) }

// Vitals returns what the loop, the workers and the disks have last published.
func (s *Server) Vitals() admin.Vitals {
	sample := s.loop.sample.Load()
	return admin.Vitals{SinceLastTurn: s.Clock().Sub(core.Time(s.loop.lastTurn.Load())), Behind: s.loop.behind.Load(),
		Store: &sample.Store, Jobs: sample.Jobs, JobTimes: &s.workers.watches, Hanging: s.workers.hanging(time.Now()),
		DiskSize: s.diskSize(), LostFile: s.lostFile()}
}
