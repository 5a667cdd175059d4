// Package etcdcluster runs a cluster of the real etcd as processes on loopback ports. Tests and
// benchmarks use it as the reference that Arakoon is compared with.
//
// The programs are built from the module in cmd/e2e/etcd when a test asks for them, so
// importing this package does not add etcd's server to a module's dependencies.
package etcdcluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// ModuleDir returns the directory of the Go module that selects the version of etcd.
func ModuleDir(t testing.TB) string {
	t.Helper()
	return filepath.Join(harness.Root(t), "cmd", "e2e", "etcd")
}

// Binary builds the etcd server and returns its path.
func Binary(t testing.TB) string {
	t.Helper()
	return harness.Build(t, harness.Program{Dir: ModuleDir(t), Package: "go.etcd.io/etcd/server/v3"})
}

// Etcdctl builds etcdctl and returns its path. The file has another name than "etcdctl".
func Etcdctl(t testing.TB) string {
	t.Helper()
	return harness.Build(t, harness.Program{Dir: ModuleDir(t), Package: "go.etcd.io/etcd/etcdctl/v3"})
}

// Etcdutl builds etcdutl and returns its path. The file has another name than "etcdutl".
func Etcdutl(t testing.TB) string {
	t.Helper()
	return harness.Build(t, harness.Program{Dir: ModuleDir(t), Package: "go.etcd.io/etcd/etcdutl/v3"})
}

// Options configures a cluster. The zero value selects three members with etcd's default
// settings, so they sync to disk.
type Options struct {
	// Members is the size of the cluster. Zero means 3.
	Members int
	// Flags are added to the command line of every member.
	Flags []string
	// ClientPorts holds one port for each member. The default is a set of free ports.
	ClientPorts []int
	// TLS makes the client ports require TLS, unless it is nil.
	TLS *TLS
	// Restore is the command line of "etcdutl snapshot restore" that creates the data directory of
	// each member, without the flags that identify the member. If it is nil, the cluster starts empty.
	Restore []string
	// Relay carries the connections between the members, unless it is nil.
	Relay harness.Relay
}

// TLS holds the paths of the certificates for the client ports. All members use the same
// certificate, which must be valid for 127.0.0.1, and for clients as well as servers.
type TLS struct {
	CA, Cert, Key string
	// ServerOnly admits clients without a certificate, such as those that log in with a password.
	ServerOnly bool
	// Peers makes the members also use the certificate for mutual TLS between each other.
	Peers bool
}

func (files *TLS) clientConfig() (*tls.Config, error) {
	ca, err := os.ReadFile(files.CA)
	if err != nil {
		return nil, err
	}
	certificate, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	config.RootCAs.AppendCertsFromPEM(ca)
	return config, nil
}

// SignedTokens returns the flag that makes the members issue signed tokens.
//
// A member rejects a token of etcd's default type until it has applied the login, so a client that uses
// several members fails at random. Every member can verify a signed token immediately.
func SignedTokens(t testing.TB) string {
	t.Helper()
	secret := filepath.Join(t.TempDir(), "token.key")
	require.NoError(t, os.WriteFile(secret, []byte(rand.Text()), 0o600))
	return "--auth-token=jwt,sign-method=HS256,priv-key=" + secret
}

// Cluster is a set of etcd members, numbered from 0. It is not safe for concurrent use.
type Cluster struct {
	binary  string
	members []*member
}

type member struct {
	endpoint string
	url      string
	peerURL  string
	dataDir  string
	// tls is nil if the client port uses plaintext.
	tls     *tls.Config
	args    []string
	logPath string
	// process is nil if the member has been killed.
	process *harness.Process
}

