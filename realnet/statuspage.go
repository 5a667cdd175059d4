package realnet

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// APIVersion stands in every answer of the admin port; it changes when a field
// does.
const APIVersion = 1

// StatusPage is what /statusz answers, as JSON. Instances and keys are counts;
// everything else has its unit in its name.
type StatusPage struct {
	APIVersion  int      `json:"api_version"`
	Name        string   `json:"name"`
	ClusterID   string   `json:"cluster_id"`
	Role        string   `json:"role"`
	Serving     bool     `json:"serving"`          // master, past its barrier, lease held
	Master      string   `json:"master,omitempty"` // as far as known
	Ballot      string   `json:"ballot"`
	Promised    string   `json:"promised"`
	Commit      uint64   `json:"commit"`
	Applied     uint64   `json:"applied"`
	Last        uint64   `json:"last"` // last accepted instance
	InFlight    int      `json:"in_flight"`
	Queued      int      `json:"queued"`
	LeaseLeftMS int64    `json:"lease_left_ms"`
	Waiting     string   `json:"waiting,omitempty"` // what it waits for, if anything
	Voter       bool     `json:"voter"`
	Vote        string   `json:"vote"`         // "votes", or why it doesn't
	VotesLeft   int      `json:"votes_left"`   // voters that vote and can be reached, as this node knows
	VotesNeeded int      `json:"votes_needed"` // for a master, and for updates
	Votes       string   `json:"votes"`        // what the next failure costs; "" while all vote
	Incarnation string   `json:"incarnation"`
	Cluster     string   `json:"cluster_incarnation"`
	Connected   []string `json:"connected"` // peers that messages can be sent to
	// PeerTrouble is what this node hears from its peers' side and shouldn't, one sentence each.
	PeerTrouble []string `json:"peer_trouble"`
	Lag         uint64   `json:"lag"` // instances known chosen and not applied here
	ReadOnly    bool     `json:"read_only"`
	// Version is what the cluster speaks, since an instance (0: it began so); Speaks is the
	// newest that this node speaks. The cluster goes on once every node speaks more.
	Version     byte     `json:"cluster_version"`
	Since       uint64   `json:"cluster_version_since"`
	Speaks      byte     `json:"speaks"`
	QuorumRule  string   `json:"quorum_rule"` // majority or locality, as the cluster was made
	Datacentres []string `json:"datacentres"` // of the voters
	Waived      []string `json:"waived"`      // datacentres that don't count, on an operator's order
	Witness     bool     `json:"witness"`
	UpSeconds   int64    `json:"up_seconds"`
	// Longest is how long the longest sync of the log took within the last minute or
	// two.
	Longest float64   `json:"log_fsync_max_seconds"`
	Jobs    []JobPage `json:"jobs"` // background work that goes on
	// Hanging has the work that should have ended by now: as a rule it waits for a disk.
	Hanging []HangPage `json:"hanging"`

	Log       LogPage      `json:"log"`
	Store     StorePage    `json:"store"`
	Disk      DiskPage     `json:"disk"`
	Snapshots SnapshotPage `json:"snapshots"`
	// What this start had to execute again: from the checkpoint on.
	ReplayedFrom    uint64 `json:"replayed_from"`
	ReplayedThrough uint64 `json:"replayed_through"`
	// Digests of other nodes that were held against own ones, of the apply chain and
	// of the contents; what was found wrong, "" if nothing ever was; how often.
	ChainsCompared  uint64 `json:"chains_compared"`
	DigestsCompared uint64 `json:"digests_compared"`
	Divergence      string `json:"divergence,omitempty"`
	Diverged        uint64 `json:"diverged"`
	MembersPage

	// The state machine, at instance At: equal on two nodes with equal At.
	At            uint64 `json:"at"`
	KeyCount      uint64 `json:"key_count"`
	ContentDigest string `json:"content_digest"`
	Chain         string `json:"chain"`

	Connections map[string]PortPage `json:"connections"` // by port: client, messaging, admin

	Counters map[string]uint64 `json:"counters"` // since the start
	Refused  map[string]uint64 `json:"refused"`  // foreign input by reason
	Peers    map[string]uint64 `json:"peer_transport"`
}

