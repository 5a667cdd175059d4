package server

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// foreignTLS trusts the cluster, and presents a certificate of another CA.
func foreignTLS(t *testing.T, l *securedCluster, name string) *tls.Config {
	other, err := authority.Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, other.Issue(authority.Subject{Name: name, Node: true}))
	cfg, err := client.LoadTLS(l.ca.CAPath(), other.CertPath(name), other.KeyPath(name))
	require.NoError(t, err)
	return cfg
}

func mutual(c *Config) { c.TLS.ValidateService = true }

func (l *securedCluster) logged(text string) {
	l.t.Helper()
	nettest.Eventually(l.t, text, func() bool { return strings.Contains(l.logs.String(), text) })
}

// The end-to-end suite "security" tests the whole matrix on real processes.
func TestTLS_AMistakeEndsACallAtOnce(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, mutual)
	require.NoError(t, l.ca.IssueUntil(authority.Subject{Name: "late"}, time.Now().Add(-time.Hour)))
	expired, err := client.LoadTLS(l.ca.CAPath(), l.ca.CertPath("late"), l.ca.KeyPath("late"))
	require.NoError(t, err)
	misled := l.tlsOf("alice")
	misled.ServerName = "n7"
	for _, c := range []struct {
		tls          *tls.Config
		client, node certs.Reason
	}{
		{nil, certs.PeerUsesTLS, certs.PeerUsesPlaintext},
		{l.tlsOf(""), certs.OwnMissing, certs.NoCertificate},
		{expired, certs.OwnExpired, certs.Expired},
		{foreignTLS(t, l, "alice"), certs.OwnUnknownCA, certs.UnknownCA},
		{misled, certs.WrongName, certs.OwnRefused},
	} {
		err := l.clientWith(c.tls).Set(testContext(t), "k", nil)
		require.ErrorIs(t, err, client.ErrTLS)
		require.ErrorContains(t, err, c.client.String())
		l.logged("refused a connection: " + c.node.String())
	}
	require.NoError(t, l.as("alice").Set(testContext(t), "k", nil))
}

// hello connects to n0's messaging port as n1, and returns the negotiated version.
func (l *securedCluster) hello(cfg *tls.Config) (version byte) {
	conn, err := certs.Dialer{TLS: cfg}.Dial(testContext(l.t), "n0", l.servers[0].PeerAddrs()[0].String())
	require.NoError(l.t, err)
	defer func() { _ = conn.Close() }()
	_, _ = conn.Write(handshake.AppendHello(nil, handshake.Hello{Oldest: core.Version, Newest: core.Version, Cluster: "ricky", From: "n1", To: "n0"}))
	if msg, _, err := handshake.Read(conn); err == nil {
		version, _, _ = handshake.DecodeWelcome(msg)
	}
	return version
}

func TestTLS_OnlyItsOwnCertificateAuthenticatesANode(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 3, nil)
	require.NoError(t, l.as("alice").Set(testContext(t), "k", nil))
	node := func(name string) *tls.Config {
		cfg, err := client.LoadTLS(l.ca.CAPath(), l.ca.CertPath(name), l.ca.KeyPath(name))
		require.NoError(t, err)
		return cfg
	}
	require.Equal(t, core.Version, l.hello(node("n1")))
	require.Zero(t, l.hello(node("n2")), "another node")
	require.Zero(t, l.hello(foreignTLS(t, l, "n1")), "another CA")
	require.Zero(t, l.hello(l.tlsOf("")), "no certificate")
	require.Zero(t, l.hello(nil), "plaintext")
	require.Zero(t, l.hello(l.tlsOf("n1")), "a user of that name")
	l.logged("the previous ones stay in use") // that has replaced n1's files
}

