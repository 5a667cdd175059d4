package admin

import (
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// collector is a node's own registry: two nodes in one process don't meet in it.
// Everything is read from memory when a scraper asks; nothing is kept for it.
type collector struct {
	s        *Server
	registry *prometheus.Registry
	started  time.Time
	version  [3]string // version, commit, Go
}

func newCollector(s *Server) *collector {
	m := &collector{s: s, registry: prometheus.NewRegistry(), started: time.Now(), version: buildLabels(s.cfg.Release)}
	m.registry.MustRegister(m, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// buildLabels tells the versions of the binary.
func buildLabels(version string) [3]string {
	commit := "unknown"
	if b, ok := debug.ReadBuildInfo(); ok {
		for _, set := range b.Settings {
			if set.Key == "vcs.revision" {
				commit = set.Value
			}
		}
	}
	return [3]string{version, commit, runtime.Version()}
}

// metric is a description with the type of its values.
type metric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

func gauge(name, help string, labels ...string) metric {
	return metric{prometheus.NewDesc("arakoon_"+name, help, labels, nil), prometheus.GaugeValue}
}

func counter(name, help string, labels ...string) metric {
	return metric{prometheus.NewDesc("arakoon_"+name+"_total", help, labels, nil), prometheus.CounterValue}
}

func histogram(name, help string, labels ...string) metric {
	return metric{prometheus.NewDesc("arakoon_"+name, help, labels, nil), prometheus.UntypedValue}
}

// The metrics of a node. Base units; counters since the start of the process. No label is called job,
// instance, cluster or node: Prometheus gives those to the targets.
var (
	mBuild      = gauge("build_info", "1, with the versions of the binary.", "version", "commit", "go_version")
	mUpSince    = gauge("up_since_timestamp_seconds", "When the process started, in Unix time.")
	mIsMaster   = gauge("is_master", "1 if this node is master and serves under a lease.")
	mVersion    = gauge("protocol_version", "What the cluster speaks, and the newest that this node speaks.", "of")
	mHasMaster  = gauge("has_master", "1 if this node knows a master; left out by one that has no vote and hears of none.")
	mVotes      = gauge("votes", "1 if this node votes: a voter may have lost its vote.")
	mVotesLeft  = gauge("votes_left", "Voters that vote and can be reached, as this node knows; the least of all nodes' counts.")
	mVotesNeed  = gauge("votes_needed", "Votes without which there is no master, and no update.")
	mMembers    = gauge("members", "Nodes that the log names, by kind: voter, learner.", "kind")
	mEpoch      = gauge("membership_epoch", "First instance that the present voters decide; 0: they are the founders.")
	mChanging   = gauge("membership_changing", "1 while a learner waits for its vote, or a chosen change isn't in force yet.")
	mElections  = counter("master_changes", "How often this node became master.")
	mBallot     = gauge("ballot", "Round of the promised ballot.")
	mLease      = gauge("lease_remaining_seconds", "How long this node may serve consistent reads from its present lease.")
	mInFlight   = gauge("proposals_in_flight", "Instances proposed and not yet chosen.")
	mQueued     = gauge("updates_queued", "Updates that wait for room in the pipeline.")
	mBatches    = counter("batches", "Instances proposed for clients' updates.")
	mUpdates    = counter("updates", "Clients' updates in them.")
	mIndex      = gauge("index", "Instance up to which the log goes: accepted, committed, applied.", "kind")
	mSync       = histogram("log_fsync_duration_seconds", "How long it takes to append to the log and sync it.")
	mSyncMax    = gauge("log_fsync_max_seconds", "The longest of these within the last minute or two.")
	mApply      = histogram("apply_duration_seconds", "How long it takes to apply a run of instances.")
	mJob        = histogram("job_duration_seconds", "How long jobs take, by kind.", "kind")
	mJobAge     = gauge("job_age_seconds", "How long the job that is under way has taken so far; 0: none is.", "kind")
	mRequest    = histogram("request_duration_seconds", "From the receipt of a request to its answer.", "op")
	mRequests   = counter("requests", "Requests answered, by Arakoon's code of the answer.", "op", "code")
	mLogBytes   = gauge("log_bytes", "Bytes of the log's files.")
	mLogFiles   = gauge("log_segments", "Files of the log, by kind.", "kind")
	mStoreFile  = gauge("store_file_bytes", "Bytes of the store's file.")
	mStoreLive  = gauge("store_live_bytes", "Bytes of its pages in use.")
	mStoreFree  = gauge("store_fragmentation_ratio", "Part of the store's file that is free and not given back yet, 0 to 1.")
	mStoreKeys  = gauge("store_keys", "Keys of the newest checkpoint.")
	mCheckpoint = gauge("checkpoint_index", "Instance of the newest checkpoint.")
	mPages      = counter("checkpoint_pages_written", "Pages that checkpoints wrote.")
	mCheckDone  = counter("checkpoints", "Checkpoints written.")
	mCache      = counter("store_cache_lookups", "Lookups in the page cache.", "result")
	mDamaged    = counter("store_failed_reads", "Reads that met a damaged page.")
	mDiskFree   = gauge("disk_free_bytes", "Bytes left on the disk of the log or of the store, whichever has less.")
	mDiskSize   = gauge("disk_size_bytes", "Size of that disk.")
	mDigests    = counter("digest_checks", "Digests of other nodes held against own ones.", "of")
	mDiverged   = counter("diverged", "How often this node's state was found to differ from the others'.")
	mSnapshots  = counter("snapshots_installed", "Snapshots of other nodes installed here.")
	mChunks     = counter("snapshot_chunks_sent", "Chunks of snapshots sent to other nodes.")
	mAlarm      = gauge("alarms", "1 while something needs attention.", "name")
	mProgress   = gauge("job_progress_ratio", "How far background work is, 0 to 1.", "kind")
	mSessions   = gauge("client_connections", "Open connections of clients.")
	mWatchers   = gauge("watchers", "Clients that follow a prefix at this node.")
	mWatchLimit = gauge("watchers_max", "How many there may be at a time on the client port.")
	mWatchLag   = gauge("watcher_behind_instances", "Instances that the slowest watcher has not been sent.")
	mWatchWait  = gauge("watcher_behind_seconds", "How long it has had something to take.")
	mWatchKept  = gauge("watch_history_instances", "Instances whose changes are kept, for watchers that come back.")
	mWatchStall = counter("watchers_stalled", "Watchers that were ended because they didn't read.")
	mOpen       = gauge("port_connections", "Open connections to a port.", "port")
	mSlots      = gauge("port_connections_max", "How many there may be at a time.", "port")
	mDisplaced  = counter("port_connections_displaced", "Connections that were ended because others needed their places.", "port")
	mNoSlot     = counter("port_connections_refused", "Connections that found no place.", "port")
	mRefused    = counter("refused_input", "Foreign input that was refused.", "reason")
	mTransport  = counter("peer_transport", "What went between the nodes: frames, messages, bytes, and what was wrong with them.", "kind")
	mRoundTrip  = gauge("peer_round_trip_seconds", "How long a packet to the peer and its confirmation take, as the kernel sees it, smoothed.", "peer")
	mDaysLeft   = gauge("certificate_days_left", "Days until this node's certificate or its CA expires; left out in clear text.")
	mHasUsers   = gauge("has_users", "1 if roles say who may do what; 0: whoever connects may do everything.")
	mBadTLS     = counter("tls_handshakes_failed", "Connections that were refused before or in their TLS handshake.", "port")
	mClearText  = gauge("tls_clear_text_connections", "Open connections in clear text to a port that speaks TLS too.", "port")
	mConnected  = gauge("peer_connected", "1 if messages can be sent to the peer.", "peer")
)

// Describe sends nothing: some labels come and go, so the registry must not
// compare.
func (m *collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m *collector) Collect(out chan<- prometheus.Metric) {
	c := scrape{out}
	c.value(mBuild, 1, m.version[:]...)
	c.value(mUpSince, float64(m.started.UnixMilli())/1e3)
	st := m.s.backend.Status()
	m.replica(c, &st)
	c.members(&st.Members)
	vitals := m.s.backend.Vitals()
	m.files(c, &st, &vitals)
	m.jobs(c, &vitals)
	m.clients(c)
	m.watchers(c)
	c.etcd(m.s.etcdPage(vitals.Store))
	m.peers(c, &st)
	m.protection(c, &st)
}

// scrape collects the metrics for one request.
type scrape struct{ metrics chan<- prometheus.Metric }

func (c scrape) value(m metric, v float64, labels ...string) {
	c.metrics <- prometheus.MustNewConstMetric(m.desc, m.kind, v, labels...)
}

func (c scrape) flag(m metric, on bool, labels ...string) {
	v := 0.0
	if on {
		v = 1
	}
	c.value(m, v, labels...)
}

func (c scrape) histogram(m metric, b *metrics.Histogram, labels ...string) {
	count, below := b.Cumulative()
	c.metrics <- prometheus.MustNewConstHistogram(m.desc, count, b.Sum.Seconds(), below, labels...)
}

// replica reports the Replica's status.
func (m *collector) replica(c scrape, st *replica.Status) {
	c.flag(mIsMaster, st.Serving)
	if st.Master != "" || st.Vote == core.VoteCounts {
		c.flag(mHasMaster, st.Master != "")
	}
	c.flag(mVotes, st.Vote == core.VoteCounts)
	v := m.s.votes(st)
	c.value(mVotesLeft, float64(v.Left))
	c.value(mVotesNeed, float64(v.Needed))
	c.value(mVersion, float64(st.Protocol.Version), "cluster")
	c.value(mVersion, float64(st.Protocol.Speaks), "node")
	c.value(mElections, float64(st.Elections))
	c.value(mBallot, float64(st.Promised.Round))
	c.value(mLease, st.LeaseLeft.Seconds())
	c.value(mInFlight, float64(st.InFlight))
	c.value(mQueued, float64(st.Queued))
	c.value(mBatches, float64(st.Batches))
	c.value(mUpdates, float64(st.Updates))
	for kind, i := range map[string]core.Instance{"accepted": st.Last, "committed": st.Commit, "applied": st.Applied} { // any order
		c.value(mIndex, float64(i), kind)
	}
}

// watchers reports the clients that follow a prefix.
func (m *collector) watchers(c scrape) {
	st := m.s.clients.WatchStats()
	c.value(mWatchers, float64(st.Watchers))
	c.value(mWatchLimit, float64(st.Limit))
	c.value(mWatchLag, float64(st.BehindInstances))
	c.value(mWatchWait, st.BehindSeconds)
	c.value(mWatchKept, float64(st.KeptInstances))
	c.value(mWatchStall, float64(st.Stalled))
}

// files reports log, store and disk.
func (m *collector) files(c scrape, st *replica.Status, vitals *Vitals) {
	c.value(mLogBytes, float64(st.Log.Bytes))
	c.value(mLogFiles, float64(st.Log.Compressed), "compressed")
	c.value(mLogFiles, float64(st.Log.Segments-st.Log.Compressed), "plain")
	file := &vitals.Store.Tree
	free := float64(file.FreePages * tree.PageSize)
	c.value(mStoreFile, float64(file.FileBytes))
	c.value(mStoreLive, float64(file.FileBytes)-free)
	if file.FileBytes > 0 {
		c.value(mStoreFree, free/float64(file.FileBytes))
	}
	c.value(mStoreKeys, float64(vitals.Store.Keys))
	c.value(mCheckpoint, float64(st.Checkpoint))
	c.value(mPages, float64(vitals.Store.PagesWritten))
	c.value(mCheckDone, float64(vitals.Store.Checkpoints))
	c.value(mCache, float64(vitals.Store.Cache.Hits), "hit")
	c.value(mCache, float64(vitals.Store.Cache.Misses), "miss")
	c.value(mDamaged, float64(vitals.Store.FailedReads))
	c.value(mDiskFree, float64(st.DiskFree))
	if size := vitals.DiskSize; size > 0 {
		c.value(mDiskSize, float64(size))
	}
	c.value(mDigests, float64(st.Protocol.ChainsCompared), "apply_chain")
	c.value(mDigests, float64(st.Protocol.DigestsCompared), "content")
	c.value(mDiverged, float64(st.Diverged))
	c.value(mSnapshots, float64(st.Install.Done))
	c.value(mChunks, float64(st.ChunksSent))
	c.flag(mAlarm, st.Vote.Lost(), "vote")
	c.flag(mAlarm, st.DiskLow, "disk_low")
	c.flag(mAlarm, st.DiskFull, "disk_full")
	c.flag(mAlarm, vitals.LostFile != "", "lost_file")
	c.flag(mAlarm, st.Verdict != core.VerdictNone, "diverged")
	c.flag(mAlarm, len(st.Log.Damage) > 0 || st.UpkeepError != "", "log")
	for _, j := range vitals.Jobs {
		if j.Total > 0 {
			c.value(mProgress, j.Percent/100, j.Job)
		}
	}
}

// jobs reports the durations of the workers' jobs.
func (m *collector) jobs(c scrape, vitals *Vitals) {
	now := time.Now()
	c.flag(mAlarm, len(vitals.Hanging) > 0, "hanging")
	for k := range vitals.JobTimes {
		b, longest := vitals.JobTimes[k].Read(now)
		c.value(mJobAge, vitals.JobTimes[k].Age(now).Seconds(), replica.JobKind(k).String())
		switch kind := replica.JobKind(k); kind {
		case replica.JobSync:
			c.histogram(mSync, &b)
			c.value(mSyncMax, longest.Seconds())
		case replica.JobApply:
			c.histogram(mApply, &b)
		default:
			c.histogram(mJob, &b, kind.String())
		}
	}
}

// clients reports connections and requests.
func (m *collector) clients(c scrape) {
	stats := m.s.clients.Stats()
	c.value(mSessions, float64(stats.Sessions))
	for port, p := range m.s.ports() { // any order
		c.value(mOpen, float64(p.Open), port)
		c.value(mSlots, float64(p.Slots), port)
		c.value(mDisplaced, float64(p.Displaced), port)
		c.value(mNoSlot, float64(p.Refused), port)
	}
	for op, durations := range stats.Durations { // any order
		c.histogram(mRequest, &durations, op.String())
	}
	for outcome, n := range stats.Requests { // any order
		c.value(mRequests, float64(n), outcome.Op.String(), codeLabel(outcome.Code))
	}
}

// codeLabel is the name of a code as a label: not_found.
func codeLabel(c command.Code) string { return strings.ReplaceAll(c.String(), " ", "_") }

// members reports the membership.
func (c scrape) members(m *core.Membership) {
	c.value(mMembers, float64(len(m.Voters)), "voter")
	c.value(mMembers, float64(len(m.Learners)), "learner")
	c.value(mEpoch, float64(m.Epoch))
	c.flag(mChanging, m.Joining != "" || m.Change.From != 0)
}

// peers reports the traffic between nodes.
func (m *collector) peers(c scrape, st *replica.Status) {
	for reason, n := range st.Refused { // any order
		c.value(mRefused, float64(n), reason)
	}
	stats := m.s.peers.Counters()
	for _, kind := range slices.Sorted(maps.Keys(stats)) {
		c.value(mTransport, float64(stats[kind]), kind)
	}
	for _, p := range m.s.peers.Peers() {
		if p.Expected() { // no alarm for a node that was removed
			c.flag(mConnected, p.Connected(), p.Name())
			if d, ok := p.RoundTrip(); ok {
				c.value(mRoundTrip, d.Seconds(), p.Name())
			}
		}
	}
}

// protection reports certificate, handshakes and users.
func (m *collector) protection(c scrape, st *replica.Status) {
	p := m.s.membership(st).Protection // with the peers' refusals
	c.flag(mHasUsers, p.HasUsers)
	c.flag(mAlarm, len(p.Warnings) > 0, "certificate")
	if p.Certificate != nil {
		c.value(mDaysLeft, time.Until(p.Certificate.Expires).Hours()/24)
	}
	for name, port := range m.s.cfg.TLSPorts { // any order
		stats := port.Stats()
		c.value(mBadTLS, float64(stats.Failed), name)
		c.value(mClearText, float64(stats.ClearOpen), name)
	}
}