// MembersPage tells of the members.
type MembersPage struct {
	Membership client.Membership `json:"membership"`
	// Differences between the configuration file and what the cluster goes by.
	Differences []string `json:"differences"`
}

// membership describes the members as this node knows them now.
func (s *Server) membership() client.Membership {
	return describeMembers(&s.cfg, s.loop.published.Load(), s.reaches)
}

// LogPage describes the transaction log.
type LogPage struct {
	Files          int      `json:"files"`
	Compressed     int      `json:"compressed_files"`
	SizeBytes      int64    `json:"size_bytes"`
	First          uint64   `json:"first"`       // instance held; 0: none
	NeededFrom     uint64   `json:"needed_from"` // what is below may go
	Reserve        bool     `json:"reserve"`     // the file that a full disk gives up is there
	UpkeepError    string   `json:"upkeep_error,omitempty"`
	Damage         []string `json:"damage"`
	DurableBatches uint64   `json:"durable_batches"`
}

// StorePage describes the store.
type StorePage struct {
	Checkpoint      uint64 `json:"checkpoint"`       // instance of the newest one on disk
	OlderCheckpoint uint64 `json:"older_checkpoint"` // of the one before
	Writing         uint64 `json:"writing"`          // of the one being written; 0: none
	// Of the newest checkpoint.
	Keys          uint64 `json:"keys"`
	ContentDigest string `json:"content_digest"`

	FileBytes     int64  `json:"file_bytes"`
	FreeBytes     uint64 `json:"free_bytes"` // of the file, to be used again or given back
	Height        int    `json:"height"`
	CacheBytes    int64  `json:"cache_bytes"`
	CacheHits     uint64 `json:"cache_hits"`
	CacheMisses   uint64 `json:"cache_misses"`
	MemoryEntries int    `json:"memory_entries"` // changes not yet in pages
	MemoryBytes   uint64 `json:"memory_bytes"`
	Checkpoints   int    `json:"checkpoints"`   // written since the start
	PagesWritten  int    `json:"pages_written"` // by them
	FailedReads   uint64 `json:"failed_reads"`  // that met a damaged page
	Waits         bool   `json:"waits"`         // apply waits for the checkpoint being written
	Upkeep        bool   `json:"upkeep"`        // pages are still to be freed, or the file made smaller, when there is time
}

// DiskPage describes the room on the disk.
type DiskPage struct {
	FreeBytes uint64 `json:"free_bytes"` // for the log or the store, whichever has less; 0: not known
	Low       bool   `json:"low"`        // updates that need room are refused
	Full      bool   `json:"full"`       // a write found no room
	Lost      string `json:"lost"`       // which file somebody else has removed, and what that means; "": none
}

// SnapshotPage tells of snapshots that came and went.
type SnapshotPage struct {
	Installed  uint64 `json:"installed"` // since the start
	Installing string `json:"installing,omitempty"`
	Error      string `json:"error,omitempty"` // why the last try ended
	Serving    int    `json:"serving"`         // peers that read one now
	ChunksSent uint64 `json:"chunks_sent"`
}

// How many keys are read for the content digest of a status page that doesn't ask for
// it, and how many bytes. What checkpoints know of it costs nothing (StorePage).
const (
	maxScan      = 100_000
	maxScanBytes = 64 << 20
)

// small says whether a store may be read for a status page.
func small(keys uint64, s *kvstore.Stats) bool {
	return keys <= maxScan && s.Bytes() <= maxScanBytes
}

