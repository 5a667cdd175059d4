//go:build e2e

package dropin

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// A securedSite is a site whose clients use TLS, and are identified by a password or by a certificate.
type securedSite struct {
	*site
	// certificates holds the paths of the client certificates without their extension, by common name.
	certificates map[string]string
	ca           string
}

// newSecuredSite starts etcd with users and roles, and enables authentication. namesCount sets --client-cert-auth.
func newSecuredSite(t *testing.T, release etcdcluster.Release, size int, namesCount bool) *securedSite {
	s := &securedSite{site: &site{t: t, release: release, members: newMembers(t, size, "https", "http")},
		certificates: map[string]string{}, ca: certificate(t, "", "ca", "")}
	for _, name := range []string{"server", "root", "certified", "nobody"} {
		s.certificates[name] = certificate(t, s.ca, name, bothUsages)
	}
	for _, m := range s.members {
		m.setCertificate("", s.certificates["server"])
		m.set("TRUSTED_CA_FILE="+s.ca+".crt", fmt.Sprint("CLIENT_CERT_AUTH=", namesCount), "BCRYPT_COST=4")
	}
	s.serve(release.Etcd(t))
	for _, line := range []string{
		"user add root:rootpw", "user grant-role root root",
		"role add admin", "role grant-permission admin --prefix read app/",
		"user add anonymous:anonymouspw", "user grant-role anonymous admin",
		"role add drop", "role grant-permission drop --prefix write inbox/",
		// etcd stores the last grant beside the one before it, because another permission begins at the same key.
		"role add span", "role grant-permission span read b c", "role grant-permission span read b d",
		"role grant-permission span write b d",
		"user add app:apppw", "user grant-role app drop", "user grant-role app span",
		"user add certified --no-password", "user grant-role certified span",
		"put app/key value", "auth enable",
	} {
		s.must(s.members[0], "nobody", line)
	}
	return s
}

// serve starts a program on all members, and waits until they are ready.
func (s *securedSite) serve(binary string) {
	s.t.Helper()
	launchAs(binary, s.members...)
	for _, m := range s.members {
		m.waitReady()
	}
}

func (s *securedSite) serveArakoon() { s.serve(harness.NamedEtcd(s.t, harness.Binary(s.t))) }

// try runs etcdctl. A caller is either NAME:PASSWORD, or the name in a certificate.
func (s *securedSite) try(m *member, caller, line string) (string, error) {
	args := append(strings.Fields(line), "--endpoints", m.clients, "--cacert", s.ca+".crt", "--command-timeout=30s")
	if strings.Contains(caller, ":") {
		args = append(args, "--user", caller)
		caller = "nobody"
	}
	args = append(args, "--cert", s.certificates[caller]+".crt", "--key", s.certificates[caller]+".key")
	return harness.Output("", etcdcluster.Etcdctl(s.t), args...)
}

func (s *securedSite) must(m *member, caller, line string) (out string) {
	s.t.Helper()
	require.NoError(s.t, harness.Poll(s.t.Context(), timeout, func() (err error) {
		out, err = s.try(m, caller, line)
		return err
	}))
	return out
}

const allowed = "allowed"

var refusals = []string{"permission denied", "user name is empty", "user name not found", "authentication failed"}

