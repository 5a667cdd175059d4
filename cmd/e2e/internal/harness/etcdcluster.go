package harness

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/bundle"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// EtcdOptions holds the arguments that [InitEtcdCluster] passes to "arakoon init".
type EtcdOptions struct {
	Plaintext bool
	// Names lists the nodes. The default is arakoon_0, arakoon_1 and arakoon_2.
	Names []string
	// EtcdPorts holds one port for each node. The default is a set of free ports.
	EtcdPorts []int
	// Binary defaults to a build of the working tree.
	Binary string
}

// InitEtcdCluster is like [NewEtcdCluster], but also starts the nodes and waits until all are healthy.
func InitEtcdCluster(t testing.TB, opts EtcdOptions) *Operator {
	t.Helper()
	c := NewEtcdCluster(t, opts)
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	return c
}

// NewEtcdCluster runs "arakoon init" for nodes on 127.0.0.1, installs their bundles, and starts none of
// them. The configuration file is used as that command wrote it. With TLS, Config().TLS holds the paths of the
// CA certificate and of the administrator's certificate and key.
func NewEtcdCluster(t testing.TB, opts EtcdOptions) *Operator {
	t.Helper()
	if opts.Names == nil {
		opts.Names = []string{"arakoon_0", "arakoon_1", "arakoon_2"}
	}
	if opts.EtcdPorts == nil {
		opts.EtcdPorts = freePorts(t, len(opts.Names))
	}
	if opts.Binary == "" {
		opts.Binary = Binary(t)
	}
	dir := filepath.Join(Dir(t), "cluster")
	require.NoError(t, os.Mkdir(dir, 0o755))
	file := filepath.Join(dir, localcluster.ConfigName)
	args := []string{"init", "--config", file, "--home", dir}
	if len(opts.Names) == 1 {
		// Only nodes that share a host get a subdirectory of the home directory.
		args[len(args)-1] = filepath.Join(dir, opts.Names[0])
	}
	if opts.Plaintext {
		args = append(args, "--plaintext")
	}
	for i, name := range opts.Names {
		args = append(args, fmt.Sprint("--etcd-port=", opts.EtcdPorts[i]), fmt.Sprintf("%s=127.0.0.1:%d", name, freeClientPort(t)))
	}
	run := func(args ...string) {
		out, err := exec.CommandContext(t.Context(), opts.Binary, args...).CombinedOutput()
		require.NoError(t, err, "arakoon %v: %s", args, out)
	}
	run(args...)
	for _, name := range opts.Names {
		run("install", bundle.Path(file, name), "--config", file, "--new-cluster")
	}
	return NewOperator(t, localcluster.Options{Dir: dir, Binary: opts.Binary})
}

func freePorts(t testing.TB, n int) []int {
	t.Helper()
	ports, err := localcluster.FreePorts(n)
	require.NoError(t, err)
	return ports
}

// freeClientPort returns a free port for which the messaging port and the admin port that
// "arakoon init" derives from it are also free.
func freeClientPort(t testing.TB) int {
	t.Helper()
	for {
		ports := freePorts(t, 21)
		if slices.Contains(ports, ports[0]+10) && slices.Contains(ports, ports[0]+20) {
			return ports[0]
		}
	}
}

// EtcdAddress returns the address of a node's etcd port as host:port.
func (c *Operator) EtcdAddress(node string) string {
	n := c.Config().Node(node)
	return net.JoinHostPort(n.IPs[0], strconv.Itoa(n.EtcdPort))
}

// EtcdURLs returns the URLs of the nodes' etcd ports. Without arguments, it returns those of all nodes.
func (c *Operator) EtcdURLs(nodes ...string) []string {
	if len(nodes) == 0 {
		nodes = c.Names()
	}
	scheme := "http://"
	if c.Config().TLS.CA != "" {
		scheme = "https://"
	}
	var urls []string
	for _, node := range nodes {
		urls = append(urls, scheme+c.EtcdAddress(node))
	}
	return urls
}

// EnableEtcd enables the etcd key space (the "revisions" feature) of a cluster that does not have the
// option enable_etcd. It retries until ctx is done, because the cluster may still be starting.
func EnableEtcd(ctx context.Context, c *localcluster.Cluster) (err error) {
	own, err := client.New(c.ClientConfig())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Close()) }()
	for {
		err := own.Admin().EnableFeature(ctx, command.FeatureRevisions)
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}
