package config

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// serverConfig reads and validates all options.
func (l *loader) serverConfig() (*Config, error) {
	cfg, global := l.global()
	if l.err != nil {
		return nil, l.err
	}
	l.readFields(SectionGlobal, global, &cfg.Settings, new(NodeSettings), false)
	cfg.MaxValueBytes = l.maxValueBytes(global)
	for i := range cfg.Nodes {
		l.node(&cfg.Nodes[i], global)
	}
	// Clients of etcd expect a failover of about a second. A file of the OCaml Arakoon has no
	// etcd_port, and keeps the period that it has always had.
	if cfg.servesEtcd() {
		cfg.LeasePeriod = core.FastLease
	}
	l.timing(cfg, global)
	l.backup(cfg, global)
	l.checkGlobal(global)
	for _, n := range cfg.Nodes {
		l.checkNodeChoices(l.file.Section(n.Name))
	}
	l.tls(cfg, global)
	l.initialAdmin(cfg, global)
	l.roles(cfg, global)
	l.checkAddresses(cfg)
	l.checkValues(cfg)
	l.lint(cfg)
	if l.err != nil {
		return nil, l.err
	}
	return cfg, nil
}

// clientConfig reads and validates only the options that clients need.
func (l *loader) clientConfig() (*Config, error) {
	cfg, global := l.global()
	if l.err != nil {
		return nil, l.err
	}
	for i := range cfg.Nodes {
		l.address(&cfg.Nodes[i], l.file.Section(cfg.Nodes[i].Name))
	}
	l.tls(cfg, global)
	l.backupDestination(cfg, global)
	l.lint(cfg)
	if l.err != nil {
		return nil, l.err
	}
	return cfg, nil
}

// ColocatedIDRule describes the names that ValidColocatedID accepts.
const ColocatedIDRule = "a name other than arakoon, of up to 64 letters, digits, _ and -, that does not begin with -"

var colocatedID = regexp.MustCompile(`^\w[\w-]{0,63}$`)

// ValidColocatedID reports whether a cluster ID can be part of the names of files and of a systemd unit without
// escaping. The ID "arakoon" is excluded, because arakoon.ini is the file of a cluster that is not colocated.
func ValidColocatedID(id string) bool { return colocatedID.MatchString(id) && id != "arakoon" }

// global reads the cluster's identity and its list of nodes. The nodes are those named by the
// cluster option, followed by any other sections that set learner = true.
func (l *loader) global() (*Config, *Section) {
	cfg := &Config{File: l.file.Name, Settings: Settings{LeasePeriod: core.DefaultLease}}
	global := l.file.Section("global")
	if global == nil {
		l.fail(0, ExitSyntax, "there is no section [global]", "add it, with cluster and cluster_id")
		return nil, nil
	}
	cfg.ClusterID = l.string(global, "cluster_id")
	if cfg.ClusterID == "" {
		l.fail(global.Line, ExitConfig, "config has no cluster_id", "add cluster_id = … to section [global]")
	}
	cfg.Colocated = l.bool(global, "colocated")
	if cfg.Colocated && !ValidColocatedID(cfg.ClusterID) {
		l.fail(l.line(global, "colocated"), ExitConfig,
			fmt.Sprintf("colocated = true, but cluster_id = %s cannot name files and a service", cfg.ClusterID),
			"use "+ColocatedIDRule)
	}
	l.clientFields(cfg, global)
	cfg.ClientHosts = l.clientHosts(global)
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
		l.fail(l.line(global, "cluster"), ExitConfig, fmt.Sprintf("%d nodes are configured, but at most %d are allowed", len(cfg.Nodes), core.MaxSeats), "remove some nodes")
	}
	return cfg, global
}

// clientFields reads the fields that clients need too.
func (l *loader) clientFields(cfg *Config, global *Section) {
	l.readFields(SectionGlobal, global, &cfg.Settings, new(NodeSettings), true)
	if cfg.ClusterIncarnation != "" && !incarnation.MatchString(cfg.ClusterIncarnation) {
		l.fail(l.line(global, "cluster_incarnation"), ExitConfig, fmt.Sprintf("cluster_incarnation = %s: must be 8 lower-case hexadecimal digits", cfg.ClusterIncarnation),
			"copy the line that arakoon status prints, or remove this line until the cluster has been bootstrapped")
	}
}

// maxValueBytes reads the maximum size of a value. The option can only lower the built-in limit,
// because every node must be able to apply any update that another node has accepted.
func (l *loader) maxValueBytes(global *Section) int {
	const key, builtIn = "__tainted_max_value_size", 8 << 20
	size := l.number(global, key)
	if size > builtIn {
		l.warn(l.line(global, key), "%s = %d: using %d, because the limit can only be lowered (values in a sequence may be larger)", key, size, builtIn)
	}
	return int(min(size, builtIn))
}

