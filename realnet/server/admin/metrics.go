package admin

import (
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	dto "github.com/prometheus/client_model/go"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/buildinfo"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// collector exports the Prometheus metrics of one node. It has its own registry, so that several
// nodes can run in one process. All values are read from memory at scrape time, except that the
// master queries the other nodes for the fault tolerance.
type collector struct {
	s        *Server
	registry *prometheus.Registry
	started  time.Time
	version  [4]string  // release version, VCS commit, Go version and node name
	scraping sync.Mutex // held by Gather
}

func newCollector(s *Server) *collector {
	m := &collector{s: s, registry: prometheus.NewRegistry(), started: time.Now(), version: buildLabels(s.cfg.Release, s.cfg.Name)}
	m.registry.MustRegister(m, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// Gather implements prometheus.Gatherer. Scrapes take turns, because each keeps several goroutines busy, and those
// of all connections together would starve the event loop.
func (m *collector) Gather() ([]*dto.MetricFamily, error) {
	m.scraping.Lock()
	defer m.scraping.Unlock()
	return m.registry.Gather()
}

// buildLabels returns the label values of the arakoon_build_info metric.
func buildLabels(version, name string) [4]string {
	commit, _ := buildinfo.Revision()
	return [4]string{version, commit, runtime.Version(), name}
}

// A metric is a Prometheus descriptor together with its value type.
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

// The metrics of a node. They use base units, and counters start at zero when the process starts.
// The label names job, instance, cluster and node must not be used, because the scrape
// configuration attaches them to each target.
var (
	mBuild      = gauge("build_info", "Always 1. The labels give the version of the binary and the name of the node.", "version", "commit", "go_version", "name")
	mUpSince    = gauge("up_since_timestamp_seconds", "Start time of the process in Unix seconds.")
	mIsMaster   = gauge("is_master", "1 if this node is master and is serving requests under a lease.")
	mLag        = gauge("lag_seconds", "Time by which the state of this node trails that of the master.")
	mVersion    = gauge("protocol_version", "Protocol version of the cluster (of=cluster) and highest version that this node supports (of=node).", "of")
	mHasMaster  = gauge("has_master", "1 if a master is known to this node. Absent on a node that cannot vote and has no known master.")
	mVotes      = gauge("votes", "1 if this node can vote. It is 0 for learners and for voters that have lost their vote.")
	mVotesLeft  = gauge("votes_left", "Number of voters that are reachable from this node and able to vote. Use the minimum across nodes.")
	mVotesNeed  = gauge("votes_needed", "Number of votes needed to elect a master and to commit updates.")
	mTolerated  = gauge("tolerated_failures", "Number of arbitrary voters that can fail without stopping updates. Only on the master.")
	mCritical   = gauge("critical_voters", "Number of voters whose failure would stop updates because of another fault. Only on the master.")
	mMembers    = gauge("members", "Number of cluster members, by kind (voter or learner).", "kind")
	mEpoch      = gauge("membership_epoch", "First instance decided by the current set of voters, or 0 if the voters have not changed since bootstrap.")
	mChanging   = gauge("membership_changing", "1 while a learner is waiting to become a voter or a chosen membership change has not taken effect yet.")
	mElections  = counter("master_changes", "Number of times that this node became master.")
	mBallot     = gauge("ballot", "Round number of the ballot that this node has promised.")
	mLease      = gauge("lease_remaining_seconds", "Time for which this node may still serve consistent reads under its current lease.")
	mInFlight   = gauge("proposals_in_flight", "Number of instances that are proposed but not yet chosen.")
	mQueued     = gauge("updates_queued", "Number of updates waiting for capacity in the proposal pipeline.")
	mForwarding = gauge("updates_forwarding", "Number of updates from this node's etcd clients that are waiting for a master or for their result.")
	mResent     = counter("updates_resent", "Number of updates that this node forwarded again after a change of master.")
	mBatches    = counter("batches", "Number of instances proposed for client updates.")
	mUpdates    = counter("updates", "Number of client updates proposed.")
	mIndex      = gauge("index", "Highest log instance, by kind (accepted, committed or applied).", "kind")
	mSync       = histogram("log_fsync_duration_seconds", "Time taken to append to the log and fsync it.")
	mSyncMax    = gauge("log_fsync_max_seconds", "Duration of the slowest log append and fsync in the last one to two minutes.")
	mApply      = histogram("apply_duration_seconds", "Time taken to apply a batch of instances to the state machine.")
	mJob        = histogram("job_duration_seconds", "Duration of background jobs, by kind.", "kind")
	mJobAge     = gauge("job_age_seconds", "Elapsed time of the running job of each kind, or 0 if none is running.", "kind")
	mRequest    = histogram("request_duration_seconds", "Time from receiving a client request to responding.", "op")
	mRequests   = counter("requests", "Number of completed client requests, by operation and Arakoon response code.", "op", "code")
	mLogBytes   = gauge("log_bytes", "Total size of the log files.")
	mLogFiles   = gauge("log_segments", "Number of log files, by kind (plain or compressed).", "kind")
	mStoreFile  = gauge("store_file_bytes", "Size of the store file.")
	mStoreLive  = gauge("store_live_bytes", "Total size of the pages in use in the store file.")
	mStoreFree  = gauge("store_fragmentation_ratio", "Fraction of the store file that is unused and not yet returned to the file system, from 0 to 1.")
	mStoreKeys  = gauge("store_keys", "Number of keys in the latest checkpoint.")
	mCheckpoint = gauge("checkpoint_index", "Instance of the latest checkpoint.")
	mPages      = counter("checkpoint_pages_written", "Number of pages written by checkpoints.")
	mCheckDone  = counter("checkpoints", "Number of checkpoints written.")
	mCache      = counter("store_cache_lookups", "Number of page cache lookups, by result (hit or miss).", "result")
	mDamaged    = counter("store_failed_reads", "Number of reads that encountered a corrupt page.")
	mScrubBytes = counter("scrub_bytes", "Number of bytes of the log and the store that the scrub has verified.")
	mScrubDone  = gauge("scrub_progress_ratio", "Progress of the current pass of the scrub, from 0 to 1. Absent if the scrub is disabled.")
	mScrubPass  = counter("scrub_passes", "Number of passes over the log and the store that the scrub has completed.")
	mFindings   = counter("damage_findings", "Number of times that the scrub, the start of the node or another read found a file damaged or missing, by file (log or store).", "file")
	mRepairs    = counter("damage_repairs", "Number of completed repairs, by file (log or store).", "file")
	mDiskFree   = gauge("disk_free_bytes", "Free space on the disk of the log or the store, whichever has less.")
	mDiskSize   = gauge("disk_size_bytes", "Size of the disk of the log or the store, whichever has less free space.")
	mClockSkew  = gauge("clock_skew_seconds", "Time by which this node's clock is ahead of the time of the log, or 0 if that time is unknown.")
	mDigests    = counter("digest_checks", "Number of digests from other nodes that were compared with this node's digests.", "of")
	mDiscards   = counter("store_discards", "Number of times that this node deleted its store to catch up on a full disk.")
	mDiverged   = counter("diverged", "Number of times that this node's state was found to differ from that of the other nodes.")
	mSnapshots  = counter("snapshots_installed", "Number of snapshots received from other nodes and installed.")
	mChunks     = counter("snapshot_chunks_sent", "Number of snapshot chunks sent to other nodes.")
	mDataBytes  = gauge("data_bytes", "Size of the keys and their current values. Measured only if max_data_bytes is set.")
	mMaxData    = gauge("max_data_bytes", "The option max_data_bytes, if it is set.")
	mAlarm      = gauge("alarms", "1 while the named alarm is active.", "name")
	mIncidents  = gauge("incidents", "Number of incidents that no operator has acknowledged, by kind.", "kind")
	mConflicts  = gauge("conflicting_peers",
		"Number of peers whose history conflicts with that of this node, which has therefore stopped.")
	mProgress   = gauge("job_progress_ratio", "Progress of a background job, from 0 to 1.", "kind")
	mSessions   = gauge("client_connections", "Number of open client connections.")
	mWatchers   = gauge("watchers", "Number of clients watching a prefix on this node.")
	mWatchLimit = gauge("watchers_max", "Maximum number of concurrent native watchers of one client.")
	mWatchLag   = gauge("watcher_behind_instances", "Number of instances not yet sent to the slowest watcher.")
	mWatchWait  = gauge("watcher_behind_seconds", "Time for which the slowest watcher has had undelivered changes.")
	mWatchKept  = gauge("watch_history_instances", "Number of instances whose changes are retained so that watchers can resume.")
	mWatchStall = counter("watchers_stalled", "Number of watchers disconnected because they stopped reading.")
	mOpen       = gauge("port_connections", "Number of open connections, by port.", "port")
	mSlots      = gauge("port_connections_max", "Maximum number of concurrent connections, by port.", "port")
	mDisplaced  = counter("port_connections_displaced", "Number of connections evicted to admit new ones at the connection limit.", "port")
	mNoSlot     = counter("port_connections_refused", "Number of connections refused at the connection limit.", "port")
	mRefused    = counter("refused_input", "Number of inputs from other nodes that were rejected, by reason.", "reason")
	mTransport  = counter("peer_transport", "Peer traffic counters (frames, messages, bytes and errors), by kind.", "kind")
	mRoundTrip  = gauge("peer_round_trip_seconds", "Smoothed TCP round-trip time to the peer, as measured by the kernel.", "peer")
	mDaysLeft   = gauge("certificate_days_left", "Days until this node's certificate or its CA expires. Absent if TLS is disabled.")
	mHasUsers   = gauge("has_users", "1 if access control is enabled, or 0 if every client has full access.")
	mBadTLS     = counter("tls_handshakes_failed", "Number of connections refused before or during the TLS handshake.", "port")
	mPlaintext  = gauge("tls_clear_text_connections", "Number of open plaintext connections to a port that also accepts TLS.", "port")
	mConnected  = gauge("peer_connected", "1 if this node is connected to the peer.", "peer")
)

// Describe implements prometheus.Collector. It sends no descriptors, which makes the collector
// unchecked, because the set of exported series changes at run time.
func (m *collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m *collector) Collect(out chan<- prometheus.Metric) {
	c := scrape{out}
	c.value(mBuild, 1, m.version[:]...)
	c.value(mUpSince, float64(m.started.UnixMilli())/1e3)
	st := m.s.backend.Status()
	m.replica(c, &st)
	m.tolerance(c, &st)
	c.members(&st.Members)
	vitals := m.s.backend.Vitals()
	m.files(c, &st, &vitals)
	m.jobs(c, &vitals)
	c.backup(&st.Archive, m.s.cfg.BackupInterval)
	m.clients(c)
	c.admission(m.s.cfg.Gate.Stats())
	m.watchers(c)
	etcd := m.s.etcdPage(vitals.Store)
	c.etcd(etcd)
	m.etcdNames(c, etcd, &st, &vitals)
	m.peers(c, &st)
	m.protection(c, &st)
}

// scrape emits the metrics for a single scrape request.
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

// replica emits the metrics for leadership, votes and replication progress.
func (m *collector) replica(c scrape, st *replica.Status) {
	c.flag(mIsMaster, st.Serving)
	c.value(mLag, st.Lag.Seconds())
	if st.Master != "" || st.Vote == core.VoteCounts {
		c.flag(mHasMaster, st.Master != "")
	}
	c.flag(mVotes, st.Vote == core.VoteCounts)
	v := m.s.votes(st)
	c.value(mVotesLeft, float64(v.Left))
	c.value(mVotesNeed, float64(v.Needed))
	c.value(mVersion, float64(st.Protocol.Version), "cluster")
	c.value(mVersion, float64(st.Protocol.MaxVersion), "node")
	c.value(mElections, float64(st.Elections))
	c.value(mBallot, float64(st.Promised.Round))
	c.value(mLease, st.LeaseLeft.Seconds())
	c.value(mInFlight, float64(st.InFlight))
	c.value(mQueued, float64(st.Queued))
	c.value(mForwarding, float64(st.Forwarding))
	c.value(mResent, float64(st.Resent))
	c.value(mBatches, float64(st.Batches))
	c.value(mUpdates, float64(st.Updates))
	for kind, i := range map[string]core.Instance{"accepted": st.Last, "committed": st.Commit, "applied": st.Applied} {
		c.value(mIndex, float64(i), kind)
	}
}

// tolerance emits the fault tolerance that the verdict states. It emits nothing if a voter may be working although it
// cannot be queried, because a firewall or TLS setting of the client ports must not raise an alert.
func (m *collector) tolerance(c scrape, st *replica.Status) {
	if !st.Serving {
		return
	}
	cluster := m.s.recentSurvey()
	unknown := func(r diagnosis.Report) bool { return r.Voter && r.Connected && r.Response == nil }
	if !slices.ContainsFunc(cluster.Nodes, unknown) {
		c.value(mTolerated, float64(cluster.Tolerated()))
		c.value(mCritical, float64(len(cluster.Critical())))
	}
}

// scrub emits the metrics and alarms for the scrub and for repairs.
func (c scrape) scrub(st *replica.Status) {
	c.value(mScrubBytes, float64(st.Scrub.Bytes))
	c.value(mScrubPass, float64(st.Scrub.Passes))
	if st.Scrub.Period > 0 {
		c.value(mScrubDone, float64(st.Scrub.Done)/float64(st.Scrub.Total))
	}
	r := &st.Repair
	c.value(mFindings, float64(r.Log.Findings), "log")
	c.value(mFindings, float64(r.Store.Findings), "store")
	c.value(mRepairs, float64(r.Log.Repairs), "log")
	c.value(mRepairs, float64(r.Store.Repairs), "store")
	c.flag(mAlarm, r.Lost(), "lost_file")
	c.flag(mAlarm, r.Damaged(), "damaged")
}

// watchers emits the metrics for prefix watches.
func (m *collector) watchers(c scrape) {
	st := m.s.clients.WatchStats()
	c.value(mWatchers, float64(st.Watchers))
	c.value(mWatchLimit, float64(st.Limit))
	c.value(mWatchLag, float64(st.BehindInstances))
	c.value(mWatchWait, st.BehindSeconds)
	c.value(mWatchKept, float64(st.KeptInstances))
	c.value(mWatchStall, float64(st.Stalled))
}

// files emits the metrics for the log, the store and the disk, and most of the alarms.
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
	c.value(mClockSkew, st.Clock.Skew.Seconds())
	c.value(mDiscards, float64(st.Discards))
	c.value(mDiverged, float64(st.Diverged))
	c.value(mSnapshots, float64(st.Install.Done))
	c.value(mChunks, float64(st.ChunksSent))
	c.flag(mAlarm, st.Install.Failing(), "snapshot")
	c.flag(mAlarm, st.Vote.Lost(), "vote")
	c.incidents(st)
	c.flag(mAlarm, st.Ancestry.Conflict(), "conflict")
	c.value(mConflicts, float64(len(st.ConflictingPeers)))
	c.flag(mAlarm, st.DiskLow, "disk_low")
	c.flag(mAlarm, st.DiskFull, "disk_full")
	c.flag(mAlarm, st.Size.Exceeded, "size_limit")
	if st.Size.Limit > 0 {
		c.value(mDataBytes, float64(st.Size.Bytes))
		c.value(mMaxData, float64(st.Size.Limit))
	}
	c.scrub(st)
	c.flag(mAlarm, st.Verdict != core.VerdictNone, "diverged")
	c.flag(mAlarm, len(st.Log.Damage) > 0 || st.MaintenanceError != "", "log")
	for _, j := range vitals.Jobs {
		if j.Total > 0 {
			c.value(mProgress, j.Percent/100, j.Job)
		}
	}
}

// jobs emits the durations of the jobs that run on worker goroutines.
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

// clients emits the metrics for connections and client requests.
func (m *collector) clients(c scrape) {
	stats := m.s.clients.Stats()
	c.value(mSessions, float64(stats.Sessions))
	for port, p := range m.s.ports() {
		c.value(mOpen, float64(p.Open), port)
		c.value(mSlots, float64(p.Slots), port)
		c.value(mDisplaced, float64(p.Displaced), port)
		c.value(mNoSlot, float64(p.Refused), port)
	}
	for op, durations := range stats.Durations {
		c.histogram(mRequest, &durations, op.String())
	}
	for outcome, n := range stats.Requests {
		c.value(mRequests, float64(n), outcome.Op.String(), codeLabel(outcome.Code))
	}
}

// codeLabel converts a response code to a label value, for example "not_found".
func codeLabel(c command.Code) string { return strings.ReplaceAll(c.String(), " ", "_") }

// members emits the metrics for the cluster membership.
func (c scrape) members(m *core.Membership) {
	c.value(mMembers, float64(len(m.Voters)), "voter")
	c.value(mMembers, float64(len(m.Learners)), "learner")
	c.value(mEpoch, float64(m.Epoch))
	c.flag(mChanging, m.Joining != "" || m.Change.From != 0)
}

// peers emits the metrics for the traffic between nodes.
func (m *collector) peers(c scrape, st *replica.Status) {
	for reason, n := range st.Refused {
		c.value(mRefused, float64(n), reason)
	}
	stats := m.s.peers.Counters()
	for _, kind := range slices.Sorted(maps.Keys(stats)) {
		c.value(mTransport, float64(stats[kind]), kind)
	}
	for _, p := range m.s.peers.Peers() {
		if p.Expected() { // skip removed nodes, so that they do not trigger alerts
			c.flag(mConnected, p.Connected(), p.Name())
			if d, ok := p.RoundTrip(); ok {
				c.value(mRoundTrip, d.Seconds(), p.Name())
			}
		}
	}
}

// protection emits the metrics for certificates, TLS handshakes and access control.
func (m *collector) protection(c scrape, st *replica.Status) {
	p := m.s.membership(st).Protection // includes warnings about TLS failures with peers
	c.flag(mHasUsers, p.HasUsers)
	c.flag(mAlarm, len(p.Warnings) > 0, "certificate")
	if p.Certificate != nil {
		c.value(mDaysLeft, time.Until(p.Certificate.Expires).Hours()/24)
	}
	for name, port := range m.s.cfg.TLSPorts {
		stats := port.Stats()
		c.value(mBadTLS, float64(stats.Failed), name)
		c.value(mPlaintext, float64(stats.PlaintextOpen), name)
	}
}
