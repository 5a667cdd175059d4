package config

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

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

// compression reads the three options that disable the compression of a node's log.
func (l *loader) compression(n *Node, s, global *Section) {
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
