package admin

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// EtcdPage is the part of a StatusPage about etcd's clients: their key space as this node has it, and its port for them.
type EtcdPage struct {
	Revision     int64          `json:"revision"` // 0: the feature revisions is off
	Compacted    int64          `json:"compacted_revision"`
	Keys         int64          `json:"keys"`
	Leases       int64          `json:"leases"`
	HistoryBytes int64          `json:"history_bytes"`
	Restoring    bool           `json:"restoring"`
	Port         *backend.Stats `json:"port,omitempty"` // nil: the node has no etcd_port
}

// etcdPage returns nil if the node has neither the key space nor the port.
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

// String sums the page up for an operator.
func (p *EtcdPage) String() string {
	keys := fmt.Sprintf("etcd: revision %d, %d keys, %d leases", p.Revision, p.Keys, p.Leases)
	switch {
	case p.Revision == 0:
		return "etcd's clients are refused. Next: arakoon feature enable revisions"
	case p.Restoring:
		return "etcd's clients are refused until arakoon load has finished; run it again if it has ended"
	case p.Port == nil:
		return keys + ", no etcd_port"
	default:
		return fmt.Sprintf("%s, %d watchers", keys, p.Port.Watchers)
	}
}

// The metrics of a node that has the key space of etcd's clients, and of one that has their port.
var (
	mRevision     = gauge("etcd_revision", "Newest revision that this node has applied.")
	mCompacted    = gauge("etcd_compacted_revision", "Oldest revision that can be read; 0 before the first compaction.")
	mEtcdKeys     = gauge("etcd_keys", "Keys of etcd's clients.")
	mEtcdLeases   = gauge("etcd_leases", "Leases of etcd's clients.")
	mHistoryBytes = gauge("etcd_history_bytes", "Bytes of old versions and events in the store.")
	mRestoring    = gauge("etcd_restoring", "1 while etcd's clients are refused because a restore has not finished.")

	mEtcdCalls    = counter("etcd_calls", "Calls and streams on etcd_port that have ended, by gRPC's code; those passed on count where the client is.", "method", "code")
	mEtcdUnderWay = gauge("etcd_calls_under_way", "Calls that are not answered yet, and open streams.", "method")
	mEtcdDuration = histogram("etcd_call_duration_seconds", "From the beginning of a call to its answer; not for streams.", "method")
	mEtcdOpen     = gauge("etcd_connections", "Open connections to etcd_port; they count among those of the client port.")
	mEtcdWatchers = gauge("etcd_watchers", "Watchers on all streams of etcd_port.")
	mEtcdBuffered = gauge("etcd_buffered_bytes", "Bytes of requests and of answers that are held, beyond 64 KiB for each connection.", "kind")
	mEtcdEvicted  = counter("etcd_connections_evicted", "Connections that were ended because they held memory that others waited for.")
)

// etcd reports a page, which may be nil.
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
	c.value(mEtcdBuffered, float64(st.AnswerBytes), "answers")
	c.value(mEtcdEvicted, float64(st.Evicted))
	for _, m := range st.Methods {
		c.value(mEtcdUnderWay, float64(m.UnderWay), m.Name)
		for code, n := range m.Ended { // any order
			c.value(mEtcdCalls, float64(n), m.Name, code)
		}
		if m.Durations != nil {
			c.histogram(mEtcdDuration, m.Durations, m.Name)
		}
	}
}
