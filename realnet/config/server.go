package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// serverConfig builds the whole configuration.
func (l *loader) serverConfig() (*Config, error) {
	cfg, global := l.global()
	if l.err != nil {
		return nil, l.err
	}
	l.timing(cfg, global)
	cfg.TLogMaxEntries = int(l.int(global, "tlog_max_entries", 1, 1<<31-1))
	cfg.TLogMaxSize = l.int(global, "tlog_max_size", 1, 1<<40)
	cfg.MaxValueBytes = l.maxValueBytes(global)
	l.store(cfg, global)
	for i := range cfg.Nodes {
		l.node(&cfg.Nodes[i], global)
	}
	l.checkGlobal(cfg, global)
	l.tls(cfg, global)
	l.roles(cfg, global)
	l.checkAddresses(cfg)
	l.checkValues(cfg)
	l.lint(cfg)
	if l.err != nil {
		return nil, l.err
	}
	return cfg, nil
}

// clientConfig builds what clients read.
func (l *loader) clientConfig() (*Config, error) {
	cfg, global := l.global()
	if l.err != nil {
		return nil, l.err
	}
	for i := range cfg.Nodes {
		l.address(&cfg.Nodes[i], l.file.Section(cfg.Nodes[i].Name))
	}
	l.tls(cfg, global)
	l.lint(cfg)
	if l.err != nil {
		return nil, l.err
	}
	cfg.borrowCertificate()
	return cfg, nil
}

// global reads the cluster's identity and the names of its nodes: those that
// cluster lists, and the sections with learner = true.
func (l *loader) global() (*Config, *Section) {
	cfg := &Config{File: l.file.Name, LeasePeriod: core.DefaultLease}
	global := l.file.Section("global")
	if global == nil {
		l.fail(0, ExitSyntax, "there is no section [global]", "add it, with cluster and cluster_id")
		return nil, nil
	}
	cfg.ClusterID = l.string(global, "cluster_id")
	if cfg.ClusterID == "" {
		l.fail(global.Line, ExitConfig, "config has no cluster_id", "add cluster_id = … to section [global]")
	}
	cfg.ClusterIncarnation = l.string(global, "cluster_incarnation")
	if cfg.ClusterIncarnation != "" && !incarnation.MatchString(cfg.ClusterIncarnation) {
		l.fail(l.line(global, "cluster_incarnation"), ExitConfig, fmt.Sprintf("cluster_incarnation = %s: it has 8 digits, 0 to 9 and a to f", cfg.ClusterIncarnation),
			"copy the line that arakoon status prints, or remove this one until the cluster has been founded")
	}
	names := l.list(global, "cluster")
	if len(names) == 0 {
		l.missing(global, "cluster")
	}
	for _, name := range names {
		s := l.file.Section(name)
		switch {
		case s == nil:
			l.fail(l.line(global, "cluster"), ExitConfig, "Can't find config section for: "+name, fmt.Sprintf("add a section [%s]", name))
		case cfg.Node(name) != nil:
			l.fail(l.line(global, "cluster"), ExitConfig, fmt.Sprintf("node %s is listed twice", name), "remove one")
		default:
			cfg.Nodes = append(cfg.Nodes, Node{Name: name, Line: s.Line, Learner: l.bool(s, "learner")})
		}
	}
	for _, s := range l.file.Sections {
		if cfg.Node(s.Name) == nil && l.bool(s, "learner") {
			cfg.Nodes = append(cfg.Nodes, Node{Name: s.Name, Line: s.Line, Learner: true})
		}
	}
	if len(cfg.Nodes) > core.MaxSeats {
		l.fail(l.line(global, "cluster"), ExitConfig, fmt.Sprintf("%d nodes; at most %d are allowed", len(cfg.Nodes), core.MaxSeats), "remove some")
	}
	return cfg, global
}

// maxValueBytes reads the limit of a value. Every node must be able to apply what another one has
// let in, so a file can only lower it.
func (l *loader) maxValueBytes(global *Section) int {
	const key, builtIn = "__tainted_max_value_size", 8 << 20
	size := l.int(global, key, 1, 1<<62)
	if size > builtIn {
		l.warn(l.line(global, key), "%s = %d: %d counts, for the limit can only be lowered; a sequence may hold larger values", key, size, builtIn)
	}
	return int(min(size, builtIn))
}