// rights makes many calls, which it spreads over the members. For each call, it returns the constant allowed or
// the reason for the refusal. It also returns the lists of users and roles.
func (s *securedSite) rights() map[string]string {
	s.t.Helper()
	results := map[string]string{}
	call := func(caller, line string) {
		m := s.members[len(results)%len(s.members)]
		require.NoError(s.t, harness.Poll(s.t.Context(), timeout, func() error {
			_, err := s.try(m, caller, line)
			results[caller+" "+line] = allowed
			for _, reason := range refusals {
				if err != nil && strings.Contains(err.Error(), reason) {
					results[caller+" "+line] = reason
					return nil
				}
			}
			return err
		}))
	}
	for _, caller := range []string{"root:rootpw", "anonymous:anonymouspw", "app:apppw", "root", "certified", "nobody"} {
		for _, line := range []string{"get app/key", "put app/key value", "put inbox/1 value", "get inbox/1",
			"get b d", "get b e", "put c value", "put d value", "user list"} {
			call(caller, line)
		}
	}
	call("app:rootpw", "get c")
	call("certified:guess", "get c")
	for _, line := range []string{"user list", "role list", "user get app", "user get anonymous", "role get admin"} {
		results[line] = s.must(s.members[0], "root:rootpw", line)
	}
	return results
}

// The last entries in etcd's log are logins, which change nothing in its database.
func TestConversionKeepsUsersWithTheirPasswordsAndRights(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := newSecuredSite(t, release, 3, true)
		want := s.rights()
		for call, result := range map[string]string{
			"anonymous:anonymouspw get app/key": allowed, "anonymous:anonymouspw put app/key value": "permission denied",
			"app:apppw put inbox/1 value": allowed, "app:apppw get inbox/1": "permission denied",
			"certified get b d": allowed, "certified put c value": allowed, "certified get b e": "permission denied",
			"root user list": allowed, "nobody get app/key": "permission denied",
		} {
			require.Equal(t, result, want[call], call)
		}
		s.must(s.members[0], "app:apppw", "get c")
		s.stop()
		s.serveArakoon()
		require.Equal(t, want, s.rights())

		// The snapshot is taken after the logins, which must not have replaced etcd's hashes.
		snapshot := filepath.Join(t.TempDir(), "snapshot.db")
		s.must(s.members[1], "root:rootpw", "snapshot save "+snapshot)
		s.kill()
		s.restore(snapshot, s.members)
		s.serve(release.Etcd(t))
		require.Equal(t, want, s.rights(), "back in etcd")

		s.kill()
		s.restore(snapshot, s.members)
		s.serveArakoon()
		require.Equal(t, want, s.rights(), "after the conversion of etcdutl's directories")
	})
}

func TestConversionGivesNoRightsToACertificateThatEtcdIgnored(t *testing.T) {
	s := newSecuredSite(t, etcdcluster.Current, 1, false)
	want := s.rights()
	require.Equal(t, "user name is empty", want["root get app/key"])
	s.stop()
	s.serveArakoon()
	require.Equal(t, want, s.rights())

	_, err := harness.Output("", harness.Binary(t), "get", "--etcd", "app/key", "--endpoints", s.members[0].clients,
		"--tls-ca-cert", s.ca+".crt", "--tls-cert", s.certificates["root"]+".crt", "--tls-key", s.certificates["root"]+".key")
	require.ErrorContains(t, err, "anonymous", "the native protocol must ignore the certificate too")
}

