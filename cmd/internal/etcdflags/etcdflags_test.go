package etcdflags

import (
	"crypto/tls"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

var rewrite = flag.Bool("rewrite", false, "regenerate docs/reference/etcd-flags.md")

func translated(t *testing.T, line string, environ ...string) (cfg *config.Config, warnings string, err error) {
	s, err := parse(strings.Fields(line), environ)
	require.NoError(t, err)
	cfg, err = s.translate(machine{hostname: "box"})
	return cfg, strings.Join(s.warnings, "\n"), err
}

func TestAHeldProtocolVersionSelectsTheLayoutOfThePreviousRelease(t *testing.T) {
	for version, home := range map[string]string{"": "d/member", "9": "d/member", "8": "d"} {
		cfg, _, err := translated(t, "--data-dir=d --wal-dir=d/member/wal", "ARAKOON_OPTION_MAX_PROTOCOL_VERSION="+version)
		require.NoError(t, err)
		assert.Equal(t, home, cfg.Nodes[0].Home)
		assert.Equal(t, home, cfg.Nodes[0].TLogDir)
	}
}

func TestHistoryIsKeptUnlessAFlagLimitsIt(t *testing.T) {
	for line, want := range map[string][2]int64{
		"":                                {config.Off, 2 << 30},
		"--auto-compaction-retention 2":   {int64(2 * time.Hour), 2 << 30},
		"--auto-compaction-retention 30m": {int64(30 * time.Minute), 2 << 30},
		"--quota-backend-bytes 0":         {config.Off, 2 << 30},
		"--quota-backend-bytes -1":        {config.Off, config.Off},
		"--quota-backend-bytes 4096":      {config.Off, 4096},

		"--auto-compaction-mode revision --auto-compaction-retention 1": {config.Off, 2 << 30},
	} {
		cfg, _, err := translated(t, line)
		require.NoError(t, err)
		assert.Equal(t, want, [2]int64{int64(cfg.HistoryAge), cfg.HistoryBytes}, line)
	}
}

func TestFlagsOverrideVariablesAndEveryAdjustmentIsLogged(t *testing.T) {
	cfg, warnings, err := translated(t,
		"-name a --unsafe-no-fsync --advertise-client-urls http://[::]:1 --max-request-bytes 33554432",
		"ETCD_NAME=b", "ETCD_PROXY=off", "ETCD_FORCE_NEW_CLUSTER=0", "ETCD_CONFIG_FILE=", "ETCD_ROOT_PASSWORD=secret",
		"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s", "ETCD_CIPHER_SUITES=TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
		"ETCD_INITIAL_CLUSTER_STATE=existing")
	require.NoError(t, err)
	assert.True(t, cfg.ExplicitBootstrap)
	assert.Equal(t, "a.etcd/member", cfg.Nodes[0].Home)
	assert.Equal(t, []string{"http://box:1"}, cfg.Nodes[0].EtcdURLs)
	assert.Equal(t, 5*time.Second, cfg.Nodes[0].EtcdProgress)
	assert.Equal(t, []uint16{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256}, cfg.TLS.Protocol.Suites)
	for _, text := range []string{"--unsafe-no-fsync is ignored", "ETCD_ROOT_PASSWORD", "host name box", "using 10485760"} {
		assert.Contains(t, warnings, text)
	}
	assert.NotContains(t, warnings, "secret")
}

func TestBadValuesAndUnenforcedRestrictionsAreRefusedByName(t *testing.T) {
	for _, line := range []string{
		"--force-new-cluster", "--client-cert-allowed-hostname h", "--client-crl-file f", "--peer-crl-file f",
		"--host-whitelist h", "--cors h", "--enable-grpc-gateway=false", "--cipher-suites none", "--tls-min-version 1",
		"--client-cert-auth --listen-client-urls http://a:1", "--trusted-ca-file f --listen-client-http-urls http://a:1",
		"--peer-client-cert-auth --listen-peer-urls http://a:1", "--peer-trusted-ca-file f --listen-peer-urls http://a:1",
		"--peer-cert-allowed-cn n --listen-peer-urls http://a:1",
		"--peer-cert-allowed-hostname h --listen-peer-urls https://a:1 --peer-auto-tls",
		"--client-cert-auth --listen-client-urls https://a:1 --auto-tls",
		"--client-cert-auth --listen-client-urls https://a:1 --cert-file c --key-file k",
		"--listen-peer-urls https://a:1,http://b:1 --peer-auto-tls", "--listen-peer-urls unix://a",
		"--listen-client-urls http://a:1,https://a:1 --auto-tls", "--listen-client-urls https://a:1",
		"--listen-client-urls ,", "--listen-client-urls unix://", "--listen-client-urls http://a:0",
		"--listen-peer-urls http://a:65536", "--auth-token other",
		"--listen-metrics-urls https://a:1", "--name ../a", "--initial-cluster other=http://a:1", "--initial-cluster =",
		"--initial-cluster default=http://a:1,b=http://0.0.0.0:1", "--initial-cluster default=https://a:1",
		"--initial-cluster default=http://a:1,b=http://a:1", "--initial-cluster default=http://a:1,default=http://a:2",
		"--initial-cluster-state old", "--max-txn-ops -1", "--quota-backend-bytes 2GB", "--auto-compaction-retention -1",
	} {
		_, _, err := translated(t, line)
		name, _, _ := strings.Cut(strings.Fields(line)[0], "=")
		assert.ErrorContains(t, err, name, line)
	}
}

func TestFlagsWithoutAnEffectOnlyWarn(t *testing.T) {
	for _, line := range []string{
		"--peer-trusted-ca-file f --peer-client-cert-auth", "--trusted-ca-file f --listen-client-urls unix://s",
		"--auto-tls --listen-client-urls http://a:1", "--auth-token jwt,pub-key=f",
		"--auto-tls --listen-client-urls https://a:1 --cert-file c --key-file k",
	} {
		cfg, warnings, err := translated(t, line)
		require.NoError(t, err, line)
		assert.NotEmpty(t, warnings, line)
		assert.Nil(t, cfg.TLS.PeerRule, line)
	}
}

func TestATokenLifetimeWithoutAUnitIsRefusedAsInEtcd(t *testing.T) {
	_, _, err := translated(t, "--auth-token jwt,ttl=30")
	assert.ErrorContains(t, err, "ttl must be a duration")
	_, _, err = translated(t, "--auth-token jwt,ttl=")
	assert.NoError(t, err)
}

func TestTLSIsChosenForEachClientURL(t *testing.T) {
	cfg, _, err := translated(t, "--cert-file c --key-file k --trusted-ca-file ca --auth-token jwt,ttl=10m "+
		"--listen-client-urls http://127.0.0.1:1,https://a:2,unix:///s,unixs://t --listen-client-http-urls https://a:3")
	require.NoError(t, err)
	assert.Equal(t, []string{"127.0.0.1:1", "a:2", "unix:///s", "unix://t", "a:3"}, cfg.Nodes[0].Listen.Etcd)
	assert.Equal(t, []string{"127.0.0.1:1", "unix:///s"}, cfg.TLS.Plaintext)
	assert.Equal(t, []string{"http://127.0.0.1:1", "https://a:2", "unix:///s", "unixs://t"}, cfg.Nodes[0].EtcdURLs)
	assert.Equal(t, 2, cfg.Nodes[0].EtcdPort)
	assert.Equal(t, 10*time.Minute, cfg.EtcdTokenTTL)
	assert.True(t, cfg.Nodes[0].FixedTokenTTL)
}

func translatedFile(t *testing.T, text, line string) (*config.Config, string, error) {
	path := filepath.Join(t.TempDir(), "etcd.yml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	s, err := parse(strings.Fields(line), []string{"ETCD_CONFIG_FILE=" + path})
	if err != nil {
		return nil, "", err
	}
	cfg, err := s.translate(machine{hostname: "box"})
	return cfg, strings.Join(s.warnings, "\n"), err
}

func TestAFileMeansTheSameAsItsFlagsAndReplacesTheCommandLine(t *testing.T) {
	got, warnings, err := translatedFile(t, `
name: first
name: 1.10
quota-backend-bytes: 8.589934592e+09
listen-client-urls: https://a:1
listen-peer-urls: https://a:2
log-outputs: [stdout, file]
watch-progress-notify-interval: 5000000000
auto-compaction-retention: 1
discovery:
proxy: off
force-new-cluster: no
client-cert-auth: true
unknown: {a: b}
client-transport-security: {cert-file: c, key-file: k}
peer-transport-security:
  {cert-file: p, key-file: q, trusted-CA-file: ca, client-cert-auth: yes, allowed-cn: [x, y], allowed-hostname: }
`, "--data-dir other")
	require.NoError(t, err)
	want, _, err := translated(t, "--name 1.10 --quota-backend-bytes 8589934592 "+
		"--listen-client-urls https://a:1 --listen-peer-urls https://a:2 "+
		"--log-outputs stdout,file --watch-progress-notify-interval 5s --auto-compaction-retention 1 --cert-file c "+
		"--key-file k --peer-cert-file p --peer-key-file q --peer-trusted-ca-file ca --peer-cert-allowed-cn x,y")
	require.NoError(t, err)
	assert.Equal(t, want, got)
	for _, text := range []string{"--data-dir has no effect", "key unknown", "key client-cert-auth"} {
		assert.Contains(t, warnings, text)
	}
}

func TestAllowedNamesAreKeptWhole(t *testing.T) {
	const file = "listen-peer-urls: https://a:1\npeer-transport-security: {cert-file: c, key-file: k, trusted-ca-file: f, "
	for value, want := range map[string][]string{`["a b, c", d]`: {"a b, c", "d"}, `"a b,c"`: {"a b", "c"}} {
		cfg, _, err := translatedFile(t, file+"allowed-cn: "+value+"}", "")
		require.NoError(t, err)
		assert.Equal(t, want, cfg.TLS.PeerRule.Names)
	}
}

func TestABadFileAndItsUnenforcedRestrictionsAreRefused(t *testing.T) {
	for text, reason := range map[string]string{
		"": "empty", "a: [": "etcd.yml", "- name": "etcd.yml",
		"name: {a: b}": "etcd.yml:1: name", "force-new-cluster: maybe": "force-new-cluster",
		"peer-transport-security: on":                        "peer-transport-security",
		"Force-New-Cluster: true":                            "cluster recover",
		"client-transport-security: {allowed-cn: [a]}":       "client-cert-allowed-cn",
		"client-transport-security: {allowed-hostname: [a]}": "client-cert-allowed-hostname",
		"discovery-config: {discovery-token: a}":             "discovery-token",
	} {
		_, _, err := translatedFile(t, text, "")
		assert.ErrorContains(t, err, reason, text)
	}
}

const pageHeader = `# Flags of etcd

<!-- Generated by "go test ./cmd/internal/etcdflags -rewrite". -->

This table shows how [arakoon etcd](etcd-drop-in.md) treats each flag of etcd 3.5 to 3.7, with or without the prefix
"experimental-". Flags override variables. A flag that is listed as refused may still be set to its default value.
A number outside the range of its
[option](configuration.md) is replaced by the nearest limit, with a warning.

| Flags | Treatment | Effect or reason |
|---|---|---|
`

func TestTheReferencePageIsCurrent(t *testing.T) {
	const path = "../../../docs/reference/etcd-flags.md"
	page := []byte(pageHeader)
	for _, g := range groups {
		names := strings.Fields(regexp.MustCompile(`=\S*`).ReplaceAllString(g.flags, ""))
		page = fmt.Appendf(page, "| `--%s` | %s | %s |\n", strings.Join(names, "`, `--"), g.treatment, g.text)
	}
	if *rewrite {
		require.NoError(t, os.WriteFile(path, page, 0o644))
	}
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, string(page), string(text), "run this test with -rewrite")
}

func TestANodeKeepsItsEntryInTheInitialClusterUnlessItHasMoved(t *testing.T) {
	resolves := func(a, b string) bool { return a == "pod messaging=1" && b == "10.0.0.1 messaging=1" }
	for _, test := range []struct {
		entry, advertised string
		hasData, alone    bool
		want              string
	}{
		{entry: "pod", advertised: "10.0.0.1", want: "pod"},
		{entry: "pod", advertised: "10.0.0.2", want: "pod"},
		{entry: "pod", advertised: "10.0.0.1", alone: true, want: "pod"},
		{entry: "pod", advertised: "10.0.0.1", hasData: true, want: "pod"},
		{entry: "pod", advertised: "0.0.0.0", hasData: true, want: "pod"},
		{entry: "pod", advertised: "10.0.0.2", hasData: true, want: "pod,10.0.0.2"},
		{entry: "pod", advertised: "10.0.0.1", hasData: true, alone: true, want: "pod,10.0.0.1"},
		{entry: "pod", advertised: "other", hasData: true, want: "other"},
		{entry: "10.0.0.1", advertised: "10.0.0.2", hasData: true, want: "10.0.0.2"},
	} {
		self := config.Node{IPs: []string{test.advertised}, MessagingPort: 1}
		listed := config.Node{IPs: []string{test.entry}, MessagingPort: 1}
		newSettings().reconcilePeerURLs(&self, &listed, test.alone, machine{hasData: test.hasData, sameEndpoint: resolves})
		require.Equal(t, test.want, strings.Join(self.IPs, ","), "%+v", test)
	}
}
