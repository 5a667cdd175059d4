package etcd

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// succeeds requires that a call has returned no error.
func (c *cluster) succeeds(_ any, err error) {
	c.t.Helper()
	require.NoError(c.t, err)
}

// enableLikeEtcd adds the user root, and the user alice with a role on "a/" and only etcd's hash of the password
// "secret". It then turns access control on.
func (c *cluster) enableLikeEtcd(conn *grpc.ClientConn) {
	users := pb.NewAuthClient(conn)
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	require.NoError(c.t, err)
	c.succeeds(users.UserAdd(c.ctx, &pb.AuthUserAddRequest{Name: "root", Password: "root's"}))
	c.succeeds(users.UserGrantRole(c.ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	c.succeeds(users.UserAdd(c.ctx, &pb.AuthUserAddRequest{Name: "alice"}))
	c.succeeds(users.UserChangePassword(c.ctx,
		&pb.AuthUserChangePasswordRequest{Name: "alice", HashedPassword: base64.StdEncoding.EncodeToString(hash)}))
	c.succeeds(users.RoleAdd(c.ctx, &pb.AuthRoleAddRequest{Name: "admin"}))
	c.succeeds(users.RoleGrantPermission(c.ctx, &pb.AuthRoleGrantPermissionRequest{Name: "admin",
		Perm: &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("a/"), RangeEnd: []byte("a0")}}))
	c.succeeds(users.UserGrantRole(c.ctx, &pb.AuthUserGrantRoleRequest{User: "alice", Role: "admin"}))
	c.succeeds(users.AuthEnable(c.ctx, &pb.AuthEnableRequest{}))
}

// nativeClient returns a client of the native protocol with the certificate of a user, and with a token unless that is
// empty.
func (c *cluster) nativeClient(user, token string) *client.Client {
	cfg := client.Config{Cluster: "ricky", TLS: c.tlsOf(user), Token: token, DialTimeout: nettest.Timeout,
		StallTimeout: nettest.Timeout, ResponseTimeout: nettest.Timeout}
	for _, n := range c.nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	native, err := client.New(cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, native.Close()) })
	return native
}

func TestUsers_OfEtcdGetOnlyWhatEtcdWouldGiveThem(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{}, func(cfg *server.Config) { cfg.TLS.EtcdIgnoresNames = true })
	_, follower := c.roles()
	conn := c.dial(follower, "root")
	early := c.watchAs(c.ctx, conn)
	early.create(watchAlicesKey)
	c.enableLikeEtcd(conn)

	_, err := early.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err), "the client must open a new stream, and log in for it")
	require.ErrorIs(t, putAs(c.ctx, conn, "k"), rpctypes.ErrGRPCUserEmpty, "etcd would ignore the certificate")
	require.ErrorIs(t, c.root.Set(c.ctx, "k", nil), client.ErrDenied)

	c.failToLogIn(follower, "alice", "wrong")
	alice, err := logIn(c.ctx, conn, "alice", "secret")
	require.NoError(t, err)
	require.NoError(t, putAs(c.withToken(alice), conn, "a/1"))
	require.ErrorIs(t, putAs(c.withToken(alice), conn, "b"), rpctypes.ErrGRPCPermissionDenied)
	_, err = pb.NewAuthClient(conn).AuthDisable(c.withToken(alice), &pb.AuthDisableRequest{})
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)
	require.ErrorIs(t, c.nativeClient("root", alice).Set(c.ctx, "a/1", nil), client.ErrDenied)

	root, err := logIn(c.ctx, conn, "root", "root's")
	require.NoError(t, err)
	native := c.nativeClient("nobody", root)
	require.NoError(t, native.Set(c.ctx, "k", nil))
	users, err := native.Admin().Users(c.ctx)
	require.NoError(t, err)
	require.Equal(t, []string{"admin"}, users[0].Roles)
	require.ErrorContains(t, native.Admin().RemovePassword(c.ctx, "root"), "last admin with a password")

	c.succeeds(pb.NewAuthClient(conn).AuthDisable(c.withToken(root), &pb.AuthDisableRequest{}))
	require.NoError(t, putAs(c.withToken(alice), conn, "b"))
	require.NoError(t, c.nativeClient("nobody", "").Set(c.ctx, "k", nil))
	require.Contains(t, c.servers[follower].Protection().Open[0], "access control is off")
}

func TestCredentials_AreCheckedAgainWhenTheRequestArrives(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) { cfg.TLS.EtcdIgnoresNames = true })
	conn := c.dial(0, "operator")
	users := pb.NewAuthClient(conn)
	c.enableLikeEtcd(conn)
	root, err := logIn(c.ctx, conn, "root", "root's")
	require.NoError(t, err)
	alice, err := logIn(c.ctx, conn, "alice", "secret")
	require.NoError(t, err)
	hold := func(ctx context.Context, method string) (finish func(request any) error) {
		stream, err := conn.NewStream(ctx, &grpc.StreamDesc{}, method)
		require.NoError(t, err)
		return func(request any) error {
			_ = stream.SendMsg(request) // RecvMsg returns the status
			return stream.RecvMsg(&emptypb.Empty{})
		}
	}
	read := hold(c.withToken(alice), pb.KV_Range_FullMethodName)
	list := hold(c.ctx, pb.Auth_UserList_FullMethodName)

	asRoot := c.withToken(root)
	c.succeeds(users.UserChangePassword(asRoot, &pb.AuthUserChangePasswordRequest{Name: "alice"}))
	c.succeeds(users.UserAdd(asRoot, &pb.AuthUserAddRequest{Name: "operator", Options: &authpb.UserAddOptions{NoPassword: true}}))
	c.succeeds(users.UserGrantRole(asRoot, &pb.AuthUserGrantRoleRequest{User: "operator", Role: "root"}))
	require.ErrorIs(t, read(&pb.RangeRequest{Key: []byte("a/1"), Serializable: true}), rpctypes.ErrGRPCInvalidAuthToken)
	require.ErrorIs(t, list(&pb.AuthUserListRequest{}), rpctypes.ErrGRPCUserEmpty)
}