// Nobody has logged in since the conversion, so the nodes have only etcd's hash of the password.
func TestAPasswordSufficesForStatusWithoutAMasterAndGivesNoKeys(t *testing.T) {
	s := newSecuredSite(t, etcdcluster.Current, 3, false)
	s.stop()
	s.serveArakoon()
	m := s.members[0]
	tlsFlags := []string{"--tls-ca-cert", s.ca + ".crt", "--tls-cert", s.certificates["nobody"] + ".crt"}
	run := func(user string, args ...string) string {
		args = slices.Concat(args, tlsFlags, []string{"--endpoints", m.clients, "--user", user})
		out, _ := exec.Command(harness.Binary(t), args...).CombinedOutput() // status fails if the cluster is unavailable
		return string(out)
	}
	waitForStatus := func(user, pattern string) {
		require.NoError(t, harness.Poll(t.Context(), timeout, func() error {
			if out := run(user, "status"); !regexp.MustCompile(pattern).MatchString(out) {
				return errors.New(out)
			}
			return nil
		}))
	}
	waitForStatus("app:apppw", `(?s)( yes .*){3}`)
	signalAndWait(syscall.SIGKILL, s.members[1:]...)
	waitForStatus("root:rootpw", "The cluster is unavailable")
	require.Contains(t, run("root:guess", "status"), "password is wrong")

	token := command.LocalToken("root", "secret")
	request := func(path string, args ...string) string {
		return httpStatus(append(args, "--cacert", s.ca+".crt", "--cert", s.certificates["nobody"]+".crt", "--http1.1",
			"--key", s.certificates["nobody"]+".key", "-H", "Authorization: Bearer "+token, m.clients+path)...)
	}
	adminRequest := func(path string, args ...string) string {
		return request(path, append(args, "-H", admin.NodeHeader+": "+m.name)...)
	}
	logIn := func() string { return request("/v3/auth/authenticate", "-d", `{"name":"root","password":"rootpw"}`) }
	require.Equal(t, "401", adminRequest("/statusz"))
	require.Equal(t, "200", logIn())
	require.Equal(t, "200", adminRequest("/statusz"))

	s.launchArakoon(s.members[1:]...)
	s.must(m, "app:apppw", "get c")
	require.Equal(t, "200", logIn())
	require.Equal(t, "401", request("/v3/kv/range", "-d", `{"key":"YXBwL2tleQ==","serializable":true}`))
	for _, path := range []string{"/keys", "/key?key=app/key", "/watch"} {
		require.Equal(t, "401", adminRequest(path), path)
	}
	require.Equal(t, "401", adminRequest("/members", "-X", "POST"))
}

func TestConversionKeepsUsersThatAreNotEnforced(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 1, "http")
	m := s.members[0]
	s.startEtcd()
	m.etcdctl("user", "add", "root:password")
	m.etcdctl("user", "grant-role", "root", "root")
	s.stop()
	s.convert()
	s.requireWritable()
	m.etcdctl("auth", "enable")
	m.etcdctl("put", "key", "value", "--user", "root:password")
}

func TestConversionRefusesARoleThatCannotBeKept(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 3, "http")
	s.startEtcd()
	s.members[0].etcdctl("role", "add", "arakoon:read")
	s.write()
	s.requireKept() // every member has applied the call
	s.stop()
	before := s.digests("")
	s.launchArakoon(s.members...)
	for _, m := range s.members {
		m.requireFailure("arakoon:read", "cannot be kept", "Next: start etcd", "Nothing was changed")
	}
	require.Equal(t, before, s.digests(""))

	s.startEtcd()
	s.members[0].etcdctl("role", "delete", "arakoon:read")
	s.stop()
	s.convert()
}

// This is the way back for a cluster whose users were added with the arakoon command.
func TestEtcdEnforcesThePredefinedRolesInASnapshot(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 1, "http")
	m := s.members[0]
	start(m)
	m.etcdctl("user", "add", "operator:secret")
	m.etcdctl("user", "grant-role", "operator", "root")
	m.etcdctl("user", "add", "app:secret")
	m.arakoon("user", "role", "app", "read", "")
	m.arakoon("user", "role", "app", "admin", "app/")
	m.arakoon("user", "add", "admin", "--role", "admin")
	m.arakoon("user", "token", "admin")
	m.etcdctl("auth", "enable")
	snapshot := filepath.Join(t.TempDir(), "snapshot.db")
	m.etcdctl("snapshot", "save", snapshot, "--user", "operator:secret")
	report := eventually(t, harness.Binary(t), "backup", "verify", snapshot, "-o", "jsonl")
	require.Contains(t, report, `["the right of app to grant roles","the token of admin"]`)
	require.Contains(t, report, "lacks the user root")

	s.kill()
	s.restore(snapshot, s.members)
	launchAs(s.release.Etcd(t), m)
	m.waitReady()
	m.etcdctl("put", "app/key", "value", "--user", "app:secret")
	m.etcdctl("put", "other", "value", "--user", "operator:secret")
	require.Equal(t, "app/key\nvalue\nother\nvalue", m.etcdctl("get", "", "--prefix", "--user", "app:secret"))
	for line, reason := range map[string]string{
		"put app0 value --user app:secret": "permission denied",
		"user list --user app:secret":      "permission denied",
		"get other --user admin:guess":     "authentication failed",
		"get other":                        "user name is empty",
	} {
		_, err := harness.Output("", etcdcluster.Etcdctl(t), append(strings.Fields(line), "--endpoints", m.clients)...)
		require.ErrorContains(t, err, reason, line)
	}

	// This is the reason for the warning.
	require.Equal(t, "503", httpStatus(m.clients+"/health"))
	m.etcdctl("user", "add", "root:secret", "--user", "operator:secret")
	m.etcdctl("user", "grant-role", "root", "root", "--user", "operator:secret")
	require.Equal(t, "200", httpStatus(m.clients+"/health"))
}