// StatusPage describes the node as it is now, from memory; the state as well, and
// of a small store, or if content asks for it, its content digest.
func (s *Server) StatusPage(content bool) StatusPage {
	p := s.briefPage()
	// The state is read once for all who ask meanwhile: nobody limits how often they ask.
	shown, _, _ := s.scans.Do(strconv.FormatBool(content), func() (any, error) {
		var of StatusPage
		s.showState(&of, content)
		return of, nil
	})
	of := shown.(StatusPage)
	p.At, p.Chain, p.KeyCount, p.ContentDigest = of.At, of.Chain, of.KeyCount, of.ContentDigest
	return p
}

// showState fills in what p tells of the state machine.
func (s *Server) showState(p *StatusPage, content bool) {
	v, at := s.localView()
	if v == nil {
		return
	}
	defer v.Release()
	p.At, p.Chain = uint64(at), v.Chain().String()
	keys, err := v.KeyCount()
	if err != nil {
		return // Store.FailedReads tells of it
	}
	p.KeyCount = uint64(keys)
	if content || small(p.KeyCount, &s.loop.figures.Load().Store) {
		if _, digest, err := v.Scan(); err == nil { // else Store.FailedReads tells of it
			p.ContentDigest = digest.String()
		}
	}
}

// briefPage leaves the state machine out: to show it costs the node a view, and
// every update after that a copy of what it touches.
func (s *Server) briefPage() StatusPage {
	st := s.status()
	f := s.loop.figures.Load()
	_, longest := s.workers.watches[replica.JobSync].read(time.Now())
	p := StatusPage{APIVersion: APIVersion, Name: st.Name, ClusterID: s.cfg.ClusterID, Role: st.Role.String(), Serving: st.Serving,
		Master: st.Master, Ballot: st.Ballot.String(), Promised: st.Promised.String(),
		Commit: uint64(st.Commit), Applied: uint64(st.Applied), Last: uint64(st.Last), Lag: uint64(lag(&st)),
		InFlight: st.InFlight, Queued: st.Queued, LeaseLeftMS: st.LeaseLeft.Milliseconds(),
		Waiting: cmp.Or(s.leftOut(&st), st.Waiting), Voter: st.Voter, ReadOnly: s.cfg.ReadOnly, Witness: s.cfg.Nodes[s.cfg.self()].Witness,
		Incarnation: st.Incarnation.String(), Cluster: st.Cluster.String(),
		Connected: []string{}, Refused: st.Refused, Peers: s.peers.stats.snapshot(),
		Connections: s.ports(),
		Counters: map[string]uint64{"elections": st.Elections, "batches": st.Batches, "syncs": st.Syncs,
			"updates": st.Updates, "checkpoint_slices": st.Slices},
		UpSeconds: int64(time.Since(s.service.started).Seconds()), Longest: longest.Seconds(), Jobs: orEmpty(f.Jobs),
		Hanging:      orEmpty(s.workers.hanging(time.Now())),
		ReplayedFrom: uint64(st.ReplayFrom), ReplayedThrough: uint64(st.ReplayThrough), Diverged: st.Diverged,
		Log: logPage(&st), Store: storePage(&st, &f.Store),
		Disk: DiskPage{FreeBytes: st.DiskFree, Low: st.DiskLow, Full: st.DiskFull, Lost: s.lostFile()},
		Snapshots: SnapshotPage{Installed: st.Install.Done, Error: st.Install.Error, Serving: st.Exports,
			ChunksSent: st.ChunksSent}}
	if st.Install.Running {
		p.Snapshots.Installing = fmt.Sprintf("instance %d from %s", st.Install.Instance, st.Install.From)
	}
	v := s.votes(&st)
	p.Vote, p.VotesLeft, p.VotesNeeded, p.Votes = st.Vote.String(), v.Left, v.Needed, v.String()
	p.protocol(&st.Protocol)
	p.Membership = describeMembers(&s.cfg, &st, s.reaches)
	for _, peer := range s.peers.all() {
		if peer.connected() {
			p.Connected = append(p.Connected, peer.name)
		}
	}
	p.PeerTrouble = s.peerTrouble(&st.Protocol)
	return p
}

