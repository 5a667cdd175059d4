package admin

import (
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// etcdMetric returns a metric that has exactly the given name. The kind of a histogram is untyped.
func etcdMetric(kind prometheus.ValueType, name, help string, labels ...string) metric {
	return metric{prometheus.NewDesc(name, help, labels, nil), kind}
}

const (
	asGauge     = prometheus.GaugeValue
	asCounter   = prometheus.CounterValue
	asHistogram = prometheus.UntypedValue
)

// The metrics that etcd's alert rules and dashboard use, with etcd's names, types, labels and units.
// A node exports them if it has an etcd port.
var (
	eHasLeader     = etcdMetric(asGauge, "etcd_server_has_leader", "1 if a master is known to this node.")
	eIsLeader      = etcdMetric(asGauge, "etcd_server_is_leader", "1 if this node is the master.")
	eLeaderChanges = etcdMetric(asCounter, "etcd_server_leader_changes_seen_total", "Number of changes of master that this node has seen.")
	eCommitted     = etcdMetric(asGauge, "etcd_server_proposals_committed_total", "Highest committed instance. An instance may hold many updates.")
	eApplied       = etcdMetric(asGauge, "etcd_server_proposals_applied_total", "Highest applied instance.")
	ePending       = etcdMetric(asGauge, "etcd_server_proposals_pending", "Number of updates from this node's etcd clients that are waiting for their result.")
	eFailed        = etcdMetric(asCounter, "etcd_server_proposals_failed_total", "Number of updates from this node's etcd clients that were not admitted to the log, or whose outcome is unknown.")

	eQuota   = etcdMetric(asGauge, "etcd_server_quota_backend_bytes", "Size of the store file plus the space that remains on the disk and below max_data_bytes.")
	eDBSize  = etcdMetric(asGauge, "etcd_mvcc_db_total_size_in_bytes", "Size of the store file.")
	eDBInUse = etcdMetric(asGauge, "etcd_mvcc_db_total_size_in_use_in_bytes", "Total size of the pages in use in the store file.")
	eFsync   = etcdMetric(asHistogram, "etcd_disk_wal_fsync_duration_seconds", "Time taken to append to the log and fsync it.")
	eCommit  = etcdMetric(asHistogram, "etcd_disk_backend_commit_duration_seconds", "Time taken by one step of writing a checkpoint to the store file.")

	ePeerSent      = etcdMetric(asCounter, "etcd_network_peer_sent_bytes_total", "Number of bytes sent to the peer.", "To")
	ePeerReceived  = etcdMetric(asCounter, "etcd_network_peer_received_bytes_total", "Number of bytes received from the peer.", "From")
	ePeerFailures  = etcdMetric(asCounter, "etcd_network_peer_sent_failures_total", "Number of messages to the peer that were dropped.", "To")
	ePeerRoundTrip = etcdMetric(asHistogram, "etcd_network_peer_round_trip_time_seconds", "Samples of the smoothed TCP round-trip time to the peer.", "To")

	eClientSent     = etcdMetric(asCounter, "etcd_network_client_grpc_sent_bytes_total", "Total size of the gRPC messages sent on etcd_port.")
	eClientReceived = etcdMetric(asCounter, "etcd_network_client_grpc_received_bytes_total", "Total size of the gRPC messages received on etcd_port.")
	eStarted        = etcdMetric(asCounter, "grpc_server_started_total", "Number of calls started on etcd_port.", "grpc_type", "grpc_service", "grpc_method")
	eHandled        = etcdMetric(asCounter, "grpc_server_handled_total", "Number of calls completed on etcd_port.", "grpc_type", "grpc_service", "grpc_method", "grpc_code")
	eHandling       = etcdMetric(asHistogram, "grpc_server_handling_seconds", "Time from the start of a unary call to its response.", "grpc_type", "grpc_service", "grpc_method")
)

// Metrics that common third-party dashboards use, and that have the same meaning as in etcd.
var (
	eServerVersion = etcdMetric(asGauge, "etcd_server_version",
		"1 for the etcd release that this node is compatible with.", "server_version")
	eClusterVersion = etcdMetric(asGauge, "etcd_cluster_version",
		"1 for the major and minor version of that etcd release.", "cluster_version")
	eIsLearner = etcdMetric(asGauge, "etcd_server_is_learner", "1 if this node does not vote.")

	eKeys      = etcdMetric(asGauge, "etcd_debugging_mvcc_keys_total", "Number of keys in the etcd key space.")
	eRevision  = etcdMetric(asGauge, "etcd_debugging_mvcc_current_revision", "Current revision of the etcd key space.")
	eCompacted = etcdMetric(asGauge, "etcd_debugging_mvcc_compact_revision", "Revision of the last compaction.")
	eWatchers  = etcdMetric(asGauge, "etcd_debugging_mvcc_watcher_total", "Number of etcd watchers on this node.")
)

// etcdNames emits the metrics that have etcd's names. It does nothing if the node has no etcd port.
func (m *collector) etcdNames(c scrape, p *EtcdPage, st *replica.Status, vitals *Vitals) {
	if p == nil || p.Port == nil {
		return
	}
	c.flag(eHasLeader, st.Master != "")
	c.flag(eIsLeader, st.Master == st.Name)
	c.value(eLeaderChanges, float64(st.MastersSeen))
	c.value(eCommitted, float64(st.Commit))
	c.value(eApplied, float64(st.Applied))
	c.value(ePending, float64(st.Forwarding))
	c.value(eFailed, float64(p.Port.FailedUpdates))
	c.flag(eIsLearner, !st.Voter)
	c.etcdVersions(p.Port.Version)
	c.etcdKeySpace(p)
	c.etcdStorage(st, vitals)
	m.etcdPeers(c)
	c.etcdCalls(p.Port)
}

func (c scrape) etcdVersions(release string) {
	c.value(eServerVersion, 1, release)
	if patch := strings.LastIndex(release, "."); patch >= 0 {
		c.value(eClusterVersion, 1, release[:patch])
	}
}

func (c scrape) etcdKeySpace(p *EtcdPage) {
	c.value(eKeys, float64(p.Keys))
	c.value(eRevision, float64(p.Revision))
	c.value(eCompacted, float64(p.Compacted))
	c.value(eWatchers, float64(p.Port.Watchers))
}

func (c scrape) etcdStorage(st *replica.Status, vitals *Vitals) {
	file := &vitals.Store.Tree
	c.value(eDBSize, float64(file.FileBytes))
	c.value(eDBInUse, float64(file.FileBytes)-float64(file.FreePages*tree.PageSize))
	if st.DiskFree > 0 || st.DiskLow { // otherwise the free space is unknown
		c.value(eQuota, float64(file.FileBytes)+float64(st.Capacity()))
	}
	now := time.Now()
	syncs, _ := vitals.JobTimes[replica.JobSync].Read(now)
	c.histogram(eFsync, &syncs)
	checkpoints, _ := vitals.JobTimes[replica.JobCheckpoint].Read(now)
	c.histogram(eCommit, &checkpoints)
}

func (m *collector) etcdPeers(c scrape) {
	members := m.s.backend.Status().Members
	for _, p := range m.s.peers.Peers() {
		if !p.Expected() { // skip removed nodes, so that they do not trigger alerts
			continue
		}
		id := strconv.FormatUint(members.ListedIDOf(p.Name()), 16)
		traffic := p.Traffic()
		c.value(ePeerSent, float64(traffic.BytesOut), id)
		c.value(ePeerReceived, float64(traffic.BytesIn), id)
		c.value(ePeerFailures, float64(traffic.Dropped), id)
		c.histogram(ePeerRoundTrip, &traffic.RoundTrips, id)
	}
}

func (c scrape) etcdCalls(st *backend.Stats) {
	c.value(eClientSent, float64(st.BytesOut))
	c.value(eClientReceived, float64(st.BytesIn))
	for _, m := range st.Methods {
		if m.Type == "" {
			continue
		}
		started := uint64(m.InFlight)
		for code, n := range m.Ended {
			started += n
			c.value(eHandled, float64(n), m.Type, m.Service, m.Method, code)
		}
		// The dashboard subtracts the handled streams from the started ones, so both must exist.
		if m.Ended["OK"] == 0 {
			c.value(eHandled, 0, m.Type, m.Service, m.Method, "OK")
		}
		c.value(eStarted, float64(started), m.Type, m.Service, m.Method)
		if m.Durations != nil {
			c.histogram(eHandling, m.Durations, m.Type, m.Service, m.Method)
		}
	}
}