func TestTheMetricsNeedNoMoreThanTheirListener(t *testing.T) {
	s := newSecuredSite(t, etcdcluster.Current, 1, true)
	m := s.members[0]
	plain := newMembers(t, 1, "http", "http")[0].clients
	m.set("LISTEN_CLIENT_URLS=" + m.clients + "," + plain)
	for _, binary := range []string{etcdcluster.Binary(t), harness.NamedEtcd(t, harness.Binary(t))} {
		s.stop()
		s.serve(binary)
		s.must(m, "root", "get key")
		for _, name := range []string{"root", "certified", "nobody"} {
			path := s.certificates[name]
			status := httpStatus("--cacert", s.ca+".crt", "--cert", path+".crt", "--key", path+".key", m.clients+"/metrics")
			require.Equal(t, "200", status, "%s at %s", name, binary)
		}
		require.Empty(t, httpStatus("--cacert", s.ca+".crt", m.clients+"/metrics"), binary)
		require.Equal(t, "200", httpStatus(plain+"/metrics"), binary)
		require.Equal(t, "200", httpStatus("-H", "Authorization: expired", plain+"/metrics"), binary)
	}
}

func TestARestoreWithEtcdutlKeepsNativeCredentialsUntilEtcdChangesItsUsers(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 1, "http")
	m := s.members[0]
	serve := func(binary string) {
		launchAs(binary, m)
		m.waitReady()
	}
	arakoon := harness.NamedEtcd(t, harness.Binary(t))
	serve(arakoon)
	m.etcdctl("user", "add", "root:rootpw")
	m.etcdctl("user", "grant-role", "root", "root")
	m.etcdctl("auth", "enable")
	m.arakoon("user", "add", "app", "--role", "write:app/", "--user", "root:rootpw")
	passwd := exec.Command(harness.Binary(t), "user", "passwd", "app", "--user", "root:rootpw", "--endpoints", m.clients)
	passwd.Stdin = strings.NewReader("apppw\n")
	out, err := passwd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	snapshot := filepath.Join(t.TempDir(), "snapshot.db")
	m.etcdctl("snapshot", "save", snapshot, "--user", "root:rootpw")

	// etcd runs on the restored directory before it is converted.
	restoreThroughEtcd := func(command ...string) {
		s.kill()
		s.restore(snapshot, s.members)
		serve(etcdcluster.Binary(t))
		m.etcdctl(append(command, "--user", "root:rootpw")...)
		s.stop()
		serve(arakoon)
	}
	const omission = "the password of app"
	restoreThroughEtcd("put", "key", "value")
	m.etcdctl("put", "app/key", "value", "--user", "app:apppw")
	require.NotContains(t, m.log(), omission)

	restoreThroughEtcd("user", "delete", "app")
	require.Equal(t, "root", m.etcdctl("user", "list", "--user", "root:rootpw"))
	require.Contains(t, m.log(), omission)
}
