package config

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var rewrite = flag.Bool("rewrite", false, "rewrite docs/reference/configuration.md from the table of options")

// node returns a complete node section, followed by more.
func node(name string, port int, more ...string) string {
	return fmt.Sprintf("[%s]\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nhome = /d/%s\nlog_level = info\n%s\n",
		name, port, port+10, name, strings.Join(more, "\n"))
}

const global = "[global]\ncluster = a, b\ncluster_id = ricky\n"

func load(t *testing.T, text string) (*Config, []Warning, error) {
	t.Helper()
	return Load(write(t, text))
}

func write(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "c.ini")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestLoadReadsAServersFile(t *testing.T) {
	cfg, warnings, err := load(t, strings.Join([]string{
		"[global]", "cluster = a, b", "cluster_id = ricky", "lease_period = 0x2", "tlog_max_entries = 50_000",
		"tlog_max_size = 1_000_000", "",
		node("b", 4020, "tlog_dir = /t", "log_dir = /l", "admin_port = 4090", "admin_ip = ::1"),
		node("l", 4040, "learner = true", "datacentre = west"),
		"[a]", "ip = 127.0.0.1, ::1", "client_port = 4000", "messaging_port = 4001", "home = /d/a", "log_level = WARNING",
		"log_sinks = console:, file:///x/y.log, rel.log",
	}, "\n"))
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, "ricky", cfg.ClusterID)
	require.Equal(t, 2*time.Second, cfg.LeasePeriod)
	require.Equal(t, 50000, cfg.TLogMaxEntries)
	require.EqualValues(t, 1000000, cfg.TLogMaxSize)
	require.Equal(t, []string{"a", "b", "l"}, cfg.Names(), "voters in the order of cluster, then learners")

	a, b, l := cfg.Node("a"), cfg.Node("b"), cfg.Node("l")
	require.Equal(t, []string{"127.0.0.1", "::1"}, a.IPs)
	require.Equal(t, []Sink{{Console: true}, {Path: "/x/y.log"}, {Path: "rel.log"}}, a.LogSinks)
	require.Equal(t, slog.LevelWarn, a.LogLevel)
	require.Equal(t, "/d/a", a.TLogDir, "home is the default")
	require.Equal(t, []any{"/t", "/l", 4090, "::1"}, []any{b.TLogDir, b.LogDir, b.AdminPort, b.AdminIP})
	require.Equal(t, []Sink{{Path: "/l/b.log"}}, b.LogSinks)
	require.True(t, l.Learner)
	require.False(t, a.Learner)
	require.Equal(t, "west", l.Datacentre)
	require.Nil(t, cfg.Node("x"))
}

func TestLeasePeriodDefaultsToFastOnlyWithAnEtcdPort(t *testing.T) {
	native := node("a", 4000) + node("b", 4020)
	etcd := node("a", 4000, "etcd_port = 2379") + node("b", 4020, "etcd_port = 2380")
	for _, row := range []struct {
		name, text string
		want       time.Duration
	}{
		{"Arakoon's default", native, 10 * time.Second},
		{"milliseconds", "lease_period_ms = 500\n" + native, 500 * time.Millisecond},
		{"etcd ports", etcd, 750 * time.Millisecond},
		{"etcd port on a learner only", native + node("l", 4040, "learner = true", "etcd_port = 2379"), 750 * time.Millisecond},
		{"etcd ports and seconds", "lease_period = 10\n" + etcd, 10 * time.Second},
		{"etcd ports and milliseconds", "lease_period_ms = 1500\n" + etcd, 1500 * time.Millisecond},
	} {
		cfg, _, err := load(t, global+row.text)
		require.NoError(t, err, row.name)
		require.Equal(t, row.want, cfg.LeasePeriod, row.name)
	}
}

func TestOverriddenLeasePeriodCausesAWarning(t *testing.T) {
	cfg, warnings, err := load(t, global+"lease_period = 10\nlease_period_ms = 500\n"+node("a", 4000)+node("b", 4020))
	require.NoError(t, err)
	require.Equal(t, 500*time.Millisecond, cfg.LeasePeriod)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0].Text, "lease_period = 10 has no effect")
}

