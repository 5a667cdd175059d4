package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Computing the content digest requires a scan of the store. A status request includes the digest
// by default only if the store is within these limits on keys and bytes. The digest of the last
// checkpoint needs no scan and is available in StorePage.
const (
	maxScan      = 100_000
	maxScanBytes = 64 << 20
)

// cheapToScan reports whether the store is small enough to be scanned for every status request.
func cheapToScan(keys uint64, s *kvstore.Stats) bool {
	return keys <= maxScan && s.Bytes() <= maxScanBytes
}

// StatusPage returns the node's full status. In addition to the fields of BriefPage, it contains
// the last applied instance, the key count and the digest of the applied log entries. If the store
// is small or content is true, it also scans the store to compute a digest of the contents.
func (s *Server) StatusPage(content bool) StatusPage {
	p := s.BriefPage()
	depth := scanIfCheap
	if content {
		depth = scanAlways
	}
	state := (<-s.sharedState(depth)).Val.(*StatusPage)
	p.Instance = state.Instance
	p.Chain = state.Chain
	p.KeyCount = state.KeyCount
	p.ContentDigest = state.ContentDigest
	p.Data = state.Data
	if p.Etcd != nil && p.Data != nil { // the brief status has an older sample
		p.Etcd.Revision = p.Data.Revision
		p.Etcd.Keys = p.Data.EtcdKeys
	}
	return p
}

// scanDepth determines whether readState computes digests.
type scanDepth string

const (
	scanNever   scanDepth = "never"
	scanIfCheap scanDepth = "if cheap"
	scanAlways  scanDepth = "always"
)

// sharedState delivers the result of readState. Status requests are not rate-limited, so concurrent
// requests share a single scan.
func (s *Server) sharedState(depth scanDepth) <-chan singleflight.Result {
	return s.scans.DoChan(string(depth), func() (any, error) { return s.readState(depth), nil })
}

// readState returns a page with only the fields that describe the state machine. A failed read leaves
// its fields empty, and is counted in Store.FailedReads.
func (s *Server) readState(depth scanDepth) *StatusPage {
	v, at := s.backend.LocalView()
	if v == nil {
		return &StatusPage{}
	}
	defer v.Release()
	p := &StatusPage{Instance: uint64(at), Chain: v.Chain().String()}
	keys, err := v.KeyCount()
	var etcd mvcc.Counters
	if r := v.MVCC(); r != nil && err == nil {
		etcd, err = mvcc.ReadCounters(r)
	}
	if err != nil {
		return p
	}
	store := s.backend.Vitals().Store
	p.KeyCount = uint64(keys)
	p.Data = &DataPage{Keys: p.KeyCount + uint64(etcd.Keys), EtcdKeys: etcd.Keys, Revision: etcd.Revision,
		Bytes: store.Bytes()}
	if depth == scanAlways || depth == scanIfCheap && cheapToScan(p.Data.Keys, store) {
		_, nativeDigest, nativeErr := v.Scan()
		etcdDigest, etcdErr := v.ScanMVCC()
		if nativeErr == nil && etcdErr == nil {
			p.ContentDigest = nativeDigest.String()
			p.Data.Digest = nativeDigest.Add(etcdDigest).String()
		}
	}
	return p
}