func TestTLS_CertificateExpiryIsReportedAndANewCertificateIsLoaded(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	daysLeft := func() int { return l.servers[0].Protection().Certificate.DaysLeft }
	require.Equal(t, 99, daysLeft())
	require.Empty(t, l.servers[0].Protection().Warnings)
	_, err := l.ca.Renew(time.Now().Add(30*24*time.Hour + time.Hour))
	require.NoError(t, err)
	l.logged("the certificate expires in 30 days")
	require.Equal(t, 30, daysLeft())
	_, metrics := l.https(t, nil, request{path: "/metrics"})
	require.Contains(t, metrics, "arakoon_certificate_days_left 30.0")
	require.Contains(t, metrics, `arakoon_alarms{name="certificate"} 1`)
}

func TestTLS_UnchangedCertificatesAreVerifiedOnceAMinuteAndWarningsAppearInTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expiry := time.Now().Add((certs.WarnDays+1)*24*time.Hour + 10*time.Second)
		ca, err := authority.Create(t.TempDir(), expiry)
		require.NoError(t, err)
		require.NoError(t, ca.Issue(authority.Subject{Name: "n0", Node: true}))
		p, err := openProtection(&Config{Name: "n0", TLS: TLS{Paths: certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath("n0"), Key: ca.KeyPath("n0")}}})
		require.NoError(t, err)
		problemsAfter := func(d time.Duration) string {
			time.Sleep(d)
			p.inspectFiles()
			return fmt.Sprint(p.certificate.Load().problems)
		}
		require.Equal(t, "[]", problemsAfter(time.Minute-time.Second), "the certificate was verified again")
		require.Contains(t, problemsAfter(time.Second), "expires in 30 days")

		require.NoError(t, os.Chmod(ca.KeyPath("n0"), 0o644))
		require.Contains(t, problemsAfter(0), "other users can read the private key")

		require.NotContains(t, problemsAfter(time.Until(expiry)-time.Second), "will refuse")
		require.Contains(t, problemsAfter(2*time.Second), "will refuse")
	})
}

// request sends a request to the admin port. Its path determines whether it is an admin request.
type request struct{ path, token, host, origin string }

// https sends a request to the address of n0's admin port, as curl with --cacert does.
func (l *securedCluster) https(t *testing.T, certificate *tls.Config, r request) (code int, body string) {
	method := http.MethodGet
	if strings.HasPrefix(r.path, "/handover") || r.path == "/serve-alone" {
		method = http.MethodPost
	}
	req, err := http.NewRequest(method, "https://"+l.servers[0].AdminAddr().String()+r.path, http.NoBody)
	require.NoError(t, err)
	req.Host = r.host
	req.Header.Set(admin.ClusterHeader, "ricky")
	if r.origin != "" {
		req.Header.Set("Origin", r.origin)
	}
	if r.token != "" {
		req.Header.Set("Authorization", "Bearer "+r.token)
	}
	bundle, _ := l.servers[0].protection.files.Last()
	cfg := &tls.Config{RootCAs: bundle.Pool, ServerName: "127.0.0.1"}
	if certificate != nil {
		cfg.GetClientCertificate = certificate.GetClientCertificate
	}
	resp, err := (&http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}).RoundTrip(req)
	require.NoError(t, err)
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return resp.StatusCode, string(text)
}

// adminRequestPath passes all checks of the caller and is then refused as wrong, with 400.
const adminRequestPath = "/handover?to=n9"

func TestAdminPort_WithoutUsers(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, mutual)
	alice := l.tlsOf("alice")
	for _, path := range []string{"/", "/internals", "/keys", "/key?key=k", "/statusz", "/metrics", "/debug/pprof/heap", adminRequestPath, "/readyz?verbose"} {
		code, body := l.https(t, nil, request{path: path})
		require.True(t, code == http.StatusUnauthorized || path == "/readyz?verbose", "%s: %d", path, code)
		require.NotRegexp(t, `ricky|\[.\]`, body, path)
		code, _ = l.https(t, alice, request{path: path})
		require.NotEqual(t, http.StatusUnauthorized, code, path)
	}
	code, _ := l.https(t, nil, request{path: "/livez"})
	require.Equal(t, http.StatusOK, code)

	_, port, _ := net.SplitHostPort(l.servers[0].AdminAddr().String())
	for r, want := range map[request]int{
		{path: adminRequestPath}: http.StatusBadRequest, {path: adminRequestPath, host: "localhost:" + port}: http.StatusBadRequest,
		{path: adminRequestPath, origin: "https://127.0.0.1:" + port}:                                  http.StatusBadRequest,
		{path: "/debug/pprof/heap", origin: "https://evil.example"}:                                    http.StatusForbidden,
		{path: adminRequestPath, origin: "https://evil.example"}:                                       http.StatusForbidden,
		{path: adminRequestPath, host: "evil.example:" + port, origin: "https://evil.example:" + port}: http.StatusForbidden,
	} {
		code, body := l.https(t, alice, r)
		require.Equal(t, want, code, "%+v: %s", r, body)
	}
}