// ports describes the connections to each port.
func (s *Server) ports() map[string]PortPage {
	ports := map[string]PortPage{"client": s.service.places.page(), "messaging": s.peers.places.page()}
	if s.admin != nil {
		ports["admin"] = s.admin.places.page()
	}
	return ports
}

func (s *Server) peerTrouble(st *replica.ProtocolStatus) []string {
	trouble := []string{}
	if st.TooFar != "" {
		trouble = append(trouble, st.TooFar)
	}
	for _, peer := range s.peers.all() {
		if both := peer.doubles(); both != "" {
			trouble = append(trouble, fmt.Sprintf("%s: %s", peer.doubled, both))
		}
	}
	return trouble
}

// lag is how many instances this node has not applied that it or anybody else knows chosen.
func lag(st *replica.Status) core.Instance { return st.Heard - min(st.Applied, st.Heard) }

// orEmpty is a list that JSON shows as one also if it is empty.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

func (p *StatusPage) protocol(st *replica.ProtocolStatus) {
	p.QuorumRule = st.Rule.String()
	p.Version, p.Since, p.Speaks = st.Version, uint64(st.Since), st.Speaks
	p.Datacentres, p.Waived, p.Differences = orEmpty(st.Datacentres), orEmpty(st.Setting.Waived), orEmpty(st.Differences)
	p.ChainsCompared, p.DigestsCompared, p.Divergence = st.ChainsCompared, st.DigestsCompared, st.Divergence
}

func logPage(st *replica.Status) LogPage {
	l := &st.Log
	return LogPage{Files: l.Segments, Compressed: l.Compressed, SizeBytes: l.Bytes, First: uint64(l.First), NeededFrom: uint64(st.Kept),
		Reserve: l.Reserve, UpkeepError: st.UpkeepError, Damage: orEmpty(l.Damage), DurableBatches: l.DurableBatches}
}

// storePageBytes is the size of a page of the store.
const storePageBytes = 4096

func storePage(st *replica.Status, s *kvstore.Stats) StorePage {
	return StorePage{Checkpoint: uint64(st.Checkpoint), OlderCheckpoint: uint64(st.Older), Writing: uint64(st.Frozen),
		Keys: s.Keys, ContentDigest: s.Content.String(),
		FileBytes: s.Tree.FileBytes, FreeBytes: s.Tree.FreePages * storePageBytes, Height: s.Tree.Height,
		CacheBytes: s.Cache.Bytes, CacheHits: s.Cache.Hits, CacheMisses: s.Cache.Misses,
		MemoryEntries: s.ActiveEntries + s.FrozenEntries, MemoryBytes: s.ActiveBytes + s.FrozenBytes,
		Checkpoints: s.Checkpoints, PagesWritten: s.PagesWritten, FailedReads: s.FailedReads, Waits: st.Full, Upkeep: s.Tree.Upkeep}
}