// timing reads the lease.
func (l *loader) timing(cfg *Config, global *Section) {
	if e, ok := global.Lookup("lease_period"); ok {
		if _, unit, err := parseInt(e.Value); err == nil && strings.HasPrefix(unit, "m") { // it would be ignored
			l.fail(e.Line, ExitConfig, "lease_period = "+e.Value+": it is a number of seconds", "write seconds, or lease_period_ms = … for milliseconds")
		}
	}
	if s := l.int(global, "lease_period", 1, int64(core.MaxLease/time.Second)); s > 0 {
		cfg.LeasePeriod = time.Duration(s) * time.Second
	}
	low := core.MinLease.Milliseconds()
	high := core.MaxLease.Milliseconds()
	if ms := l.int(global, "lease_period_ms", low, high); ms > 0 {
		cfg.LeasePeriod = time.Duration(ms) * time.Millisecond
	}
}

// address reads what clients need of a node.
func (l *loader) address(n *Node, s *Section) {
	n.IPs = l.list(s, "ip")
	if len(n.IPs) == 0 {
		l.missing(s, "ip")
	}
	for _, ip := range n.IPs {
		if _, err := netip.ParseAddr(ip); err != nil && !hostName.MatchString(ip) {
			l.fail(l.line(s, "ip"), ExitConfig, fmt.Sprintf("ip = %s: neither an address nor a host name", ip), "write an IPv4 or IPv6 address, or a name that all nodes can look up; ports stand in client_port and messaging_port")
		}
	}
	n.ClientPort = l.port(s, "client_port")
	n.AdminPort = int(l.int(s, "admin_port", 1, 65535))
	n.AdminIP = l.string(s, "admin_ip")
	n.EtcdPort = int(l.int(s, "etcd_port", 1, 65535))
}

// incarnation is what core.Incarnation's String prints.
var incarnation = regexp.MustCompile(`^[0-9a-f]{8}$`)

// hostName is a name that may be looked up: its last part has a letter.
var hostName = regexp.MustCompile(`^([A-Za-z0-9_-]+\.)*[A-Za-z0-9_-]*[A-Za-z][A-Za-z0-9_-]*$`)

func (l *loader) port(s *Section, key string) int {
	if _, ok := s.Lookup(key); !ok {
		l.missing(s, key)
	}
	return int(l.int(s, key, 1, 65535))
}

// node reads a whole node section.
func (l *loader) node(n *Node, global *Section) {
	s := l.file.Section(n.Name)
	l.address(n, s)
	n.MessagingPort = l.port(s, "messaging_port")
	n.EtcdProgress = time.Duration(l.int(s, "etcd_progress_ms", 100, 3_600_000)) * time.Millisecond
	n.Datacentre = l.string(s, "datacentre")
	n.Home = l.string(s, "home")
	if n.Home == "" {
		l.missing(s, "home")
	}
	l.dirs(n, s)
	l.nodeStore(n, s, global)
	n.Witness = l.bool(s, "witness")
	if l.string(s, "log_level") == "" {
		l.missing(s, "log_level")
	}
	n.LogLevel = l.level(s, "log_level")
	l.sinks(n, s)
	l.componentLevels(n, s)
	n.CrashLogs = l.list(s, "crash_log_sinks")
	if len(n.CrashLogs) == 0 {
		n.CrashLogs = []string{filepath.Join(n.LogDir, n.Name)}
	}
	n.Reporting = time.Duration(cmp.Or(l.int(s, "reporting", 1, 1<<31-1), 300)) * time.Second
	n.HeadThrottling = l.factor(s, "head_copy_throttling")
}

// componentLevels reads the section that log_config names.
func (l *loader) componentLevels(n *Node, s *Section) {
	levels := l.file.Section(l.string(s, "log_config"))
	if levels == nil {
		return
	}
	n.LogLevels = map[string]slog.Level{}
	for _, component := range keysOf(PlaceLog) {
		if l.string(levels, component) != "" {
			n.LogLevels[component] = l.level(levels, component)
		}
	}
}

// level reads Arakoon's names; an unknown one means debug, as there.
func (l *loader) level(s *Section, key string) slog.Level {
	name := l.string(s, key)
	switch strings.ToLower(name) {
	case "info":
		return slog.LevelInfo
	case "notice":
		return LevelNotice
	case "warning":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	case "fatal":
		return LevelFatal
	case "debug", "":
		return slog.LevelDebug
	}
	l.warn(l.line(s, key), "%s = %s: unknown, so debug counts", key, name)
	return slog.LevelDebug
}

// sinks reads where log lines go.
func (l *loader) sinks(n *Node, s *Section) {
	list := l.list(s, "log_sinks")
	for _, sink := range list {
		scheme, rest, found := strings.Cut(sink, ":")
		switch {
		case !found:
			n.LogSinks = append(n.LogSinks, Sink{Path: sink})
		case scheme == "console":
			n.LogSinks = append(n.LogSinks, Sink{Console: true})
		case scheme == "file":
			n.LogSinks = append(n.LogSinks, Sink{Path: strings.TrimPrefix(rest, "//")})
		default:
			l.warn(l.line(s, "log_sinks"), "log_sinks: %s is accepted, without effect: only files and console: are served", sink)
		}
	}
	if len(n.LogSinks) == 0 {
		n.LogSinks = []Sink{{Path: filepath.Join(n.LogDir, n.Name+".log")}}
	}
}

