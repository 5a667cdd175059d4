package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// How many keys are read for the content digest of a status page that doesn't ask for
// it, and how many bytes. What checkpoints know of it costs nothing (StorePage).
const (
	maxScan      = 100_000
	maxScanBytes = 64 << 20
)

// cheapToScan says whether a store may be read for a status page.
func cheapToScan(keys uint64, s *kvstore.Stats) bool {
	return keys <= maxScan && s.Bytes() <= maxScanBytes
}

// StatusPage is BriefPage plus the state machine's instance, key count and apply chain. It also
// computes the content digest if the store is small or content is set.
func (s *Server) StatusPage(content bool) StatusPage {
	p := s.BriefPage()
	// Concurrent requests share one read of the state, because their rate is not limited.
	shown, _, _ := s.scans.Do(strconv.FormatBool(content), func() (any, error) {
		var state StatusPage
		s.readState(&state, content)
		return state, nil
	})
	state := shown.(StatusPage)
	p.Instance = state.Instance
	p.Chain = state.Chain
	p.KeyCount = state.KeyCount
	p.ContentDigest = state.ContentDigest
	return p
}

// readState fills in what p tells of the state machine.
func (s *Server) readState(p *StatusPage, content bool) {
	v, at := s.backend.LocalView()
	if v == nil {
		return
	}
	defer v.Release()
	p.Instance, p.Chain = uint64(at), v.Chain().String()
	keys, err := v.KeyCount()
	if err != nil {
		return // Store.FailedReads tells of it
	}
	p.KeyCount = uint64(keys)
	if content || cheapToScan(p.KeyCount, s.backend.Vitals().Store) {
		if _, digest, err := v.Scan(); err == nil { // else Store.FailedReads tells of it
			p.ContentDigest = digest.String()
		}
	}
}

// BriefPage leaves the state machine out: to show it costs the node a view, and
// every update after that a copy of what it touches.
func (s *Server) BriefPage() StatusPage {
	st := s.backend.Status()
	vitals := s.backend.Vitals()
	_, longest := vitals.JobTimes[replica.JobSync].Read(time.Now())
	p := StatusPage{APIVersion: APIVersion, Name: st.Name, ClusterID: s.cfg.ClusterID, Role: st.Role.String(), Serving: st.Serving,
		Master: st.Master, Ballot: st.Ballot.String(), Promised: st.Promised.String(),
		Commit: uint64(st.Commit), Applied: uint64(st.Applied), Last: uint64(st.Last), Lag: uint64(lag(&st)),
		InFlight: st.InFlight, Queued: st.Queued, LeaseLeftMS: st.LeaseLeft.Milliseconds(),
		Waiting: cmp.Or(s.whyExcluded(&st), st.Waiting), Voter: st.Voter, ReadOnly: s.cfg.ReadOnly, Witness: s.cfg.Nodes.Find(s.cfg.Name).Witness,
		Incarnation: st.Incarnation.String(), Cluster: st.Cluster.String(),
		Connected: []string{}, Refused: st.Refused, Peers: s.peers.Counters(),
		ClientsPage: ClientsPage{s.ports(), s.clients.WatchStats(), s.etcdPage(vitals.Store)},
		Counters: map[string]uint64{"elections": st.Elections, "batches": st.Batches, "syncs": st.Syncs,
			"updates": st.Updates, "checkpoint_slices": st.Slices},
		UpSeconds: int64(time.Since(s.started).Seconds()), Longest: longest.Seconds(), Jobs: orEmpty(vitals.Jobs),
		Hanging:      orEmpty(vitals.Hanging),
		ReplayedFrom: uint64(st.ReplayFrom), ReplayedThrough: uint64(st.ReplayThrough), Diverged: st.Diverged,
		Log: logPage(&st), Store: storePage(&st, vitals.Store),
		Disk: DiskPage{FreeBytes: st.DiskFree, Low: st.DiskLow, Full: st.DiskFull, LostFile: vitals.LostFile},
		Snapshots: SnapshotPage{Installed: st.Install.Done, Error: st.Install.Error, Serving: st.Exports,
			ChunksSent: st.ChunksSent}}
	if st.Install.Running {
		p.Snapshots.Installing = fmt.Sprintf("instance %d from %s", st.Install.Instance, st.Install.From)
	}
	v := s.votes(&st)
	p.Vote, p.VotesLeft, p.VotesNeeded, p.Votes = st.Vote.String(), v.Left, v.Needed, v.String()
	p.protocol(&st.Protocol)
	p.Membership = s.membership(&st)
	for _, peer := range s.peers.Peers() {
		if peer.Connected() {
			p.Connected = append(p.Connected, peer.Name())
		}
	}
	p.PeerTrouble = s.peerTrouble(&st.Protocol)
	return p
}