// Start starts a cluster in a temporary directory and waits until all members are ready. The
// members are killed when the test ends.
func Start(t testing.TB, opts Options) *Cluster {
	t.Helper()
	c, err := Launch(t.Context(), Binary(t), harness.Dir(t), opts)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// Launch is like [Start], for callers outside the test's goroutine. It keeps data and logs in the
// existing directory dir. The caller must call Close.
func Launch(ctx context.Context, binary, dir string, opts Options) (*Cluster, error) {
	size := cmp.Or(opts.Members, 3)
	ports, err := localcluster.FreePorts(2 * size)
	if err != nil {
		return nil, err
	}
	copy(ports[:size], opts.ClientPorts)
	peerAddress := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[size+i]) }
	peerScheme := "http://"
	var peerFlags []string
	if files := opts.TLS; files != nil && files.Peers {
		peerScheme = "https://"
		peerFlags = []string{"--peer-cert-file=" + files.Cert, "--peer-key-file=" + files.Key,
			"--peer-client-cert-auth", "--peer-trusted-ca-file=" + files.CA}
	}
	var peers, peerURLs []string
	for i := range size {
		advertised := peerAddress(i)
		if opts.Relay != nil {
			advertised = opts.Relay(advertised)
		}
		peerURLs = append(peerURLs, peerScheme+advertised)
		peers = append(peers, fmt.Sprintf("m%d=%s", i, peerURLs[i]))
	}
	c := &Cluster{binary: binary}
	for i := range size {
		name := fmt.Sprint("m", i)
		identity := []string{
			"--name=" + name,
			"--data-dir=" + filepath.Join(dir, name),
			"--initial-cluster=" + strings.Join(peers, ","),
			"--initial-advertise-peer-urls=" + peerURLs[i],
		}
		if opts.Restore != nil {
			if _, err := harness.Output("", opts.Restore[0], slices.Concat(opts.Restore[1:], identity)...); err != nil {
				return nil, err
			}
		}
		m, err := newMember(ports[i], opts.TLS)
		if err != nil {
			return nil, err
		}
		m.args = slices.Concat(m.args, identity, []string{"--listen-peer-urls=" + peerScheme + peerAddress(i)}, peerFlags, opts.Flags)
		m.peerURL = peerURLs[i]
		m.dataDir = filepath.Join(dir, name)
		m.logPath = filepath.Join(dir, name+".log")
		c.members = append(c.members, m)
	}
	if err := c.startAll(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// newMember returns a member with the arguments for its client port.
func newMember(port int, files *TLS) (*member, error) {
	m := &member{endpoint: fmt.Sprint("127.0.0.1:", port)}
	m.url = "http://" + m.endpoint
	if files != nil {
		config, err := files.clientConfig()
		if err != nil {
			return nil, err
		}
		m.tls = config
		m.url = "https://" + m.endpoint
		m.args = []string{"--cert-file=" + files.Cert, "--key-file=" + files.Key}
		if !files.ServerOnly {
			m.args = append(m.args, "--client-cert-auth", "--trusted-ca-file="+files.CA)
		}
	}
	m.args = append(m.args, "--listen-client-urls="+m.url, "--advertise-client-urls="+m.url)
	return m, nil
}

func (c *Cluster) startAll(ctx context.Context) error {
	for _, m := range c.members {
		if err := m.spawn(c.binary); err != nil {
			return err
		}
	}
	for _, m := range c.members {
		if err := m.waitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Endpoints returns the client address of each member, as host:port.
func (c *Cluster) Endpoints() []string {
	var endpoints []string
	for _, m := range c.members {
		endpoints = append(endpoints, m.endpoint)
	}
	return endpoints
}

// PIDs returns the process ID of each member, or 0 for a member that is not running.
func (c *Cluster) PIDs() []int {
	pids := make([]int, len(c.members))
	for i, m := range c.members {
		if m.process != nil && m.process.Running() == nil {
			pids[i] = m.process.PID()
		}
	}
	return pids
}

// LogPath returns the file that receives the output of member i.
func (c *Cluster) LogPath(i int) string { return c.members[i].logPath }

// Kill kills member i with SIGKILL and waits for it to exit. It does nothing if the member is not
// running.
func (c *Cluster) Kill(i int) error {
	m := c.members[i]
	if m.process == nil {
		return nil
	}
	m.process.Kill()
	m.process = nil
	return nil
}

// Stop sends SIGTERM to member i, which must be running, and waits for it to exit.
func (c *Cluster) Stop(i int) error {
	m := c.members[i]
	if err := m.process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	<-m.process.Exited()
	m.process = nil
	return nil
}

// Start restarts member i after Kill or Stop, and waits until it is ready. That requires a quorum.
func (c *Cluster) Start(ctx context.Context, i int) error {
	if err := c.Spawn(i); err != nil {
		return err
	}
	return c.members[i].waitReady(ctx)
}

// Spawn is like Start, but does not wait.
func (c *Cluster) Spawn(i int) error {
	m := c.members[i]
	if m.process != nil {
		return fmt.Errorf("etcd member %d is already running", i)
	}
	return m.spawn(c.binary)
}

// Wipe kills member i, which must be a running follower, and deletes its data. It then removes the
// member from the cluster and adds it again, so that it joins as a new voter when it is started.
func (c *Cluster) Wipe(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	m := c.members[i]
	status, err := m.status(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(c.Kill(i), os.RemoveAll(m.dataDir)); err != nil {
		return err
	}
	m.args = append(m.args, "--initial-cluster-state=existing")

	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	conn, err := c.members[leader].dial()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	members := pb.NewClusterClient(conn)
	// etcd refuses both changes until the other members have been connected for five seconds.
	err = harness.Poll(ctx, harness.Timeout, func() error {
		_, err := members.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: status.Header.MemberId})
		return err
	})
	if err != nil {
		return err
	}
	return harness.Poll(ctx, harness.Timeout, func() error {
		_, err := members.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{m.peerURL}})
		return err
	})
}

// Close kills all members.
func (c *Cluster) Close() {
	for i := range c.members {
		_ = c.Kill(i)
	}
}

// Leader waits up to [harness.Timeout] for a running member to be the leader, and returns its
// number.
func (c *Cluster) Leader(ctx context.Context) (leader int, err error) {
	err = harness.Poll(ctx, harness.Timeout, func() error {
		for i, m := range c.members {
			if m.process == nil {
				continue
			}
			status, err := m.status(ctx)
			if err == nil && status.Leader == status.Header.MemberId {
				leader = i
				return nil
			}
		}
		return errors.New("etcd has no leader")
	})
	return leader, err
}

func (m *member) spawn(binary string) (err error) {
	m.process, err = harness.LaunchProcess(exec.Command(binary, m.args...), m.logPath)
	return err
}

// waitReady waits until the member serves client requests and has a leader.
func (m *member) waitReady(ctx context.Context) error {
	err := m.process.Poll(ctx, harness.Timeout, func() error { return m.checkHealth(ctx) })
	if err != nil {
		return fmt.Errorf("etcd member %s is not ready: %w", m.endpoint, err)
	}
	return nil
}

// checkHealth returns nil if the member can serve a linearizable read.
func (m *member) checkHealth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.url+"/health?exclude=NOSPACE", nil)
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: m.tls, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the health check returned %s", response.Status)
	}
	return nil
}

func (m *member) dial() (*grpc.ClientConn, error) {
	transport := insecure.NewCredentials()
	if m.tls != nil {
		transport = credentials.NewTLS(m.tls)
	}
	return grpc.NewClient("passthrough:///"+m.endpoint, grpc.WithTransportCredentials(transport))
}

func (m *member) status(ctx context.Context) (*pb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := m.dial()
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
}