func TestDiskTimeoutBelowTheLeasePeriodCausesAWarning(t *testing.T) {
	nodes := node("a", 4000) + node("b", 4020)
	cfg, warnings, err := load(t, global+"lease_period = 1\ndisk_timeout = 3s\n"+nodes)
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, 3*time.Second, cfg.DiskTimeout)

	_, warnings, err = load(t, global+"disk_timeout = 3s\n"+nodes)
	require.NoError(t, err)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0].Text, "disk_timeout = 3s: using 10s")
}

func TestLoadRefusesWhatArakoonRefuses(t *testing.T) {
	a, b := node("a", 4000), node("b", 4020)
	without := func(section, key string) string {
		var kept []string
		for _, line := range strings.Split(section, "\n") {
			if !strings.HasPrefix(line, key+" ") {
				kept = append(kept, line)
			}
		}
		return strings.Join(kept, "\n")
	}
	for _, c := range []struct {
		name, text, want string
		code             int
	}{
		{"no global", a, "there is no section [global]", ExitSyntax},
		{"no cluster_id", "[global]\ncluster = a\n" + a, "config has no cluster_id", ExitConfig},
		{"incarnation", global + "cluster_incarnation = 5A0C\n" + a + b, "cluster_incarnation = 5A0C: must be 8 lower-case hexadecimal digits", ExitConfig},
		{"no cluster", "[global]\ncluster_id = x\n" + a, "missing: global cluster", ExitConfig},
		{"no section", global + a, ":2: Can't find config section for: b; add a section [b]", ExitConfig},
		{"twice", "[global]\ncluster = a, a\ncluster_id = x\n" + a, "node a is listed twice", ExitConfig},
		{"no ip", global + a + without(b, "ip"), "missing: b ip; add ip = … to section [b]", ExitConfig},
		{"no client_port", global + a + without(b, "client_port"), "missing: b client_port", ExitConfig},
		{"no messaging_port", global + a + without(b, "messaging_port"), "missing: b messaging_port", ExitConfig},
		{"no home", global + a + without(b, "home"), "missing: b home", ExitConfig},
		{"no log_level", global + a + without(b, "log_level"), "missing: b log_level", ExitConfig},
		{"neither address nor name", global + a + strings.Replace(b, "127.0.0.1", "192.168.1.300", 1), "ip = 192.168.1.300: neither an address nor a host name", ExitConfig},
		{"address with a port", global + a + strings.Replace(b, "127.0.0.1", "10.0.0.1:4000", 1), "Ports belong in client_port", ExitConfig},
		{"port too high", global + a + strings.Replace(b, "4020", "70000", 1), "client_port = 70000: must be between 1 and 65535", ExitConfig},
		{"port no number", global + a + strings.Replace(b, "4020", "http", 1), "client_port = http: not an integer", ExitSyntax},
		{"same port", global + a + strings.Replace(b, "4020", "4010", 1), "client_port of node b (127.0.0.1 port 4010) conflicts with messaging_port of node a", ExitConfig},
		{"bad bool", global + a + b + "learner = yes", "learner = yes: neither true nor false", ExitSyntax},
		{"bad bool without effect", global + a + b + "laggy = yes", "laggy = yes: neither true nor false", ExitSyntax},
		{"bad float without effect", global + a + b + "collapse_slowdown = slow", "not a number", ExitSyntax},
		{"lease", global + "lease_period = 0\n" + a + b, "lease_period = 0: must be between 1 and 3600", ExitConfig},
		{"lease with a unit", global + "lease_period = 500ms\n" + a + b, "lease_period = 500ms: must be a whole number of seconds", ExitConfig},
		{"fractional lease", global + "lease_period = 0.75\n" + a + b, "lease_period = 0.75: must be a whole number of seconds", ExitConfig},
		{"comment after a list", strings.Replace(global, "a, b", "a, b # mine", 1) + a + b, `cluster: "#" is parsed as a list element, not as a comment; put the comment on a line of its own`, ExitSyntax},
		{"disk timeout", global + "disk_timeout = 500ms\n" + a + b, "disk_timeout = 500ms: must be between 1s and 1h", ExitConfig},
		{"token TTL with a unit", global + "etcd_auth_token_ttl = 500ms\n" + a + b, "500ms: must be between 1s", ExitConfig},
		{"lease in ms", global + "lease_period_ms = 7\n" + a + b, "lease_period_ms = 7: must be between 100 and 3600000", ExitConfig},
		{"unknown master", global + "master = z\n" + a + b, "'z' needs to have a config section [z]", ExitConfig},
		{"two kinds of masters", global + "master = a\npreferred_masters = a\n" + a + b, "'master' and 'preferred_masters' are incompatible", ExitConfig},
		{"quorum", global + "quorum = 3\n" + a + b, "fixed quorum should be 1 <= 3 <= 2", ExitConfig},
		{"tls version", global + "tls_version = 1.4\n" + a + b, `Invalid "tls_version" setting`, ExitConfig},
		{"tls halves", global + a + b + "tls_cert = /c", "b: both tls_cert and tls_key should be provided", ExitConfig},
		{"fsync", global + a + b + "fsync = true\nfsync_entries = 5", "fsync is deprecated", ExitConfig},
		{"compressor", global + a + b + "tlog_compression = zip", "no compressor named zip", ExitConfig},
		{"log section", global + a + b + "log_config = logs", "Could not find log section logs", ExitConfig},
		{"batch section", global + a + b + "batched_transaction_config = x", "Could not find batched transaction section x", ExitConfig},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg, _, err := load(t, c.text)
			require.ErrorContains(t, err, c.want)
			require.Nil(t, cfg)
			var e *Error
			require.True(t, errors.As(err, &e))
			require.Equal(t, c.code, e.Code)
			require.NotEmpty(t, e.Next)
		})
	}
}

