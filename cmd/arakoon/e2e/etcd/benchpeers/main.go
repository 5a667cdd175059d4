// Command benchpeers is what make bench-peers runs: package benchpeers of the project, and etcd for it. It
// is a module of its own, so that the project doesn't depend on etcd's client, nor the judge on the project.
// ETCD names etcd's program.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/benchpeers"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

func main() { benchpeers.Main(start) }

const memberCount = 3

// members run with etcd's defaults, so they sync.
type members struct {
	addresses []string // for clients
	processes []*exec.Cmd
}

func start(ctx context.Context, dir string) (*benchpeers.Cluster, error) {
	m := &members{}
	c := &benchpeers.Cluster{Master: m.leaderPID, Connect: m.connect, Stop: m.stop}
	err := m.start(dir)
	if err == nil {
		_, c.Name, err = m.leader(ctx)
	}
	if err != nil {
		m.stop()
		return nil, err
	}
	for _, p := range m.processes {
		c.PIDs = append(c.PIDs, p.Process.Pid)
	}
	return c, nil
}

func (m *members) start(dir string) error {
	ports, err := localcluster.FreePorts(2 * memberCount)
	if err := errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	url := func(i int) string { return fmt.Sprint("http://127.0.0.1:", ports[i]) }
	var all []string
	for i := range memberCount {
		all = append(all, fmt.Sprintf("m%d=%s", i, url(memberCount+i)))
	}
	for i := range memberCount {
		name, clients, peers := fmt.Sprint("m", i), url(i), url(memberCount+i)
		p := exec.Command(cmp.Or(os.Getenv("ETCD"), "etcd"), "--name", name, "--data-dir", filepath.Join(dir, name),
			"--log-outputs", filepath.Join(dir, name+".log"), "--initial-cluster", strings.Join(all, ","),
			"--listen-client-urls", clients, "--advertise-client-urls", clients,
			"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers)
		p.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := p.Start(); err != nil {
			return err
		}
		m.addresses, m.processes = append(m.addresses, clients), append(m.processes, p)
	}
	return nil
}

func (m *members) stop() {
	for _, p := range m.processes {
		_ = p.Process.Kill() // its data is of no more use
		_ = p.Wait()
	}
}

// leader waits for one, and returns its number and its version.
func (m *members) leader(ctx context.Context) (int, string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	c, err := dial(m.addresses...)
	if err != nil {
		return 0, "", err
	}
	defer c.Close()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		for i, address := range m.addresses {
			if s, err := c.Status(ctx, address); err == nil && s.Leader == s.Header.MemberId {
				return i, "etcd " + s.Version, nil
			}
		}
	}
	return 0, "", fmt.Errorf("etcd has no leader: %w", ctx.Err())
}

func (m *members) leaderPID(ctx context.Context) (int, error) {
	i, _, err := m.leader(ctx)
	return m.processes[i].Process.Pid, err
}

// connect talks to the leader alone, as our client does: a follower would have to pass each request on.
func (m *members) connect(ctx context.Context) (load.Store, error) {
	i, _, err := m.leader(ctx)
	if err != nil {
		return nil, err
	}
	c, err := dial(m.addresses[i])
	return store{c}, err
}

func dial(addresses ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: addresses, Logger: zap.NewNop()})
}