// ports describes the connections to each port.
func (s *Server) ports() map[string]guard.PortStats {
	ports := map[string]guard.PortStats{"client": s.clients.Slots().Stats(), "messaging": s.peers.PortStats()}
	if s.slots != nil {
		ports["admin"] = s.slots.Stats()
	}
	return ports
}

func (s *Server) peerTrouble(st *replica.ProtocolStatus) []string {
	trouble := []string{}
	if st.TooFar != "" {
		trouble = append(trouble, st.TooFar)
	}
	for _, peer := range s.peers.Peers() {
		if warning := peer.DuplicateWarning(); warning != "" {
			trouble = append(trouble, warning)
		}
	}
	return trouble
}

// lag is how many instances this node has not applied that it or anybody else knows chosen.
func lag(st *replica.Status) core.Instance { return st.HeardCommit - min(st.Applied, st.HeardCommit) }

// orEmpty is a list that JSON shows as one also if it is empty.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

func (p *StatusPage) protocol(st *replica.ProtocolStatus) {
	p.QuorumRule = st.Rule.String()
	p.Version = st.Version
	p.Since = uint64(st.Since)
	p.Speaks = st.Speaks
	p.Datacentres, p.Waived, p.Differences = orEmpty(st.Datacentres), orEmpty(st.Setting.Waived), orEmpty(st.Differences)
	p.ChainsCompared = st.ChainsCompared
	p.DigestsCompared = st.DigestsCompared
	p.Divergence = st.Divergence
}

func logPage(st *replica.Status) LogPage {
	l := &st.Log
	return LogPage{Files: l.Segments, Compressed: l.Compressed, SizeBytes: l.Bytes, First: uint64(l.First), NeededFrom: uint64(st.LogNeededFrom),
		Reserve: l.Reserve, UpkeepError: st.UpkeepError, Damage: orEmpty(l.Damage), DurableBatches: l.DurableBatches}
}

func storePage(st *replica.Status, s *kvstore.Stats) StorePage {
	return StorePage{Functions: orEmpty(st.Protocol.Functions),
		Checkpoint: uint64(st.Checkpoint), OlderCheckpoint: uint64(st.OlderCheckpoint), Writing: uint64(st.Immutable),
		Keys: s.Keys, ContentDigest: s.Content.String(),
		FileBytes: s.Tree.FileBytes, FreeBytes: s.Tree.FreePages * tree.PageSize, Height: s.Tree.Height,
		CacheBytes: s.Cache.Bytes, CacheHits: s.Cache.Hits, CacheMisses: s.Cache.Misses,
		MemoryEntries: s.MutableEntries + s.ImmutableEntries, MemoryBytes: s.MutableBytes + s.ImmutableBytes,
		Checkpoints: s.Checkpoints, PagesWritten: s.PagesWritten, FailedReads: s.FailedReads, Waits: st.Full, Upkeep: s.Tree.Upkeep}
}

// statusz shows everything, with ?brief all but the state, with ?content also the
// content digest of a large store.
func (s *Server) statusz(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	q := r.URL.Query()
	digests := s.maySeeDigests(r)
	if digests && !q.Has("brief") {
		_ = e.Encode(s.StatusPage(q.Has("content"))) // an error means that nobody reads it
		return
	}
	p := s.BriefPage()
	if !digests {
		p.Store.ContentDigest = ""
	}
	_ = e.Encode(p) // as above
}