// checkAddresses refuses two listeners on one address. Each machine has its own 127.0.0.1 and
// 0.0.0.0, so those collide only between nodes on one machine: nodes that share an ip.
func (l *loader) checkAddresses(cfg *Config) {
	taken := map[string]string{}
	claim := func(n *Node, ip, key string, port int) {
		if port == 0 {
			return
		}
		at := fmt.Sprintf("%s port %d", ip, port)
		for _, machine := range n.machines(ip) {
			if other, ok := taken[machine+at]; ok {
				l.fail(n.Line, ExitConfig, fmt.Sprintf("%s of node %s is %s, and so is %s", key, n.Name, at, other), "give each its own port, or, if they are on different machines, the ip of its machine")
			}
		}
		for _, machine := range n.machines(ip) {
			taken[machine+at] = key + " of node " + n.Name
		}
	}
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		for _, ip := range n.IPs {
			claim(n, ip, "client_port", n.ClientPort)
			claim(n, ip, "messaging_port", n.MessagingPort)
			claim(n, ip, "etcd_port", n.EtcdPort)
		}
		claim(n, n.AdminHost(), "admin_port", n.AdminPort)
	}
}

// machines returns the scopes in which a port on ip must be unique: the node's own addresses if ip
// exists on every machine and those don't, else one scope for the whole cluster.
func (n *Node) machines(ip string) []string {
	if !onEveryMachine(ip) || slices.ContainsFunc(n.IPs, onEveryMachine) {
		return []string{""}
	}
	var names []string
	for _, own := range n.IPs {
		names = append(names, own+" ")
	}
	return names
}

// onEveryMachine reports whether every machine has the address.
func onEveryMachine(ip string) bool {
	a, err := netip.ParseAddr(ip)
	return isLoopback(ip) || err == nil && a.IsUnspecified()
}

func isLoopback(ip string) bool {
	a, err := netip.ParseAddr(ip)
	return ip == "localhost" || err == nil && a.IsLoopback()
}

// checkGlobal refuses what Arakoon refuses in [global].
func (l *loader) checkGlobal(cfg *Config, global *Section) {
	master := l.string(global, "master")
	voters := l.list(global, "cluster")
	if master != "" && !slices.Contains(voters, master) {
		l.fail(l.line(global, "master"), ExitConfig, fmt.Sprintf("'%s' needs to have a config section [%s]", master, master), "name a node of cluster")
	}
	if master != "" && len(l.list(global, "preferred_masters")) > 0 {
		l.fail(l.line(global, "preferred_masters"), ExitConfig, "'master' and 'preferred_masters' are incompatible", "remove one of them")
	}
	if e, ok := global.Lookup("quorum"); ok {
		q, _, err := parseInt(e.Value)
		if err == nil && (q < 1 || q > int64(len(voters))) {
			l.fail(e.Line, ExitConfig, fmt.Sprintf("fixed quorum should be 1 <= %d <= %d", q, len(voters)), "remove it: a majority rules")
		}
	}
	for _, n := range cfg.Nodes {
		l.checkNodeChoices(l.file.Section(n.Name))
	}
}

// checkNodeChoices refuses what Arakoon refuses in a node section, also where
// the option has no effect here: the file is wrong on any server.
func (l *loader) checkNodeChoices(s *Section) {
	for _, key := range []string{"log_config", "batched_transaction_config"} {
		if ref := l.string(s, key); ref != "" && l.file.Section(ref) == nil {
			what := strings.TrimSuffix(strings.ReplaceAll(key, "_", " "), " config")
			l.fail(l.line(s, key), ExitConfig, fmt.Sprintf("Could not find %s section %s", what, ref), fmt.Sprintf("add a section [%s] or remove %s", ref, key))
		}
	}
	if c := l.string(s, "tlog_compression"); c != "" && !slices.Contains([]string{"snappy", "bz2", "none"}, c) {
		l.fail(l.line(s, "tlog_compression"), ExitConfig, "no compressor named "+c, "write snappy, bz2 or none")
	}
	_, old := s.Lookup("fsync")
	_, interval := s.Lookup("fsync_interval")
	_, entries := s.Lookup("fsync_entries")
	if old && (interval || entries) {
		l.fail(l.line(s, "fsync"), ExitConfig, "fsync is deprecated, and can't be combined with fsync_interval or fsync_entries", "remove it")
	}
}
