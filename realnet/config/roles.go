package config

import (
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Allowed ranges of the store and log options.
const (
	minCache      = 1 << 20 // in bytes
	maxCache      = 1 << 40
	minCheckpoint = 1 << 10 // in bytes of keys and values
	maxCheckpoint = 1 << 40
	maxRetention  = 1 << 50 // in bytes
	maxHistoryAge = 10 * 365 * 24 * time.Hour
)

// The highest values of the options etcd_max_txn_ops and etcd_max_request_bytes. They are within the fixed
// limits of package mvcc.
const (
	HighestEtcdTxnOps       = 10 << 10
	HighestEtcdRequestBytes = 10 << 20
)

// store reads the [global] options for checkpoints, log retention, the etcd key space and the scrub.
func (l *loader) store(cfg *Config, global *Section) {
	cfg.CheckpointEntries = int(l.int(global, "checkpoint_entries", 1, 1<<31-1))
	cfg.CheckpointBytes = l.size(global, "checkpoint_bytes", minCheckpoint, maxCheckpoint, 0)
	cfg.CheckpointPeriod = l.duration(global, "checkpoint_period", 10*time.Millisecond, 24*time.Hour)
	cfg.RetentionBytes = l.size(global, "log_retention", 0, maxRetention, -1)
	cfg.RetentionEntries = uint64(l.int(global, "log_retention_entries", 0, 1<<62))
	cfg.EnableEtcd = l.bool(global, "enable_etcd")
	cfg.EtcdTokenTTL = l.duration(global, "etcd_auth_token_ttl", time.Second, 1_000_000_000*time.Second)
	cfg.EtcdMaxTxnOps = int(l.int(global, "etcd_max_txn_ops", 1, HighestEtcdTxnOps))
	cfg.EtcdMaxRequestBytes = int(l.size(global, "etcd_max_request_bytes", 1<<10, HighestEtcdRequestBytes, 0))
	cfg.HistoryBytes = l.size(global, "history_bytes", 0, maxRetention, 0)
	cfg.HistoryAge = l.duration(global, "history_age", 0, maxHistoryAge)
	if _, set := global.Lookup("history_bytes"); set && cfg.HistoryBytes == 0 {
		cfg.HistoryBytes = -1
	}
	if _, set := global.Lookup("history_age"); set && cfg.HistoryAge == 0 {
		cfg.HistoryAge = -1
	}
	cfg.ScrubPeriod = l.duration(global, "scrub_period", 0, maxHistoryAge)
	if _, set := global.Lookup("scrub_period"); set && cfg.ScrubPeriod == 0 {
		cfg.ScrubPeriod = -1
	}
}

// dirs reads a node's directory options and applies their defaults.
func (l *loader) dirs(n *Node, s *Section) {
	first := func(fallback string, keys ...string) string {
		for _, key := range keys {
			if d := l.string(s, key); d != "" {
				return d
			}
		}
		return fallback
	}
	n.TLogDir = first(n.Home, "tlog_dir")
	n.TLXDir = first(n.TLogDir, "tlx_dir", "tlf_dir")
	n.HeadDir = first(n.TLXDir, "head_dir")
	n.LogDir = first(n.Home, "log_dir")
}

// maxConnections is the highest value of the option max_connections.
const maxConnections = 1 << 20

// nodeStore reads a node's page cache size, connection limit and log compression setting, taking
// the values in [global] into account.
func (l *loader) nodeStore(n *Node, s, global *Section) {
	n.StoreCache = l.size(s, "store_cache", minCache, maxCache, l.size(global, "store_cache", minCache, maxCache, 0))
	n.MaxConnections = int(l.int(s, "max_connections", 1, maxConnections))
	if n.MaxConnections == 0 {
		n.MaxConnections = int(l.int(global, "max_connections", 1, maxConnections))
	}
	on := true
	if _, set := global.Lookup("log_compression"); set {
		on = l.bool(global, "log_compression")
	}
	n.NoCompression = !on || l.bool(s, "disable_tlog_compression") || l.string(s, "tlog_compression") == "none"
}

// roles reads the options that determine which nodes may become master, read-only mode, and the
// quorum rule.
func (l *loader) roles(cfg *Config, global *Section) {
	master := l.string(global, "master")
	preferred := l.list(global, "preferred_masters")
	for _, name := range preferred {
		if cfg.Node(name) == nil {
			l.warn(l.line(global, "preferred_masters"), "preferred_masters: there is no node %s", name)
		}
	}
	cfg.Preferred = slices.DeleteFunc(preferred, func(name string) bool { return cfg.Node(name) == nil })
	switch {
	case master == "" && l.bool(global, "preferred_master"):
		l.warn(l.line(global, "preferred_master"), "preferred_master without master has no effect: name the node in master")
	case master != "" && l.bool(global, "preferred_master"):
		cfg.Preferred = []string{master}
	default:
		cfg.Master = master
	}
	cfg.StableFor = l.duration(global, "preferred_stable_for", time.Millisecond, 24*time.Hour)
	cfg.ReadOnly = l.bool(global, "readonly")
	if cfg.ReadOnly && (master != "" || len(preferred) > 0) {
		l.warn(l.line(global, "readonly"), "readonly has no effect together with master or preferred_masters, as in the OCaml Arakoon: updates are NOT refused")
		cfg.ReadOnly = false
	}
	l.checkElectable(cfg, global)
	l.quorumRule(cfg, global)
}

// checkElectable rejects contradictory node roles, and configurations in which no node can become
// master.
func (l *loader) checkElectable(cfg *Config, global *Section) {
	full := 0
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Learner && n.Witness {
			l.fail(n.Line, ExitConfig, fmt.Sprintf("node %s is both a learner and a witness", n.Name), "choose one: a witness votes, but a learner does not")
		}
		if n.Voter() && !n.Witness {
			full++
		}
		if (n.Name == cfg.Master || slices.Contains(cfg.Preferred, n.Name)) && (n.Learner || n.Witness) {
			l.fail(max(l.line(global, "master"), l.line(global, "preferred_masters")), ExitConfig,
				fmt.Sprintf("node %s cannot become master: it is %s", n.Name, n.kind()), "choose a voter that is not a witness")
		}
	}
	if full == 0 {
		l.fail(l.line(global, "cluster"), ExitConfig, "every voter is a witness, so no node can serve data or become master", "remove witness = true from at least one voter")
	}
}