func TestOptionsWithoutEffectGetAWarning(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"misspelt key", "cleint_port = 3", "cleint_port in [b] is unknown and has no effect (did you mean client_port?)"},
		{"unlike anything", "frobnicate = 3", "frobnicate in [b] is unknown and has no effect"},
		{"wrong section", "cluster_id = 3", "cluster_id in [b] is unknown and has no effect (it belongs in [global])"},
		{"inert", "laggy = true", "laggy in [b] is ignored. The server never drops messages deliberately"},
		{"inert and as is", "laggy = false", ""},
		{"fsync as is", "fsync = true", ""},
		{"tools only", "wrapper = nice", ""},
		{"text after a number", "admin_port = 4099x", `admin_port = 4099: "x" after the number is ignored`},
		{"comment after a number", "admin_port = 4099 # mine", ""},
		{"blank in a path", "tlog_dir = /my dir", "tlog_dir = /my: the text after the first space is ignored"},
		{"quotes", `tlog_dir = "/t"`, `tlog_dir = "/t": the quotes are part of the value`},
		{"repeated key", "home = /other", "home is repeated later in [b]: only the last value is used"},
		{"unknown level", "log_level = depug", "log_level = depug: unknown level, using debug"},
		{"redis", "log_sinks = redis://h/k", "log_sinks: redis://h/k is ignored"},
		{"unused section", "[bb]\nip = 127.0.0.1", "section [bb] is unused: it is not listed in cluster and does not set learner = true (did you mean b?)"},
		{"batch section", "batched_transaction_config = t\n[t]\nmax_entries = 3", "max_entries in [t] is ignored"},
		{"log section", "log_config = t\n[t]\npaxso = info", "paxso in [t] is unknown and has no effect (did you mean paxos?)"},
		{"nursery", "[nursery]\ncluster_id = k\ncluster = k0\n[k0]\nip = 127.0.0.1\nclient_port = 1", "cluster in [nursery] is ignored. Nurseries are not supported"},
		{"repeated section", node("b", 4060), "section [b] is repeated later: only the last occurrence is used"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, warnings, err := load(t, global+node("a", 4000)+node("b", 4020)+c.text+"\n")
			require.NoError(t, err)
			var texts []string
			for _, w := range warnings {
				require.NotZero(t, w.Line)
				require.Regexp(t, `c\.ini:\d+: `, w.String())
				texts = append(texts, w.Text)
			}
			if c.want == "" {
				require.Empty(t, texts)
			} else {
				require.Contains(t, strings.Join(texts, "\n"), c.want)
			}
		})
	}
}

// The documented example must work unchanged.
func TestTheDocumentedExampleLoadsWithoutWarnings(t *testing.T) {
	cfg, warnings, err := load(t, example())
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Len(t, cfg.Nodes, 3)
}