// BriefPage returns the node's status without the fields that describe the state machine. It is
// cheaper than StatusPage because it takes no snapshot of the state machine. A snapshot forces
// later updates to copy the data that they modify.
func (s *Server) BriefPage() StatusPage {
	st := s.backend.Status()
	vitals := s.backend.Vitals()
	_, longest := vitals.JobTimes[replica.JobSync].Read(time.Now())
	p := StatusPage{APIVersion: APIVersion, Name: st.Name, ClusterID: s.cfg.ClusterID, Role: st.Role.String(), Serving: st.Serving,
		Master: st.Master, Ballot: st.Ballot.String(), Promised: st.Promised.String(),
		Commit: uint64(st.Commit), Applied: uint64(st.Applied), Last: uint64(st.Last), Lag: uint64(lag(&st)),
		LagMS: st.Lag.Milliseconds(), InFlight: st.InFlight, Queued: st.Queued, LeaseLeftMS: st.LeaseLeft.Milliseconds(),
		LeasePeriodMS: s.cfg.LeasePeriod.Milliseconds(), DiskTimeoutMS: s.cfg.DiskTimeout.Milliseconds(),
		ConfirmsReads: !st.LeaseReads,
		Waiting:       s.waiting(&st).For(s.cfg.EtcdFlags), Undecided: undecidedInstance(&st),
		Voter: st.Voter, ReadOnly: s.cfg.ReadOnly, Witness: s.cfg.Nodes.Find(s.cfg.Name).Witness,
		Incarnation: st.Incarnation.String(), Cluster: st.Cluster.String(),
		Connected: []string{}, Refused: st.Refused, Peers: s.peers.Counters(),
		ClientsPage: ClientsPage{s.ports(), s.cfg.Gate.Stats(), s.clients.WatchStats(), s.etcdPage(vitals.Store)},
		Counters: map[string]uint64{"elections": st.Elections, "batches": st.Batches, "syncs": st.Syncs,
			"updates": st.Updates, "checkpoint_slices": st.Slices},
		UpSeconds: int64(time.Since(s.started).Seconds()), LongestSync: longest.Seconds(), Jobs: orEmpty(vitals.Jobs),
		Hanging:      orEmpty(vitals.Hanging),
		ReplayedFrom: uint64(st.ReplayFrom), ReplayedThrough: uint64(st.ReplayThrough), Diverged: st.Diverged,
		Log: logPage(&st), Store: storePage(&st, vitals.Store),
		Disk:  DiskPage{FreeBytes: st.DiskFree, Low: st.DiskLow, Full: st.DiskFull},
		Scrub: scrubPage(&st), Repair: advice.Repair(&st).For(s.cfg.EtcdFlags),
		Snapshots: SnapshotPage{Installed: st.Install.Done, Error: st.Install.Error, Serving: st.Exports,
			ChunksSent: st.ChunksSent}}
	if st.Repair.Lost() {
		p.Disk.LostFile = p.Repair
	}
	if st.Install.Failing() {
		p.Snapshots.Problem = fmt.Sprintf("the last %d attempts to fetch a snapshot have failed (%s). Next: %s", st.Install.Failures, st.Install.Error, snapshotAdvice)
	}
	if st.Install.Running {
		p.Snapshots.Installing = fmt.Sprintf("instance %d from %s", st.Install.Instance, st.Install.From)
	}
	v := s.votes(&st)
	p.Vote = st.Vote.String()
	p.VotesLeft = v.Left
	p.VotesNeeded = v.Needed
	p.Votes = v.String()
	p.protocol(&st.Protocol)
	p.Membership = s.membership(&st)
	p.Ancestors = orEmpty(p.Membership.Ancestors)
	p.Fenced = p.Membership.Fenced
	p.ReplacedBy = p.Membership.ReplacedBy
	for _, peer := range s.peers.Peers() {
		if peer.Connected() {
			p.Connected = append(p.Connected, peer.Name())
		}
	}
	p.Loads = describeLoads(vitals.Loads, time.Now())
	p.Backup = s.backupStatus(&st.Archive)
	p.Incidents = incidentPages(&st)
	p.ConflictingPeers = orEmpty(st.ConflictingPeers)
	p.PeerTrouble = s.peerTrouble(&st.Protocol)
	return p
}

// ports returns the connection statistics of each port, keyed by port name.
func (s *Server) ports() map[string]guard.PortStats {
	ports := map[string]guard.PortStats{"client": s.cfg.ClientSlots.Stats(), "messaging": s.peers.PortStats()}
	if slots := s.slots.Load(); slots != nil {
		ports["admin"] = slots.Stats()
	}
	return ports
}