// kind returns the node's role as a phrase for error messages, such as "a learner".
func (n *Node) kind() string {
	switch {
	case n.Learner:
		return "a learner"
	case n.Witness:
		return "a witness"
	}
	return "a full voter"
}

// quorumRule reads the quorum_rule option. The value "locality" makes every datacentre acknowledge
// each update. It therefore requires a datacentre for every voter, and a voter other than a witness
// in every datacentre.
func (l *loader) quorumRule(cfg *Config, global *Section) {
	switch rule := l.string(global, "quorum_rule"); rule {
	case "", core.RuleMajority.String():
		return
	case core.RuleLocality.String():
		cfg.Rule = core.RuleLocality
	default:
		l.fail(l.line(global, "quorum_rule"), ExitConfig, fmt.Sprintf("quorum_rule = %s: unknown rule", rule), "write majority or locality")
		return
	}
	full := map[string]bool{} // datacentres that have a voter other than a witness
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Voter() && n.Datacentre == "" {
			l.fail(n.Line, ExitConfig, fmt.Sprintf("quorum_rule = locality, but voter %s has no datacentre", n.Name), "add datacentre = … to its section")
		}
		full[n.Datacentre] = full[n.Datacentre] || n.Voter() && !n.Witness
	}
	// Iterate over the nodes instead of the map, so that the first error is deterministic.
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Voter() && !full[n.Datacentre] {
			l.fail(n.Line, ExitConfig, fmt.Sprintf("quorum_rule = locality, but all voters in datacentre %s are witnesses", n.Datacentre),
				"make one of its nodes a voter that is not a witness")
		}
	}
}
