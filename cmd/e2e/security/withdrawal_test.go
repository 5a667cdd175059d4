//go:build e2e

package security

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// keyHolder has a copy of a user's key and certificate.
type keyHolder struct {
	t       *testing.T
	cluster *harness.Operator
	cert    string
	tls     *tls.Config
}

func copyKey(t *testing.T, c *harness.Operator, user string) keyHolder {
	stem := filepath.Join(harness.CopyDir(t, filepath.Dir(c.Config().TLS.CA)), user)
	config, err := client.LoadTLS(c.Config().TLS.CA, stem+".crt", stem+".key")
	require.NoError(t, err)
	return keyHolder{t: t, cluster: c, cert: stem + ".crt", tls: config}
}

func (h keyHolder) canWrite() bool {
	_, status := h.cluster.Run("set", "a/k", "v", "--tls-cert", h.cert)
	return status == 0
}

func (h keyHolder) admin() client.Admin { return h.client().Admin() }

func (h keyHolder) client() *client.Client {
	master := h.cluster.Config().Node(h.cluster.Master())
	c, err := client.New(client.Config{Endpoints: []string{fmt.Sprint("127.0.0.1:", master.ClientPort)}, TLS: h.tls})
	require.NoError(h.t, err)
	h.t.Cleanup(func() { _ = c.Close() })
	return c
}

// connect opens a connection to every port of every node. With TLS 1.3, only a read shows a refusal.
func (h keyHolder) connect() (conns []net.Conn) {
	for _, n := range h.cluster.Config().Nodes {
		for _, port := range []int{n.ClientPort, n.EtcdPort, n.AdminPort, n.MessagingPort} {
			conn, err := certs.Dialer{TLS: h.tls}.Dial(h.t.Context(), n.Name, "127.0.0.1:"+strconv.Itoa(port))
			require.NoError(h.t, err)
			h.t.Cleanup(func() { _ = conn.Close() })
			conns = append(conns, conn)
		}
	}
	return conns
}

// stillOpen returns the number of connections that the nodes have not closed within the given time.
func stillOpen(conns []net.Conn, within time.Duration) (open int) {
	results := make(chan error)
	for _, conn := range conns {
		go func() {
			_ = conn.SetReadDeadline(time.Now().Add(within))
			_, err := io.Copy(io.Discard, conn)
			results <- err
		}()
	}
	for range conns {
		if errors.Is(<-results, os.ErrDeadlineExceeded) {
			open++
		}
	}
	return open
}

func TestRevokedCertificateIsRefusedEverywhere(t *testing.T) {
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{})
	c.MustRun("user", "add", "alice", "--role", "write:a/", "--bundle")
	thieves := []keyHolder{copyKey(t, c, "alice"), copyKey(t, c, "admin")}
	c.MustRun("tls", "issue", "alice", "--force") // the directory no longer has the first key
	thieves = append(thieves, copyKey(t, c, "alice"))
	check := func(when string) {
		for i, thief := range thieves {
			require.Zero(t, stillOpen(thief.connect(), time.Second), "%s: key %d", when, i)
			require.False(t, thief.canWrite(), "%s: key %d", when, i)
		}
		require.True(t, copyKey(t, c, "alice").canWrite(), when)
	}

	require.True(t, thieves[0].canWrite())
	stolen, unrelated := thieves[0].connect(), thieves[1].connect()
	c.MustRun("user", "token", "alice")
	require.Contains(t, c.MustRun("user", "cert", "alice"), "token and password of alice were removed")
	began := time.Now()
	require.Zero(t, stillOpen(stolen, time.Second))
	t.Logf("%d connections were closed %v after the command", len(stolen), time.Since(began))
	require.Len(t, unrelated, stillOpen(unrelated, time.Second))
	for range 2 {
		thieves[1] = copyKey(t, c, "admin")
		c.MustRun("user", "cert", "admin")
	}
	require.Contains(t, c.MustFail("tls", "issue", "admin", "--force"), "arakoon user cert admin")
	check("after the revocation")

	c.KillNodes(c.Names()...)
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	check("after a restart")

	c.MustRun("tls", "renew")
	// The copy of the directory includes the CA, so this gives the stolen key the newest certificate.
	c.MustRun("tls", "renew", "--tls-ca-cert", filepath.Join(filepath.Dir(thieves[0].cert), "ca.crt"))
	check("after a renewal")

	thieves = append(thieves, copyKey(t, c, "alice"))
	c.MustRun("user", "remove", "alice")
	c.MustRun("user", "add", "alice", "--role", "write:a/", "--bundle")
	check("after the user was added again")

	backup := filepath.Join(harness.Dir(t), "full.backup")
	c.MustRun("backup", "create", backup)
	c.MustRun("user", "cert", "admin")
	c.StopNodes(c.Names()...)
	for _, n := range c.Config().Nodes {
		require.NoError(t, errors.Join(os.RemoveAll(n.Home), os.Mkdir(n.Home, 0o700)))
	}
	c.MustRun("restore", backup, "--replace", "--admin", "admin", "--node", c.Names()[0])
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	c.MustRun("user", "cert", "admin")
	check("after a restore")

	for _, step := range [][]string{{"tls", "ca", "add"}, {"tls", "renew"}, {"tls", "ca", "drop"}, {"tls", "ca", "finish"}} {
		c.MustRun(step...)
	}
	require.True(t, copyKey(t, c, "alice").canWrite(), "a pin must not outlast its CA")
}

