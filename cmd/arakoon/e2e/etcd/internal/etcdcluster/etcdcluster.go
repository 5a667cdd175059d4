// Package etcdcluster runs a cluster of the real etcd as processes on loopback ports. Tests and
// benchmarks use it as the reference that Arakoon is compared with.
package etcdcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/version"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// Version returns the version of etcd that go.mod selects.
func Version() string { return version.Version }

// ModuleDir returns the directory of the Go module that selects the version of etcd.
func ModuleDir(t testing.TB) string {
	t.Helper()
	return filepath.Join(harness.Root(t), "cmd", "arakoon", "e2e", "etcd")
}

// Binary builds the etcd server and returns its path.
func Binary(t testing.TB) string {
	t.Helper()
	return harness.Build(t, harness.Program{Dir: ModuleDir(t), Package: "go.etcd.io/etcd/server/v3"})
}

// Options configures a cluster. The zero value selects three members with etcd's default
// settings, so they sync to disk.
type Options struct {
	// Members is the size of the cluster. Zero means 3.
	Members int
	// Flags are added to the command line of every member.
	Flags []string
}

// Cluster is a set of etcd members, numbered from 0. It is not safe for concurrent use.
type Cluster struct {
	binary  string
	members []*member
}

type member struct {
	endpoint string
	args     []string
	logPath  string
	// process is nil if the member has been killed.
	process *os.Process
	// exited is closed when process has exited.
	exited chan struct{}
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
	peerURL := func(i int) string { return fmt.Sprint("http://127.0.0.1:", ports[size+i]) }
	var peers []string
	for i := range size {
		peers = append(peers, fmt.Sprintf("m%d=%s", i, peerURL(i)))
	}
	c := &Cluster{binary: binary}
	for i := range size {
		name := fmt.Sprint("m", i)
		endpoint := fmt.Sprint("127.0.0.1:", ports[i])
		args := []string{
			"--name=" + name,
			"--data-dir=" + filepath.Join(dir, name),
			"--initial-cluster=" + strings.Join(peers, ","),
			"--listen-client-urls=http://" + endpoint,
			"--advertise-client-urls=http://" + endpoint,
			"--listen-peer-urls=" + peerURL(i),
			"--initial-advertise-peer-urls=" + peerURL(i),
		}
		c.members = append(c.members, &member{
			endpoint: endpoint,
			args:     append(args, opts.Flags...),
			logPath:  filepath.Join(dir, name+".log"),
		})
	}
	if err := c.startAll(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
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

// PIDs returns the process ID of each member, or 0 for a member that has been killed.
func (c *Cluster) PIDs() []int {
	pids := make([]int, len(c.members))
	for i, m := range c.members {
		if m.process != nil {
			pids[i] = m.process.Pid
		}
	}
	return pids
}

// Kill kills member i with SIGKILL and waits for it to exit. It does nothing if the member is not
// running.
func (c *Cluster) Kill(i int) error {
	m := c.members[i]
	if m.process == nil {
		return nil
	}
	if err := m.process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-m.exited
	m.process = nil
	return nil
}

// Start restarts member i after Kill, and waits until it is ready. That requires a quorum.
func (c *Cluster) Start(ctx context.Context, i int) error {
	m := c.members[i]
	if m.process != nil {
		return fmt.Errorf("etcd member %d is already running", i)
	}
	if err := m.spawn(c.binary); err != nil {
		return err
	}
	return m.waitReady(ctx)
}

// Close kills all members.
func (c *Cluster) Close() {
	for i := range c.members {
		_ = c.Kill(i) // Kill cannot fail here, because a process may always signal its own children.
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

func (m *member) spawn(binary string) error {
	log, err := os.OpenFile(m.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(binary, m.args...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = childAttributes()
	started := make(chan error)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		// Linux sends the parent-death signal when the thread that started the process
		// exits, so this thread must outlive the process.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // the exit status is irrelevant, because members are stopped with SIGKILL
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	m.process = cmd.Process
	m.exited = exited
	return nil
}

// waitReady waits until the member serves client requests and has a leader.
func (m *member) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := harness.Poll(ctx, harness.Timeout, func() error {
		select {
		case <-m.exited:
			cancel()
			return errors.New("the process has exited")
		default:
			return m.checkHealth(ctx)
		}
	})
	if err != nil {
		return fmt.Errorf("etcd member %s is not ready (see %s): %w", m.endpoint, m.logPath, err)
	}
	return nil
}

// checkHealth returns nil if the member can serve a linearizable read.
func (m *member) checkHealth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.endpoint+"/health?exclude=NOSPACE", nil)
	if err != nil {
		return err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the health check returned %s", response.Status)
	}
	return nil
}

func (m *member) status(ctx context.Context) (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{m.endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.Status(ctx, m.endpoint)
}
