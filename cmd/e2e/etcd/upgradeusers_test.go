//go:build e2e

package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// TestUpgradeKeepsTheRightsOfEveryUser upgrades a cluster of the previous release that has users, under load. Each
// client must have the same rights in both key spaces and through every node, whichever release the master runs.
func TestUpgradeKeepsTheRightsOfEveryUser(t *testing.T) {
	harness.Binary(t) // Build it before the load starts.
	c := harness.NewEtcdCluster(t, harness.EtcdOptions{Binary: harness.BinaryAt(t, harness.PreviousRelease)})
	// A cluster that admits the user anonymous cannot have an initial admin.
	require.NoError(t, c.Edit(func(text string) string { return substitute(t, text, "\ninitial_admin", "\n# initial_admin") }))
	admitClientsWithoutCertificate(t, c)
	setting := localcluster.Setting{Key: "etcd_auth_token_ttl", Value: "3600"}
	require.NoError(t, harness.SetGlobal(c.Cluster, setting))
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	principals := addPrincipals(t, c)

	u := &upgrade{arakoonCluster: arakoonCluster{c.Cluster}, etcdCounters: newLedger(), nativeCounters: newLedger()}
	u.nativeStore = nativeStore(t, u.arakoonCluster)
	var admins []endpoint
	for _, node := range c.Names() {
		admin := endpointOf(dialAs(t, c, node, c.Dialer().TLS))
		admins = append(admins, admin)
		u.etcdStores = append(u.etcdStores, etcdCounters{admin.KVClient})
	}
	checkRights := func(when string) {
		for _, who := range principals {
			who.checkRights(t, c, when)
		}
	}
	u.inspect = func(upgraded int) {
		checkRights(fmt.Sprintf("with %d upgraded nodes and the master %s", upgraded, c.Master()))
	}
	users := c.MustRun("user", "list")
	u.roll(t, "upgrade with users", defaultPeriod)
	assert.Equal(t, users, c.MustRun("user", "list"), "the users as the previous release lists them")

	// The first change through etcd's API stores the users in a new format, which must also survive a restart.
	addRole := &pb.AuthRoleAddRequest{Name: "extra"}
	for i, call := range []any{
		addRole, grant(addRole.Name, authpb.Permission_READWRITE, "\x00", "\x00"), addUser("newcomer"),
		&pb.AuthUserGrantRoleRequest{User: "newcomer", Role: addRole.Name},
	} {
		require.Empty(t, admins[i%clusterSize].call(t.Context(), call).err, "%T", call)
	}
	principals = append(principals, principal{name: "newcomer", tls: withCertificate(c), password: firstPassword,
		etcd: "get a/, get b/, get public/, put a/, put a0, put b/, list a/, list a/ and a0, list all, lease"})
	checkRights("after a change through etcd's API")
	c.StopNodes(c.Names()...)
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	checkRights("after a restart of all nodes")
	_, err := c.WaitEqual(t.Context())
	require.NoError(t, err, "the digests of the nodes")
	require.NoError(t, c.Failed())
}

// principal holds the credentials of a client, and the probes that it must be allowed.
type principal struct {
	name        string
	tls         *tls.Config
	password    string // for a new login on the etcd port
	loginToken  string // from an earlier login on the etcd port
	nativeToken string
	// The fields native and etcd list the allowed probes of each key space. A principal with a password or a token is
	// probed only on the port that accepts it.
	native, etcd string
}

// noConnection replaces the list of the allowed probes for a certificate that is revoked.
const noConnection = "no connection"

func withCertificate(c *harness.Operator, certificates ...tls.Certificate) *tls.Config {
	config := c.Dialer().TLS.Clone()
	config.GetClientCertificate = nil
	config.Certificates = certificates
	return config
}