// timing reads the lease period, and compares it with the disk timeout. lease_period_ms overrides
// lease_period.
func (l *loader) timing(cfg *Config, global *Section) {
	if e, ok := global.Lookup("lease_period"); ok {
		// Reject units such as "ms" or "m", which would otherwise be ignored so that the number is
		// read as seconds. A fraction of a second gets the same advice.
		if _, unit, err := parseInt(e.Value); err == nil && (strings.HasPrefix(unit, "m") || strings.HasPrefix(unit, ".") && strings.HasPrefix(e.Value, "0.")) {
			l.fail(e.Line, ExitConfig, "lease_period = "+e.Value+": must be a whole number of seconds without a unit", "write seconds, or lease_period_ms = … for milliseconds")
		}
	}
	seconds := l.number(global, "lease_period")
	if seconds > 0 {
		cfg.LeasePeriod = time.Duration(seconds) * time.Second
	}
	if seconds >= core.MinLease.Milliseconds() {
		l.warn(l.line(global, "lease_period"), "lease_period = %d is in seconds, so a failover takes %v: for milliseconds, write lease_period_ms = %[1]d", seconds, cfg.LeasePeriod)
	}
	if ms := l.number(global, "lease_period_ms"); ms > 0 {
		cfg.LeasePeriod = time.Duration(ms) * time.Millisecond
		if seconds > 0 && seconds*1000 != ms {
			l.warn(l.line(global, "lease_period"), "lease_period = %d has no effect, because lease_period_ms = %d overrides it", seconds, ms)
		}
	}
	if cfg.DiskTimeout != 0 && cfg.DiskTimeout < cfg.LeasePeriod {
		l.warn(l.line(global, "disk_timeout"), "disk_timeout = %v: using %v, because it cannot be shorter than the lease period", cfg.DiskTimeout, cfg.LeasePeriod)
	}
}

// address reads a node's IP addresses and the ports that clients connect to.
func (l *loader) address(n *Node, s *Section) {
	n.IPs = l.list(s, "ip")
	if len(n.IPs) == 0 {
		l.missing(s, "ip")
	}
	for _, ip := range n.IPs {
		if !validHost(ip) {
			l.fail(l.line(s, "ip"), ExitConfig, fmt.Sprintf("ip = %s: neither an address nor a host name", ip), "write an IPv4 or IPv6 address, or a host name that all nodes can resolve. Ports belong in client_port and messaging_port")
		}
	}
	n.ClientPort = l.port(s, "client_port")
	n.AdminPort = int(l.number(s, "admin_port"))
	n.AdminIP = l.string(s, "admin_ip")
	n.EtcdPort = int(l.number(s, "etcd_port"))
	n.EtcdURLs = l.etcdURLs(n, s)
	n.Listen.Admin = l.listen(s, "admin", n.AdminPort)
	if n.AdminIP == "" && !address.OnlyLoopback(address.Listen{Admin: n.Listen.Admin}.Hosts()) {
		n.AdminIP = "0.0.0.0" // makes clients dial the node's ip
	}
}

// incarnation matches a cluster incarnation, the random ID generated at bootstrap, as formatted by
// core.Incarnation.String.
var incarnation = regexp.MustCompile(`^[0-9a-f]{8}$`)

// hostName matches a host name. The last label must contain a letter, so that a malformed IPv4
// address does not match.
var hostName = regexp.MustCompile(`^([A-Za-z0-9_-]+\.)*[A-Za-z0-9_-]*[A-Za-z][A-Za-z0-9_-]*$`)

func (l *loader) port(s *Section, key string) int {
	if _, ok := s.Lookup(key); !ok {
		l.missing(s, key)
	}
	return int(l.number(s, key))
}

// node reads all options in a node's section.
func (l *loader) node(n *Node, global *Section) {
	s := l.file.Section(n.Name)
	l.address(n, s)
	n.MessagingPort = l.port(s, "messaging_port")
	n.Listen.Client = l.listen(s, "client", n.ClientPort)
	n.Listen.Messaging = l.listen(s, "messaging", n.MessagingPort)
	n.Listen.Etcd = l.listen(s, "etcd", n.EtcdPort)
	if len(n.Listen.Client) > 0 && n.ClientPort == n.EtcdPort {
		l.fail(l.line(s, "client_listen"), ExitConfig, "client_listen has no effect, because client_port equals etcd_port",
			"use etcd_listen for both protocols, or use different ports")
	}
	n.Datacentre = l.string(s, "datacentre")
	n.Home = l.string(s, "home")
	if n.Home == "" {
		l.missing(s, "home")
	}
	l.dirs(n, s)
	l.readFields(SectionGlobal, global, new(Settings), &n.NodeSettings, false)
	l.readFields(SectionNode, s, new(Settings), &n.NodeSettings, false)
	l.compression(n, s, global)
	n.Witness = l.bool(s, "witness")
	if l.string(s, "log_level") == "" {
		l.missing(s, "log_level")
	}
	n.LogLevel = l.level(s, "log_level")
	l.sinks(n, s)
	l.componentLevels(n, s)
	n.CrashLogs = []string{filepath.Join(n.LogDir, n.Name)}
	l.crashLogs(n, s)
}