// localView returns this node's newest view, asking the loop if none is at hand;
// nil when the server stops.
func (s *Server) localView() (*kvstore.View, core.Instance) {
	if view, at, ok := s.reads().Local(); ok {
		return view.(*kvstore.View), at
	}
	got := make(chan replica.Answer, 1)
	tag := func(a replica.Answer) { got <- a }
	if s.mail.putAdmin(func(r *replica.Replica, _ core.Instant) { r.ReadLocal(tag) }) != nil {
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

// describeMembers is the membership of a status as clients and commands get it.
func describeMembers(cfg *Config, st *replica.Status, connected func(name string) bool) client.Membership {
	ms := &st.Members
	d := client.Membership{Source: st.Name, Master: st.Master, Serving: st.Serving, Members: []client.Member{}, File: describeFile(cfg, ms)}
	if len(ms.Voters) == 0 {
		return d
	}
	d.Cluster, d.Rule, d.At, d.Epoch = ms.Cluster.String(), st.Protocol.Rule.String(), uint64(ms.At), uint64(ms.Epoch)
	d.Voters, d.Needed, d.Changing = len(ms.Voters), len(ms.Voters)/2+1, ms.Joining != "" || ms.Change.From != 0
	all := slices.Concat(ms.Voters, ms.Learners)
	if in := ms.Change.In; in.Name != "" && !slices.ContainsFunc(all, func(m core.Member) bool { return m.Name == in.Name }) {
		all = append(all, in)
	}
	for i := range all {
		m := describeMember(cfg, ms, &all[i])
		without := withoutVote(st, &m, connected)
		m.Votes, m.Note = without == "", memberNote(st, &m, without)
		d.Members = append(d.Members, m)
	}
	return d
}

// describeFile tells of the node's own file. A founding needs all voters of the file empty. If
// the cluster has a majority without them, it goes on meanwhile, and there are two.
func describeFile(cfg *Config, ms *core.Membership) client.NodeFile {
	self, others := &cfg.Nodes[cfg.self()], len(ms.Voters)
	for _, n := range cfg.Nodes {
		if !n.Learner && ms.Voter(n.Name) != nil {
			others--
		}
	}
	return client.NodeFile{Cluster: cfg.ClusterIncarnation, Datacentre: self.Datacentre, Witness: self.Witness, MessagingPort: self.PeerPort,
		MayFound: cfg.ClusterIncarnation == "" && !self.Learner && others > 0 && 2*others >= len(ms.Voters)}
}

func describeMember(cfg *Config, ms *core.Membership, m *core.Member) client.Member {
	a := addressOfMember(cfg, m)
	d := client.Member{Name: m.Name, Voter: ms.Voter(m.Name) != nil, Datacentre: m.Datacentre, Witness: m.Witness,
		IPs: a.IPs, ClientPort: a.ClientPort, MessagingPort: a.MessagingPort, AdminPort: a.AdminPort, AdminIP: a.AdminIP}
	d.Joining = m.Name == ms.Joining || m.Name == ms.Change.In.Name
	d.Leaving = !d.Joining && (m.Name == ms.Replaces || m.Name == ms.Change.Out)
	if d.Voter {
		d.ID, d.Disk = uint64(m.ID), m.Incarnation.String()
	}
	return d
}

// addressOfMember is the log's, else the file's.
func addressOfMember(cfg *Config, m *core.Member) address.Address {
	if a, err := address.Parse(m.Address); err == nil && len(a.IPs) > 0 {
		return a
	}
	for _, n := range cfg.Nodes {
		if n.Name == m.Name {
			return address.Address{IPs: n.IPs, ClientPort: n.ClientPort, MessagingPort: n.PeerPort, AdminPort: n.AdminPort, AdminIP: n.AdminIP}
		}
	}
	return address.Address{IPs: []string{}}
}

// withoutVote says why a member doesn't vote; "" if it does.
func withoutVote(st *replica.Status, m *client.Member, connected func(name string) bool) string {
	i := slices.IndexFunc(st.Votes, func(v replica.VoterStatus) bool { return v.Name == m.Name })
	switch {
	case !m.Voter:
		return "learner"
	case m.Name != st.Name && !connected(m.Name):
		return "out of reach"
	case i >= 0 && st.Votes[i].Vote.Lost():
		return st.Votes[i].Vote.String()
	}
	return ""
}

// memberNote says what is special about a member.
func memberNote(st *replica.Status, m *client.Member, without string) string {
	notes := []string{without}
	switch ms := &st.Members; m.Name {
	case ms.Change.In.Name:
		notes = append(notes, fmt.Sprintf("votes from instance %d on", ms.Change.From))
	case ms.Change.Out:
		notes = append(notes, fmt.Sprintf("leaves at instance %d", ms.Change.From))
	case ms.Joining:
		notes = append(notes, "votes as soon as it is ready", st.Joining[m.Name])
	case ms.Replaces:
		notes = append(notes, "leaves when "+ms.Joining+" votes")
	default:
		notes = append(notes, st.Joining[m.Name])
	}
	if m.Witness {
		notes = append(notes, "witness")
	}
	return strings.Join(slices.DeleteFunc(notes, func(s string) bool { return s == "" }), "; ")
}
