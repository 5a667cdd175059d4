package admin

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// EtcdPage is the section of a StatusPage that describes this node's copy of the etcd key space and
// its etcd port.
type EtcdPage struct {
	Revision     int64          `json:"revision"` // 0 if the "revisions" feature is disabled
	Compacted    int64          `json:"compacted_revision"`
	Keys         int64          `json:"keys"`
	Leases       int64          `json:"leases"`
	HistoryBytes int64          `json:"history_bytes"`
	Restoring    bool           `json:"restoring"`
	Port         *backend.Stats `json:"port,omitempty"` // nil if the node has no etcd_port
}

// etcdPage builds the etcd section of the status. It returns nil if the etcd key space is disabled
// and the node has no etcd port.
func (s *Server) etcdPage(store *kvstore.Stats) *EtcdPage {
	n := &store.MVCC
	p := &EtcdPage{Revision: n.Revision, Compacted: n.Compacted, Keys: n.Keys, Leases: n.Leases, HistoryBytes: n.HistoryBytes, Restoring: n.Restoring}
	if s.cfg.EtcdStats != nil {
		p.Port = new(s.cfg.EtcdStats())
	} else if p.Revision == 0 {
		return nil
	}
	return p
}

var incompleteEtcd = remedy.Message{Problem: "etcd clients are refused because the etcd key space is incomplete",
	Next: remedy.Do("restore another backup")}

// String returns a one-line summary for operators.
func (p *EtcdPage) String() string {
	keys := fmt.Sprintf("etcd: revision %d, %d keys, %d leases", p.Revision, p.Keys, p.Leases)
	switch {
	case p.Revision == 0:
		return "etcd clients are refused. Next: arakoon cluster features --enable revisions"
	case p.Restoring:
		return incompleteEtcd.String()
	case p.Port == nil:
		return keys + ", no etcd_port"
	default:
		return fmt.Sprintf("%s, %d watchers on this node", keys, p.Port.Watchers)
	}
}

// Metrics of the etcd key space (first group) and the etcd port (second group). Each group is
// exported only if the node has the corresponding feature.
var (
	mRevision     = gauge("etcd_revision", "Latest revision that this node has applied.")
	mCompacted    = gauge("etcd_compacted_revision", "Oldest revision that can be read, or 0 before the first compaction.")
	mEtcdKeys     = gauge("etcd_keys", "Number of keys in the etcd key space.")
	mEtcdLeases   = gauge("etcd_leases", "Number of etcd leases.")
	mHistoryBytes = gauge("etcd_history_bytes", "Size of the old versions and events in the etcd key space.")
	mRestoring    = gauge("etcd_restoring", "1 while etcd clients are refused because a restore has not finished.")

	mEtcdCalls        = counter("etcd_calls", "Number of completed calls and streams on etcd_port, by gRPC status code. Forwarded calls are counted on the node that the client is connected to.", "method", "code")
	mEtcdInFlight     = gauge("etcd_calls_under_way", "Number of in-flight calls and open streams on etcd_port.", "method")
	mEtcdDuration     = histogram("etcd_call_duration_seconds", "Time from the start of a unary call to its response.", "method")
	mEtcdOpen         = gauge("etcd_connections", "Number of open connections to etcd_port. They count towards the connection limit of the client port.")
	mEtcdWatchers     = gauge("etcd_watchers", "Number of watchers across all streams on etcd_port.")
	mEtcdBuffered     = gauge("etcd_buffered_bytes", "Memory for requests and responses on all client ports. See arakoon_admission_held for details.", "kind")
	mEtcdFailedLogins = counter("etcd_logins_failed", "Number of logins on etcd_port that were refused for a wrong password or an unknown user.")
	mEtcdEvicted      = counter("etcd_connections_evicted", "Number of stalled transfers that were ended on all client ports. See arakoon_admission_stalls_total for details.")
)

// etcd emits the etcd metrics. It does nothing if p is nil.
func (c scrape) etcd(p *EtcdPage) {
	if p != nil && p.Revision > 0 {
		c.value(mRevision, float64(p.Revision))
		c.value(mCompacted, float64(p.Compacted))
		c.value(mEtcdKeys, float64(p.Keys))
		c.value(mEtcdLeases, float64(p.Leases))
		c.value(mHistoryBytes, float64(p.HistoryBytes))
		c.flag(mRestoring, p.Restoring)
	}
	if p != nil && p.Port != nil {
		c.etcdPort(p.Port)
	}
}

func (c scrape) etcdPort(st *backend.Stats) {
	c.value(mEtcdOpen, float64(st.Connections))
	c.value(mEtcdWatchers, float64(st.Watchers))
	c.value(mEtcdBuffered, float64(st.RequestBytes), "requests")
	c.value(mEtcdBuffered, float64(st.ResponseBytes), "answers")
	c.value(mEtcdFailedLogins, float64(st.FailedLogins))
	c.value(mEtcdEvicted, float64(st.Evicted))
	for _, m := range st.Methods {
		c.value(mEtcdInFlight, float64(m.InFlight), m.Name)
		for code, n := range m.Ended {
			c.value(mEtcdCalls, float64(n), m.Name, code)
		}
		if m.Durations != nil {
			c.histogram(mEtcdDuration, m.Durations, m.Name)
		}
	}
}