// addPrincipals adds users with the commands of the previous release.
func addPrincipals(t *testing.T, c *harness.Operator) []principal {
	authority, err := c.Authority()
	require.NoError(t, err)
	certificateOf := func(name string) *tls.Config {
		certificate, err := tls.LoadX509KeyPair(authority.CertPath(name), authority.KeyPath(name))
		require.NoError(t, err)
		return withCertificate(c, certificate)
	}
	add := func(name string, roles ...string) {
		c.MustRun("user", "add", name)
		for _, role := range roles {
			level, prefix, _ := strings.Cut(role, ":")
			c.MustRun("user", "role", name, level, prefix)
		}
	}
	certified := func(name string, roles ...string) *tls.Config {
		c.MustRun("tls", "issue", name)
		add(name, roles...)
		return certificateOf(name)
	}

	add("admin")
	add("grantee")
	add("anonymous", "read:public/")
	add("robot", "write:b/")
	nativeToken := strings.Fields(c.MustRun("user", "token", "robot"))[0]
	add("patroni", "write:b/")
	c.SetPassword("patroni", firstPassword)
	login, err := pb.NewAuthClient(dialAs(t, c, c.Master(), withCertificate(c))).Authenticate(t.Context(),
		&pb.AuthenticateRequest{Name: "patroni", Password: firstPassword})
	require.NoError(t, err)
	replaced := certified("pinned", "write:b/")
	c.MustRun("user", "cert", "pinned")
	removed := certified("removed", "write:b/")
	c.MustRun("user", "remove", "removed")
	add("removed", "write:b/")
	c.MustRun("tls", "issue", "unknown")

	const (
		readsAll  = "get a/, get b/, get public/, list a/, list a/ and a0, list all"
		writesAll = "get a/, get b/, get public/, put a/, put a0, put b/, list a/, list a/ and a0, list all"
		writesB   = "get b/, put b/"
		// The prefix "a0" begins where "a/" ends, but no request may span both.
		writesA = "get a/, put a/, put a0, list a/"
	)
	return []principal{
		{name: "admin", tls: c.Dialer().TLS, native: writesAll + ", grant b/, grant all", etcd: writesAll + ", lease, compact"},
		{name: "reader of all", tls: certified("auditor", "read:"), native: readsAll, etcd: readsAll},
		{name: "writer of all", tls: certified("root", "write:"), native: writesAll, etcd: writesAll + ", lease"},
		{name: "adjoining prefixes", tls: certified("write", "write:a/", "write:a0"),
			native: writesA, etcd: writesA + ", lease"},
		{name: "admin of a prefix", tls: certified("lead", "admin:b/", "read:a/"),
			native: "get a/, get b/, put b/, list a/, grant b/", etcd: "get a/, get b/, put b/, list a/, lease"},
		{name: "no role", tls: certified("idle")},
		{name: "unknown name", tls: certificateOf("unknown")},
		{name: "anonymous", tls: withCertificate(c), native: "get public/", etcd: "get public/"},
		{name: "native token", tls: withCertificate(c), nativeToken: nativeToken, native: writesB},
		{name: "patroni", tls: withCertificate(c), password: firstPassword, etcd: writesB + ", lease"},
		{name: "earlier login", tls: withCertificate(c), loginToken: login.Token, etcd: writesB + ", lease"},
		{name: "pinned certificate", tls: certificateOf("pinned"), native: writesB, etcd: writesB + ", lease"},
		{name: "replaced certificate", tls: replaced, native: noConnection, etcd: noConnection},
		{name: "certificate of a removed user", tls: removed, native: noConnection, etcd: noConnection},
	}
}