func (s *Server) peerTrouble(st *replica.ProtocolStatus) []string {
	trouble := []string{}
	if st.RejectedBallot != "" {
		trouble = append(trouble, st.RejectedBallot)
	}
	for _, peer := range s.peers.Peers() {
		if warning := peer.DuplicateWarning(); warning != "" {
			trouble = append(trouble, warning)
		}
	}
	return trouble
}

// lag returns the number of instances that are known to be chosen, locally or from a peer's report,
// but that this node has not applied yet.
func lag(st *replica.Status) core.Instance {
	return st.HighestKnownCommit - min(st.Applied, st.HighestKnownCommit)
}

// orEmpty replaces a nil slice with an empty one, so that it is encoded in JSON as [] instead of
// null.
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
	p.MaxVersion = st.MaxVersion
	p.Datacentres = orEmpty(st.Datacentres)
	p.Waived = orEmpty(st.Setting.Waived)
	p.Differences = orEmpty(st.Differences)
	p.ChainsCompared = st.ChainsCompared
	p.DigestsCompared = st.DigestsCompared
	p.Divergence = st.Divergence
}

func scrubPage(st *replica.Status) ScrubPage {
	s, r := &st.Scrub, &st.Repair
	return ScrubPage{PeriodSeconds: s.Period.Seconds(), DoneBytes: s.Done, TotalBytes: s.Total, Passes: s.Passes,
		Findings: r.Log.Findings + r.Store.Findings, Repairs: r.Log.Repairs + r.Store.Repairs}
}

func logPage(st *replica.Status) LogPage {
	l := &st.Log
	return LogPage{Files: l.Segments, Compressed: l.Compressed, SizeBytes: l.Bytes, First: uint64(l.First), NeededFrom: uint64(st.LogNeededFrom),
		Reserve: l.Reserve, MaintenanceError: st.MaintenanceError, Damage: orEmpty(l.Damage), DurableBatches: l.DurableBatches}
}

func storePage(st *replica.Status, s *kvstore.Stats) StorePage {
	return StorePage{Functions: orEmpty(st.Protocol.Functions),
		Checkpoint: uint64(st.Checkpoint), OlderCheckpoint: uint64(st.OlderCheckpoint), Writing: uint64(st.Immutable),
		Keys: s.Keys, ContentDigest: s.Content.String(),
		FileBytes: s.Tree.FileBytes, FreeBytes: s.Tree.FreePages * tree.PageSize, Height: s.Tree.Height,
		CacheBytes: s.Cache.Bytes, CacheHits: s.Cache.Hits, CacheMisses: s.Cache.Misses,
		MemoryEntries: s.MutableEntries + s.ImmutableEntries, MemoryBytes: s.MutableBytes + s.ImmutableBytes,
		Checkpoints: s.Checkpoints, PagesWritten: s.PagesWritten, FailedReads: s.FailedReads, Waits: st.Full, Maintenance: s.Tree.NeedsMaintenance}
}

// statusz serves the node's status as JSON. The query parameter "brief" omits the state machine's
// fields, and "content" computes the content digest even for a large store. Callers that may not
// see digests get the brief form without any digest.
func (s *Server) statusz(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	q := r.URL.Query()
	digests := s.maySeeDigests(r)
	var p StatusPage
	if digests && !q.Has("brief") {
		p = s.StatusPage(q.Has("content"))
	} else {
		p = s.BriefPage()
	}
	if !digests {
		p.Store.ContentDigest = ""
	}
	if !s.maySeeDetails(r) {
		p.hideDetails()
	}
	_ = e.Encode(p) // fails only if the client has disconnected
}

// hideDetails replaces the descriptions of loads and backups with those of the health report.
func (p *StatusPage) hideDetails() {
	p.Loads = p.Membership.Health.Loads
	p.Backup = p.Membership.Health.Backup
}