// The address 127.0.0.1 refers to a different host on each machine.
func TestNodesOnDifferentMachinesMayUseTheSamePorts(t *testing.T) {
	at := func(a, b string) string {
		return global + strings.Replace(node("a", 4000, "admin_port = 4020"), "127.0.0.1", a, 1) +
			strings.Replace(node("b", 4000, "admin_port = 4020"), "127.0.0.1", b, 1)
	}
	for _, b := range []string{"192.168.1.11", "fe80::11", "b.example.org", "192.168.1.11, 10.0.0.2"} {
		_, _, err := load(t, at("192.168.1.10, 10.0.0.1", b))
		require.NoError(t, err, b)
		_, _, err = load(t, strings.ReplaceAll(at("192.168.1.10, 10.0.0.1", b), "admin_port", "admin_ip = 0.0.0.0\nadmin_port"))
		require.NoError(t, err, b)
	}
	_, _, err := load(t, strings.Replace(strings.Replace(at("192.168.1.10", "192.168.1.10"), "4000", "4001", 1), "4010", "4011", 1))
	require.ErrorContains(t, err, "admin_port of node b (127.0.0.1 port 4020) conflicts with admin_port of node a", "one machine")
	_, _, err = load(t, at("localhost", "localhost"))
	require.ErrorContains(t, err, "use different ports")
	_, warnings, err := load(t, at("localhost", "192.168.1.11"))
	require.NoError(t, err)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0].Text, "cannot reach node a")
	_, warnings, err = load(t, at("0.0.0.0", "192.168.1.11"))
	require.NoError(t, err)
	require.Empty(t, warnings)
}

func TestLoadClient(t *testing.T) {
	file := write(t, global+"tls_ca_cert = /x\n[a]\nip = 127.0.0.1\nclient_port = 1\n[b]\nip = ::1\nclinet_port = 3\nclient_port = 2\n")
	cfg, warnings, err := LoadClient("file://" + file)
	require.NoError(t, err)
	require.Equal(t, "ricky", cfg.ClusterID)
	require.Equal(t, 2, cfg.Node("b").ClientPort)
	require.Len(t, warnings, 1, "only the misspelt key: %v", warnings)
	require.Contains(t, warnings[0].Text, "did you mean client_port?")

	_, _, err = LoadClient(write(t, global+"[a]\nip = 127.0.0.1\n[b]\nip = ::1\n"))
	require.ErrorContains(t, err, "missing: a client_port")
	_, _, err = LoadClient(write(t, "[x]\ny = 1"))
	require.ErrorContains(t, err, "[global]")
}

func TestLocations(t *testing.T) {
	for in, want := range map[string]string{"x/y": "x/y", "file:///x/y": "/x/y"} {
		got, err := LocalPath(in)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for in, want := range map[string]string{
		"etcd://h:1/x": "local file only", "arakoon://c/k?ini=/x": "local file only", "http://h/x": "unknown protocol:http",
	} {
		_, _, err := Load(in)
		require.ErrorContains(t, err, want)
	}
	_, _, err := LoadClient(filepath.Join(t.TempDir(), "none.ini"))
	require.ErrorContains(t, err, "none.ini: no such file; specify the configuration file with --config")
}

// TestConfigurationPageIsCurrent compares docs/reference/configuration.md with the table.
func TestConfigurationPageIsCurrent(t *testing.T) {
	const name = "../../docs/reference/configuration.md"
	if *rewrite {
		require.NoError(t, os.WriteFile(name, []byte(page()), 0o644))
	}
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, page(), string(text), "run: go test ./realnet/config -rewrite")
}

// The table has one row per option. It includes all 68 options of the OCaml Arakoon, and marks the
// extensions.
func TestTableOfOptions(t *testing.T) {
	seen := map[string]bool{}
	arakoon := 0
	for _, o := range Options {
		name := o.Section.String() + o.Key
		require.False(t, seen[name], name)
		seen[name] = true
		require.NotEmpty(t, o.Description, name)
		if !o.Extension {
			arakoon++
		}
	}
	// The table lists lease_period for node sections only so that the warning can explain why it
	// has no effect. The OCaml Arakoon has no such option.
	require.Equal(t, 68+1, arakoon)
}
