package server

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const (
	// statusInterval is the maximum age of the published status while the event loop is busy.
	statusInterval = 10 * time.Millisecond
	// sampleInterval is the minimum interval between samples of the store's statistics.
	sampleInterval = 100 * time.Millisecond
)

// monitor holds the measurements that the event loop publishes. Any goroutine may read its atomic
// fields. The other fields belong to the event loop.
type monitor struct {
	status   atomic.Pointer[replica.Status] // never nil once the Server has started
	sample   atomic.Pointer[storeSample]    // never nil once the Server has started
	applying atomic.Bool                    // true if the store has recently done much work, so that it is not hanging
	starting atomic.Bool                    // true until the node has caught up after startup

	log           *slog.Logger // receives the changes of the status
	statusAt      core.Time    // time of status
	master        core.Seat    // the master at statusAt
	sampleAt      core.Time    // time at which the next sample is due
	startupTarget startupTarget
	meter         jobMeter
	loggedContact bool // see logFirstContact
}

// storeSample is a published snapshot of the store's statistics and the progress of background
// work.
type storeSample struct {
	Store kvstore.Stats
	Jobs  []admin.JobPage
}

// publishIfDue publishes the status if statusInterval has elapsed or the master has changed.
// Otherwise it returns the time at which the status is due.
func (s *Server) publishIfDue(now core.Time) (due core.Time) {
	due = s.monitor.statusAt.Add(statusInterval)
	if now < due && s.replica.Master() == s.monitor.master {
		return due
	}
	s.publish(now)
	return core.Never
}

func (s *Server) publish(now core.Time) {
	st := s.replica.Status(now)
	if s.network.noteCluster(&st) {
		s.peers.SetDirectory(s.network.directory)
	}
	s.protection.notePolicy(s.Policy())
	m := &s.monitor
	m.starting.Store(!m.startupTarget.reached(&st))
	admin.LogChanges(m.log, m.status.Swap(&st), &st)
	m.statusAt = now
	m.master = s.replica.Master()
	if s.cfg.EtcdFlags && !m.loggedContact && st.Master != "" && !st.WasRemoved {
		s.logFirstContact()
	}
}

// logFirstContact logs etcd's message for a connection to a peer, if there is such a connection.
//
// The entry point of Bitnami's image waits for this message, and concludes from it that the node is still a member.
// Peers also accept the connections of a removed node, so the caller must wait until this node knows a master.
func (s *Server) logFirstContact() {
	peers := s.peers.Peers()
	if i := slices.IndexFunc(peers, (*peer.Peer).Connected); i >= 0 {
		s.monitor.loggedContact = true
		s.cfg.Log.Info("established TCP streaming connection with remote peer", "peer", peers[i].Name())
	}
}

// sampleStore publishes the store's statistics. To avoid racing with a job that modifies them, it
// must be called before Flush starts new jobs, and it does nothing while an apply job is running.
func (s *Server) sampleStore(now core.Time) {
	m := &s.monitor
	if now < m.sampleAt || s.host.Running(replica.JobApply) {
		return
	}
	m.sampleAt = now.Add(sampleInterval)
	sample := &storeSample{Store: s.store.Stats(), Jobs: m.sample.Load().Jobs}
	sample.Store.ContentDigests = slices.Clone(sample.Store.ContentDigests) // the store keeps modifying its slice
	if !s.host.Running(replica.JobCheckpoint) {
		jobs := jobsOf(m.status.Load())
		if what, done, total := s.store.Progress(); what != "" {
			jobs = append(jobs, jobProgress{what, done, total})
		}
		sample.Jobs = m.meter.read(time.Now(), jobs)
	}
	m.sample.Store(sample)
}