func dialAs(t *testing.T, c *harness.Operator, node string, config *tls.Config) *grpc.ClientConn {
	t.Helper()
	conn, err := harness.DialEtcdAddress(certs.Dialer{TLS: config}, node, c.EtcdAddress(node))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// probe is a request that needs one right. Either of its forms may be nil.
type probe struct {
	name   string
	native func(context.Context, *client.Client) error
	etcd   any
}

func probes() (all []probe) {
	for _, key := range []string{"a/", "b/", "public/"} {
		all = append(all, probe{"get " + key, func(ctx context.Context, c *client.Client) error {
			_, err := c.Exists(ctx, key)
			return err
		}, &pb.RangeRequest{Key: []byte(key)}})
	}
	for _, key := range []string{"a/", "a0", "b/"} {
		set := func(ctx context.Context, c *client.Client) error { return c.Set(ctx, key, nil) }
		all = append(all, probe{"put " + key, set, &pb.PutRequest{Key: []byte(key)}})
	}
	list := func(name, start, end string) probe {
		return probe{"list " + name, func(ctx context.Context, c *client.Client) error {
			_, err := c.Range(ctx, client.Including(start), client.Excluding(end), 1)
			return err
		}, &pb.RangeRequest{Key: []byte(start), RangeEnd: []byte(end), Limit: 1}}
	}
	grantAndRevoke := func(prefix string) func(context.Context, *client.Client) error {
		return func(ctx context.Context, c *client.Client) error {
			g := clusterinfo.Grant{Role: clusterinfo.RoleRead, Prefix: prefix}
			if err := c.Admin().GrantRole(ctx, "grantee", g); err != nil {
				return err
			}
			return c.Admin().RevokeRole(ctx, "grantee", g)
		}
	}
	return append(all, list("a/", "a/", "a0"), list("a/ and a0", "a/", "a1"), list("all", "\x00", "\xff"),
		probe{name: "grant b/", native: grantAndRevoke("b/")},
		probe{name: "grant all", native: grantAndRevoke("")},
		probe{name: "lease", etcd: &pb.LeaseGrantRequest{TTL: 3600}},
		probe{name: "compact", etcd: &pb.CompactionRequest{Revision: 1 << 62}})
}

func (who principal) checkRights(t *testing.T, c *harness.Operator, when string) {
	t.Helper()
	if who.password == "" && who.loginToken == "" {
		assert.Equal(t, who.native, who.probeNative(t, c), "%s in the native key space %s", who.name, when)
	}
	if who.nativeToken == "" {
		for _, node := range c.Names() {
			assert.Equal(t, who.etcd, who.probeEtcd(t, c, node), "%s in the etcd key space of %s %s", who.name, node, when)
		}
	}
}

// probeNative lists the probes that are allowed, and the errors of those that are neither allowed nor denied.
func (who principal) probeNative(t *testing.T, c *harness.Operator) string {
	config := c.ClientConfig()
	config.TLS = who.tls
	config.Token = who.nativeToken
	library, err := client.New(config)
	require.NoError(t, err)
	defer library.Close()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	var allowed []string
	for _, p := range probes() {
		if p.native == nil {
			continue
		}
		switch err := p.native(ctx, library); {
		case err == nil:
			allowed = append(allowed, p.name)
		case errors.Is(err, client.ErrTLS):
			return noConnection
		case !errors.Is(err, client.ErrDenied):
			allowed = append(allowed, fmt.Sprintf("%s: %v", p.name, err))
		}
	}
	return strings.Join(allowed, ", ")
}

// probeEtcd is like probeNative for the etcd port of one node.
func (who principal) probeEtcd(t *testing.T, c *harness.Operator, node string) string {
	conn := dialAs(t, c, node, who.tls)
	defer conn.Close()
	e := endpointOf(conn)
	token := who.loginToken
	if who.password != "" {
		login := e.call(t.Context(), &pb.AuthenticateRequest{Name: who.name, Password: who.password})
		require.Empty(t, login.err)
		token = lastMessage[*pb.AuthenticateResponse](login).Token
	}
	var allowed []string
	for _, p := range probes() {
		if p.etcd == nil {
			continue
		}
		switch err := e.call(withToken(t.Context(), token), p.etcd).err; {
		case err == "" || strings.HasSuffix(err, "future revision"): // the compaction must have no effect
			allowed = append(allowed, p.name)
		case strings.HasPrefix(err, "Unavailable: ") && strings.Contains(err, "connection"):
			return noConnection
		case err != denied:
			allowed = append(allowed, p.name+": "+err)
		}
	}
	return strings.Join(allowed, ", ")
}