func (l *loader) crashLogs(n *Node, s *Section) {
	if paths := l.list(s, "crash_log_sinks"); len(paths) > 0 {
		n.CrashLogs = paths
	}
}

// componentLevels reads the per-component log levels from the section named by log_config.
func (l *loader) componentLevels(n *Node, s *Section) {
	levels := l.file.Section(l.string(s, "log_config"))
	if levels == nil {
		return
	}
	n.LogLevels = map[string]slog.Level{}
	for _, component := range keysOf(SectionLog) {
		if l.string(levels, component) != "" {
			n.LogLevels[component] = l.level(levels, component)
		}
	}
}

// level returns the value of a log level option. As in the OCaml Arakoon, an unknown name selects
// the debug level.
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
	l.warn(l.line(s, key), "%s = %s: unknown level, using debug", key, name)
	return slog.LevelDebug
}

// sinks reads the log_sinks option, which defaults to NODE.log in the node's log directory.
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
			l.warn(l.line(s, "log_sinks"), "log_sinks: %s is ignored: only files and console: are supported", sink)
		}
	}
	if len(n.LogSinks) == 0 {
		n.LogSinks = []Sink{{Path: filepath.Join(n.LogDir, n.Name+".log")}}
	}
}

// checkAddresses rejects configurations in which two listeners use the same address and port.
// Addresses such as 127.0.0.1 and 0.0.0.0 exist on every machine, so they conflict only between
// nodes that appear to run on the same machine.
func (l *loader) checkAddresses(cfg *Config) {
	taken := map[string]string{}
	claim := func(n *Node, ip, key string, port int) {
		if port == 0 {
			return
		}
		at := fmt.Sprintf("%s port %d", ip, port)
		for _, machine := range n.machines(ip) {
			if other, ok := taken[machine+at]; ok {
				l.fail(n.Line, ExitConfig, fmt.Sprintf("%s of node %s (%s) conflicts with %s", key, n.Name, at, other), "use different ports or, if the nodes run on different machines, set ip to each machine's address")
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
			if n.EtcdPort != n.ClientPort { // one port can serve both protocols
				claim(n, ip, "etcd_port", n.EtcdPort)
			}
		}
		claim(n, n.AdminHost(), "admin_port", n.AdminPort)
	}
}

// machines returns the key prefixes under which a listener on ip is checked for port conflicts. A
// loopback or wildcard address conflicts only within one machine, so the node's own addresses serve
// as prefixes to identify that machine. If ip is an ordinary address or the machine cannot be
// identified, the only prefix is "", which covers the whole cluster.
func (n *Node) machines(ip string) []string {
	if !onEveryMachine(ip) || slices.ContainsFunc(address.Dialable(n.IPs), onEveryMachine) {
		return []string{""}
	}
	var names []string
	for _, own := range address.Dialable(n.IPs) {
		names = append(names, own+" ")
	}
	return names
}

// onEveryMachine reports whether ip is a loopback or wildcard address.
func onEveryMachine(ip string) bool { return address.Loopback(ip) || address.Wildcard(ip) }

// checkGlobal rejects the invalid settings in [global] that the OCaml Arakoon also rejects.
func (l *loader) checkGlobal(global *Section) {
	master := l.string(global, "master")
	voters := l.list(global, "cluster")
	if master != "" && !slices.Contains(voters, master) {
		l.fail(l.line(global, "master"), ExitConfig, fmt.Sprintf("'%s' needs to have a config section [%s]", master, master), "choose a node that is listed in cluster")
	}
	if master != "" && len(l.list(global, "preferred_masters")) > 0 {
		l.fail(l.line(global, "preferred_masters"), ExitConfig, "'master' and 'preferred_masters' are incompatible", "remove one of them")
	}
	if e, ok := global.Lookup("quorum"); ok {
		q, _, err := parseInt(e.Value)
		if err == nil && (q < 1 || q > int64(len(voters))) {
			l.fail(e.Line, ExitConfig, fmt.Sprintf("fixed quorum should be 1 <= %d <= %d", q, len(voters)), "remove it: the quorum is always a majority")
		}
	}
}

// checkNodeChoices rejects the settings in a node's section that the OCaml Arakoon rejects. This
// includes options that this server ignores, so that both servers agree on whether the file is
// valid.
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
		l.fail(l.line(s, "fsync"), ExitConfig, "fsync is deprecated, and cannot be combined with fsync_interval or fsync_entries", "remove it")
	}
}