func TestAdminPort_WithUsers(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	code, _ := l.https(t, nil, request{path: "/statusz"})
	require.Equal(t, http.StatusOK, code, "the client port is open to unauthenticated clients too")
	root, ctx := l.withAdminUser(), testContext(t)
	require.NoError(t, root.Admin().AddUser(ctx, "monitor"))
	old, err := root.Admin().NewToken(ctx, "monitor")
	require.NoError(t, err)
	monitor, err := root.Admin().NewToken(ctx, "monitor")
	require.NoError(t, err)
	rootToken, err := root.Admin().NewToken(ctx, "root")
	require.NoError(t, err)
	for _, c := range []struct {
		certificate *tls.Config
		token       string
		page, admin int
	}{
		{nil, "", http.StatusUnauthorized, http.StatusUnauthorized},
		{nil, old, http.StatusUnauthorized, http.StatusUnauthorized},
		{foreignTLS(t, l, "root"), "", http.StatusUnauthorized, http.StatusUnauthorized},
		{nil, monitor, http.StatusOK, http.StatusForbidden},
		{l.tlsOf("alice"), "", http.StatusOK, http.StatusForbidden},
		{nil, rootToken, http.StatusOK, http.StatusBadRequest},
		{l.tlsOf("root"), "", http.StatusOK, http.StatusBadRequest},
	} {
		code, _ := l.https(t, c.certificate, request{path: "/metrics", token: c.token})
		require.Equal(t, c.page, code)
		code, body := l.https(t, c.certificate, request{path: adminRequestPath, token: c.token})
		require.Equal(t, c.admin, code, body)
		require.True(t, code != http.StatusForbidden || strings.Contains(body, "lacks the role admin on all keys"), body)
		// This node does not wait for voters, so it refuses an authorized request as a conflict.
		code, body = l.https(t, c.certificate, request{path: "/serve-alone", token: c.token})
		require.Equal(t, c.admin == http.StatusBadRequest, code == http.StatusConflict, body)
		require.Contains(t, []int{c.admin, http.StatusConflict}, code, body)
	}
	l.logged(`order="hand over" user=monitor`)
	l.logged(`order="serve alone" user=monitor`)
	require.NoError(t, root.Set(ctx, "pin", []byte("4711")))
	require.Nil(t, l.rawAs("root").ask(t, wire.OpFlushStore, wire.AppendCommand(nil, wire.OpFlushStore)).Err)
	for token, shown := range map[string]bool{monitor: false, rootToken: true} {
		_, status := l.https(t, nil, request{path: "/statusz?content", token: token})
		require.Equal(t, shown, regexp.MustCompile(`"[0-9a-f]{32,}"`).MatchString(status), "digests in %s", status)
	}

	_, status := l.https(t, nil, request{path: "/statusz", token: monitor})
	backup := l.rawAs("root").ask(t, wire.OpGetDB, wire.AppendCommand(nil, wire.OpGetDB)).Bytes
	for _, token := range []string{old, monitor, rootToken} {
		hash := sha256.Sum256([]byte(token))
		for _, secret := range []string{token, string(hash[:]), hex.EncodeToString(hash[:])} {
			require.False(t, strings.Contains(l.logs.String()+status+string(backup), secret), "a token or its hash is in the log, the status or a backup")
		}
	}
}