func TestAuthDisable_DoesNotBringBackTheInitialAdmin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) { cfg.InitialAdmin = "root" })
	users := pb.NewAuthClient(c.dial(0, "root"))
	c.succeeds(users.AuthDisable(c.ctx, &pb.AuthDisableRequest{}))
	c.succeeds(users.UserDelete(c.ctx, &pb.AuthUserDeleteRequest{Name: "root"}))

	conn := c.dial(0, "nobody")
	c.put(conn, "k", "v")
	c.succeeds(pb.NewKVClient(conn).Range(c.ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true}))
	lease, err := pb.NewLeaseClient(conn).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 3600})
	require.NoError(t, err)
	stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(c.ctx)
	require.NoError(t, err)
	require.NoError(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}))
	renewed, err := stream.Recv()
	require.NoError(t, err)
	require.Equal(t, lease.TTL, renewed.TTL)
}

// outsideCA is a CA that Arakoon has not created.
type outsideCA struct {
	t           *testing.T
	key         *ecdsa.PrivateKey
	certificate *x509.Certificate
}

func newKey(t *testing.T) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	return key
}

func newOutsideCA(t *testing.T) *outsideCA {
	ca := &outsideCA{t: t, key: newKey(t)}
	ca.certificate = &x509.Certificate{Subject: pkix.Name{CommonName: "outside"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotAfter: time.Now().Add(time.Hour)}
	ca.certificate = ca.sign(ca.certificate, ca.key).Leaf
	return ca
}

func (ca *outsideCA) sign(template *x509.Certificate, key *ecdsa.PrivateKey) tls.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, template, ca.certificate, key.Public(), ca.key)
	require.NoError(ca.t, err)
	leaf, err := x509.ParseCertificate(der)
	require.NoError(ca.t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// issue returns a certificate for alice that is valid from now on.
func (ca *outsideCA) issue(key *ecdsa.PrivateKey) tls.Certificate {
	return ca.sign(&x509.Certificate{Subject: pkix.Name{CommonName: "alice"}, NotBefore: time.Now(),
		NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, key)
}

// trust makes a node trust the CA in addition to its own.
func (ca *outsideCA) trust(cfg *server.Config) {
	own, err := os.ReadFile(cfg.TLS.Paths.CA)
	require.NoError(ca.t, err)
	cfg.TLS.Paths.CA = filepath.Join(ca.t.TempDir(), "both.crt")
	outside := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.certificate.Raw})
	require.NoError(ca.t, os.WriteFile(cfg.TLS.Paths.CA, append(own, outside...), 0o600))
}

func TestRevocation_AnOutsideCAMayIssueNewKeysButNotTheRevokedOne(t *testing.T) {
	t.Parallel()
	ca := newOutsideCA(t)
	c := newCluster(t, 3, guard.Limits{}, ca.trust)
	master, follower := c.roles()
	c.addAlice()
	read := func(node int, certificate tls.Certificate) error {
		config := c.tlsOf("root")
		config.Certificates = []tls.Certificate{certificate}
		conn, err := grpc.NewClient(c.address(node), grpc.WithNoProxy(), longConnectTimeout,
			grpc.WithTransportCredentials(credentials.NewTLS(config)))
		require.NoError(t, err)
		defer func() { require.NoError(t, conn.Close()) }()
		_, err = pb.NewKVClient(conn).Range(c.ctx, &pb.RangeRequest{Key: []byte("a/1")})
		return err
	}
	stolenKey := newKey(t)
	stolen := ca.issue(stolenKey)
	require.NoError(t, read(follower, stolen)) // the key is in no log entry, and the master has not seen it
	require.NoError(t, read(master, c.tlsOf("alice").Certificates[0]))

	unseenKey := newKey(t)
	unseen := ca.issue(unseenKey)
	pinned := ca.issue(newKey(t))

	require.NoError(t, c.root.Admin().PinCertificates(c.ctx, "alice", pinned.Leaf))
	revokedAt := time.Now().Unix()
	require.Error(t, read(master, unseen))
	for _, revoked := range []tls.Certificate{stolen, unseen} {
		nettest.Eventually(t, "the key is reported, and the second of the revocation is over", func() bool {
			again := command.Certificate{Key: command.FingerprintsOf(revoked.Leaf.RawSubjectPublicKeyInfo),
				Issuers: command.FingerprintsOf(revoked.Leaf.RawIssuer), Issued: revokedAt + 1}
			return c.servers[master].Policy().Revokes("alice", again) && time.Now().Unix() > revokedAt
		})
	}

	require.NoError(t, read(master, pinned))
	require.NoError(t, read(master, ca.issue(newKey(t))))
	require.Error(t, read(master, stolen))
	require.Error(t, read(master, ca.issue(stolenKey)))
	require.Error(t, read(master, ca.issue(unseenKey)))
	require.Error(t, read(master, c.tlsOf("alice").Certificates[0]))
}
