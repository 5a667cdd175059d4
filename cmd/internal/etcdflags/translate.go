package etcdflags

import (
	"cmp"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// machine holds the facts about this machine on which the translation depends.
type machine struct {
	hostname     string
	hasData      bool                   // etcd or Arakoon has run in the data directory
	sameEndpoint func(a, b string) bool // see address.SameResolvedEndpoint
}

const (
	defaultQuota = 2 << 30 // etcd's default for --quota-backend-bytes
)

var logLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
	"panic": config.LevelFatal, "fatal": config.LevelFatal,
}

func (s *settings) dataDir() string { return cmp.Or(s.get("data-dir"), s.get("name")+".etcd") }

func (s *settings) home() string { return filepath.Join(s.dataDir(), string(s.layout)) }

func (s *settings) tlogDir() string { return cmp.Or(s.walDir(), s.home()) }

// walDir returns the value of --wal-dir, or "" if it names etcd's default, which a conversion renames.
func (s *settings) walDir() string {
	if filepath.Clean(s.get("wal-dir")) == filepath.Join(s.dataDir(), recovery.EtcdLogDir) {
		return ""
	}
	return s.get("wal-dir")
}

// translate returns the configuration that the flags describe, whose first node is the local one. It performs no
// I/O except through m. The result does not pass through the format of a configuration file, in which a path cannot have spaces.
func (s *settings) translate(m machine) (*config.Config, error) {
	s.reportUnmapped()
	lease := s.number("election-timeout", config.RangeOf("lease_period_ms"))
	quota := s.quota()
	cfg := &config.Config{
		File:      "the configuration from etcd's flags", // for messages
		ClusterID: s.get("initial-cluster-token"),
		Settings: config.Settings{
			ExplicitBootstrap: choose(s, "initial-cluster-state", map[string]bool{"new": false, "existing": true}),
			LeasePeriod:       cmp.Or(time.Duration(lease)*time.Millisecond, core.FastLease),
			EnableEtcd:        true,
			EtcdLimits: config.EtcdLimits{
				MaxTxnOps:       int(s.number("max-txn-ops", config.RangeOf("etcd_max_txn_ops"))),
				MaxRequestBytes: int(s.number("max-request-bytes", config.RangeOf("etcd_max_request_bytes"))),
			},
			EtcdTokenTTL:  s.tokenTTL(),
			HistoryAge:    s.historyAge(),
			HistoryBytes:  cmp.Or(quota, defaultQuota),
			MaxDataBytes:  quota,
			SlowRequest:   s.duration("warning-unary-request-duration", "", time.Nanosecond, 24*time.Hour),
			CostlyRequest: s.duration("warning-apply-duration", "", time.Nanosecond, 24*time.Hour),
		},
		Nodes: []config.Node{s.localNode()},
	}
	s.translateTLS(cfg, m.hostname)
	s.translateClientURLs(cfg, m.hostname)
	s.translateMembers(cfg, m)
	if s.err != nil {
		return cfg, s.err
	}
	warnings, err := cfg.ApplyVariables(s.environ, s.setsOption)
	for _, w := range warnings {
		s.warn("%v", w)
	}
	s.chooseDirectories(cfg)
	return cfg, err
}

// setsOption is like isSet, but takes into account that --auth-token can replace --auth-token-ttl.
func (s *settings) setsOption(name string) bool {
	return s.isSet(name) || name == "auth-token-ttl" && strings.Contains(s.get("auth-token"), "ttl=")
}

// chooseDirectories sets the layout and the directories of the local node. They depend on s.directory, and on the
// settings in cfg, which must be complete.
func (s *settings) chooseDirectories(cfg *config.Config) {
	held := cfg.MaxProtocolVersion != 0 && cfg.MaxProtocolVersion < core.Version
	s.layout = s.directory.Layout(held)
	if held && s.layout == recovery.Nested {
		s.warn("the protocol version is held, but release 0.4.0 cannot use the existing files in %s", s.home())
	}
	n := &cfg.Nodes[0]
	n.Home = s.home()
	n.HeadDir = s.home()
	n.TLogDir = s.tlogDir()
	n.TLXDir = s.tlogDir()
}

// localNode returns the local node without its addresses and certificates. Its directories are provisional until
// chooseDirectories has run, and serve to check other settings against the whole data directory.
func (s *settings) localNode() config.Node {
	n := config.Node{
		Name: s.get("name"),
		Home: s.dataDir(), HeadDir: s.dataDir(), LogDir: s.dataDir(), TLogDir: s.tlogDir(), TLXDir: s.tlogDir(),
		CrashLogs: []string{filepath.Join(s.dataDir(), s.get("name"))},
		LogLevel:  choose(s, "log-level", logLevels),
		NodeSettings: config.NodeSettings{
			EtcdFlags:    true,
			NamesPeerURL: s.changed("initial-cluster"),
			EtcdProgress: s.duration("watch-progress-notify-interval", "", 100*time.Millisecond, time.Hour),
			Reporting:    config.Off,
			MaxLearners:  uint8(s.number("max-learners", config.Range{Min: 1, Max: core.MaxMembers})),

			FixedTokenTTL: strings.HasPrefix(s.get("auth-token"), "jwt"),
		},
	}
	for output := range strings.SplitSeq(s.get("log-outputs"), ",") {
		console := slices.Contains([]string{"default", "stderr", "stdout", "systemd/journal"}, output)
		n.LogSinks = append(n.LogSinks, config.Sink{Console: console, Path: output})
	}
	return n
}

// tokenTTL returns the lifetime of a login token, or 0 for the default.
func (s *settings) tokenTTL() time.Duration {
	const name = "auth-token"
	options := s.list(name)
	if !s.changed(name) || slices.Equal(options, []string{"simple"}) {
		return time.Duration(s.number("auth-token-ttl", config.Range{Min: 1, Max: 1e9})) * time.Second
	}
	if len(options) == 0 || options[0] != "jwt" {
		s.fail(name, "the value must begin with simple or jwt")
	}
	s.warn("--%s: only ttl is used, because Arakoon issues its own tokens", name)
	for _, option := range options {
		if text, found := strings.CutPrefix(option, "ttl="); found {
			ttl, err := time.ParseDuration(cmp.Or(text, "0"))
			if err != nil {
				s.fail(name, "ttl must be a duration with a unit, such as 5m")
			}
			return within(s, name, max(ttl, 0), time.Second, 1e9*time.Second)
		}
	}
	return 0
}

func (s *settings) historyAge() time.Duration {
	const retention = "auto-compaction-retention"
	if choose(s, "auto-compaction-mode", map[string]bool{"periodic": true, "revision": false}) {
		return cmp.Or(s.duration(retention, "h", time.Second, 10*365*24*time.Hour), config.Off)
	}
	if s.changed(retention) {
		s.warn("--%s is ignored in revision mode. History is compacted when it exceeds --quota-backend-bytes", retention)
	}
	return config.Off
}

// quota returns the value of --quota-backend-bytes, which is 0 by default, or config.Off.
func (s *settings) quota() int64 {
	const quota = "quota-backend-bytes"
	if n, _ := strconv.Atoi(s.get(quota)); n < 0 { // number reports a malformed value
		return config.Off
	}
	return s.number(quota, config.RangeOf("history_bytes"))
}