func TestRevokedCertificateCannotWriteThroughNodeThatMissedTheRevocation(t *testing.T) {
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Binary: harness.MachineBinary(t)})
	c.MustRun("user", "add", "alice", "--role", "write:a/", "--bundle")
	c.MoveMaster("arakoon_0")
	const lagging = "arakoon_2"
	for range harness.Size(5, 2) {
		conn, err := harness.DialEtcdAddress(certs.Dialer{TLS: copyKey(t, c, "alice").tls}, lagging, c.EtcdAddress(lagging))
		require.NoError(t, err)
		put := func(key string) error {
			_, err := pb.NewKVClient(conn).Put(t.Context(), &pb.PutRequest{Key: []byte(key)})
			return err
		}
		require.NoError(t, put("a/before"))
		heal := harness.Partition(t, c.Cluster, lagging)
		c.MustRun("user", "cert", "alice")
		refused := make(chan error)
		go func() { refused <- put("a/after") }()
		time.Sleep(harness.PollPause) // the node accepts the update, and waits for the master
		heal()
		require.Error(t, <-refused)
		require.NoError(t, conn.Close())
		c.WaitHealthy()
		require.NotContains(t, c.ReadEtcd(), "a/after")
	}
}

func TestRevokedCertificateIsKeptForAnAdminWhoStillNeedsIt(t *testing.T) {
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Names: []string{"arakoon_0"}})
	cert := c.Config().TLS.Cert
	c.MustRun("user", "cert", "admin", "--pin", cert)
	c.StopNodes(c.Names()...)
	c.MustRun("tls", "issue", "admin", "--force")
	c.StartNodes(c.Names()...)
	kept, err := filepath.Glob(filepath.Join(filepath.Dir(cert), "admin.*.old"))
	require.NoError(t, err)
	require.Len(t, kept, 1)
	c.MustRun("user", "cert", "admin", "--tls-cert", kept[0], "--tls-key", kept[0])
	c.MustRun("user", "ls")
}

// abuses holds attempts of users to exceed their roles. Each reports whether it has succeeded.
var abuses = []struct {
	name, role string
	try        func(ctx context.Context, h keyHolder) bool
}{
	{"etcd-log", "read:a/", func(ctx context.Context, h keyHolder) bool {
		node := h.cluster.Master()
		conn, err := harness.DialEtcdAddress(certs.Dialer{TLS: h.tls}, node, h.cluster.EtcdAddress(node))
		require.NoError(h.t, err)
		defer func() { _ = conn.Close() }()
		_, deleteErr := pb.NewKVClient(conn).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("z"), RangeEnd: []byte("b")})
		_, grantErr := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 60})
		return deleteErr == nil || grantErr == nil
	}},
	{"native-log", "read:a/", func(ctx context.Context, h keyHolder) bool { return h.client().Nop(ctx) == nil }},
	{"own-token", "read:a/", func(ctx context.Context, h keyHolder) bool {
		admin := h.admin()
		began := time.Now()
		for range 40 {
			_, err := admin.NewToken(ctx, "own-token")
			require.NoError(h.t, err)
		}
		return time.Since(began) < 3*time.Second
	}},
	{"old-certificate", "write:a/", func(_ context.Context, h keyHolder) bool {
		h.cluster.MustRun("user", "remove", "old-certificate")
		h.cluster.MustRun("user", "add", "old-certificate", "--role", "write:a/")
		return h.canWrite()
	}},
	{"loads", "write:a/", func(ctx context.Context, h keyHolder) bool {
		h.cluster.MustRun("user", "add", "other-writer", "--role", "write:b/", "--bundle")
		admin := h.admin()
		var record command.RecordLoad
		for admin.RecordLoad(ctx, record) == nil {
			record.ID++
		}
		return copyKey(h.t, h.cluster, "other-writer").admin().RecordLoad(ctx, record) != nil
	}},
	{"user-table", "admin:p/", func(ctx context.Context, h keyHolder) bool {
		admin := h.admin()
		for n, length := 0, 1000; length > 0; n++ {
			long := command.Grant{Role: command.RoleRead, Prefix: fmt.Sprintf("p/%0*d", length, n)}
			if admin.GrantRole(ctx, "user-table", long) != nil {
				length /= 2
			}
		}
		_, status := h.cluster.Run("user", "add", "newcomer")
		return status != 0
	}},
}

func tryAbuses(t *testing.T, binary string, succeed bool) {
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Binary: binary, Names: []string{"arakoon_0"}})
	for _, abuse := range abuses {
		c.MustRun("user", "add", abuse.name, "--role", abuse.role, "--bundle")
		require.Equal(t, succeed, abuse.try(t.Context(), copyKey(t, c, abuse.name)), abuse.name)
	}
}

func TestUsersCannotExceedTheirShares(t *testing.T) { tryAbuses(t, harness.Binary(t), false) }

func TestControlUsersExceedTheirSharesInSecondRelease(t *testing.T) {
	tryAbuses(t, harness.BinaryAt(t, harness.SecondRelease), true)
}
