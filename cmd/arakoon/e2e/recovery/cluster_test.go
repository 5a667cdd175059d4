//go:build e2e && linux

package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	node0 = "arakoon_0"
	node1 = "arakoon_1"
	node2 = "arakoon_2"

	leasePeriod = time.Second
	// quietWindow is the time for which a test watches for something that must not happen. An
	// election or a readmission takes two or three lease periods.
	quietWindow = 5 * leasePeriod
	// requestTimeout limits one attempt of a request that is retried.
	requestTimeout = 5 * time.Second
	// pollPause leaves the CPU to the nodes between two checks of a condition.
	pollPause = 100 * time.Millisecond

	// exitDamaged is the exit status of a command that has found corruption.
	exitDamaged = 9
)

// cluster is a local cluster together with the data that it must contain.
type cluster struct {
	*localcluster.Cluster
	t      *testing.T
	binary string
	// timeout limits each command and each wait for a condition.
	timeout time.Duration
	want    contents
}

func setting(key string, value any) localcluster.Setting {
	return localcluster.Setting{Key: key, Value: fmt.Sprint(value)}
}

// newCluster configures a cluster with etcd ports, but starts no node. The nodes write checkpoints
// only on request and do not compress their logs, so that a test knows which file holds a value.
func newCluster(t *testing.T, opts localcluster.Options) *cluster {
	t.Helper()
	dir := harness.Dir(t)
	opts.Dir = filepath.Join(dir, "cluster")
	opts.Lease = leasePeriod
	opts.Etcd = true
	if opts.Binary == "" {
		opts.Binary = harness.Binary(t)
	}
	opts.Settings = append([]localcluster.Setting{
		setting("tlog_max_size", 1<<20),
		setting("checkpoint_period", "1h"),
		setting("log_compression", false),
		// The diagnostic logs must survive the loss of a home directory.
		setting("log_dir", dir),
	}, opts.Settings...)
	return &cluster{Cluster: harness.NewCluster(t, opts), t: t, binary: opts.Binary, timeout: harness.Timeout, want: newContents()}
}

// startCluster configures and bootstraps a cluster.
func startCluster(t *testing.T, nodes int, settings ...localcluster.Setting) *cluster {
	t.Helper()
	c := newCluster(t, localcluster.Options{Nodes: nodes, Settings: settings})
	c.bootstrap()
	return c
}

// bootstrap starts all nodes, writes a key to each key space, and adds cluster_incarnation to the
// configuration file.
func (c *cluster) bootstrap() {
	c.t.Helper()
	c.start(c.Names()...)
	ctx, cancel := context.WithTimeout(c.t.Context(), c.timeout)
	defer cancel()
	_, err := c.EnableEtcd(ctx)
	require.NoError(c.t, err)
	c.set("plain", "1")
	c.put("/registry/pod", "1")
	c.waitHealthy()
	require.NoError(c.t, c.Set(setting("cluster_incarnation", c.status(node0).Cluster)))
}

// forEachSize runs a parallel subtest for each number of nodes.
func forEachSize(t *testing.T, sizes []int, test func(t *testing.T, nodes int)) {
	t.Parallel()
	for _, nodes := range sizes {
		t.Run(fmt.Sprint("cluster of ", nodes), func(t *testing.T) {
			t.Parallel()
			test(t, nodes)
		})
	}
}

var portLine = regexp.MustCompile(`(?m)^(\w+_port) = \d+$`)

// withNewPorts returns the text of a configuration file in which the nodes have other ports.
func withNewPorts(t *testing.T, text string, nodes ...string) string {
	for _, node := range nodes {
		text = editSection(text, node, func(section string) string {
			return portLine.ReplaceAllStringFunc(section, func(line string) string {
				ports, err := localcluster.FreePorts(1)
				require.NoError(t, err)
				return portLine.ReplaceAllString(line, fmt.Sprint("$1 = ", ports[0]))
			})
		})
	}
	return text
}

func editSection(text, node string, edit func(section string) string) string {
	return regexp.MustCompile(`\[`+node+`\]\n(.+\n)*`).ReplaceAllStringFunc(text, edit)
}

// otherMachines returns a second set of machines with empty home directories and a copy of the
// configuration file. In that copy, the moved nodes have other ports.
func (c *cluster) otherMachines(moved ...string) *cluster {
	c.t.Helper()
	dir := harness.Dir(c.t)
	text := string(readFile(c.t, c.ConfigPath()))
	text = strings.ReplaceAll(text, filepath.Dir(c.Dir()), dir)
	opts := localcluster.Options{Dir: filepath.Join(dir, "cluster"), Binary: c.binary}
	require.NoError(c.t, os.Mkdir(opts.Dir, 0o755))
	require.NoError(c.t, os.WriteFile(filepath.Join(opts.Dir, localcluster.ConfigName), []byte(withNewPorts(c.t, text, moved...)), 0o644))
	return &cluster{Cluster: harness.NewCluster(c.t, opts), t: c.t, binary: c.binary, timeout: c.timeout, want: c.want.clone()}
}

func (c *cluster) namesExcept(node string) []string {
	return slices.DeleteFunc(c.Names(), func(name string) bool { return name == node })
}

func (c *cluster) start(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		require.NoError(c.t, c.Start(node))
	}
}

// stop shuts the nodes down cleanly, which makes each of them write a checkpoint.
func (c *cluster) stop(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		require.NoError(c.t, c.Stop(node))
	}
}

// kill kills the nodes at the same time.
func (c *cluster) kill(nodes ...string) {
	c.t.Helper()
	c.signal(syscall.SIGKILL, nodes...)
	for _, node := range nodes {
		require.NoError(c.t, c.WaitExit(node))
	}
}

func (c *cluster) signal(signal syscall.Signal, nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		require.NoError(c.t, c.Signal(node, signal))
	}
}

// run runs an arakoon command, and returns its combined output and its exit status.
func (c *cluster) run(args ...string) (out string, status int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), c.timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.binary, args...)
	cmd.Env = append(os.Environ(), "ARAKOON_CONFIG="+c.ConfigPath())
	output, err := cmd.CombinedOutput()
	require.NotNil(c.t, cmd.ProcessState, "starting arakoon %v: %v", args, err)
	require.NoError(c.t, ctx.Err(), "arakoon %v: %s", args, output)
	return string(output), cmd.ProcessState.ExitCode()
}

func (c *cluster) mustRun(args ...string) string {
	c.t.Helper()
	out, status := c.run(args...)
	require.Zero(c.t, status, "arakoon %v: %s", args, out)
	return out
}

func (c *cluster) mustFail(args ...string) string {
	c.t.Helper()
	out, status := c.run(args...)
	require.NotZero(c.t, status, "arakoon %v should fail: %s", args, out)
	return out
}

// recoverOn issues the three commands that an operator needs on the survivor: stop, recover and
// start. It returns the output of the second one.
func (c *cluster) recoverOn(survivor string, flags ...string) string {
	c.t.Helper()
	c.stop(survivor)
	out := c.mustRun(append([]string{"cluster", "recover", survivor, "--yes"}, flags...)...)
	c.start(survivor)
	return out
}

// waitFor fails the test unless check returns nil within the cluster's timeout. The context that
// check receives limits one attempt.
func (c *cluster) waitFor(condition string, check func(ctx context.Context) error) {
	c.t.Helper()
	err := harness.Poll(c.t.Context(), c.timeout, func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), requestTimeout)
		defer cancel()
		err := check(ctx)
		if err != nil {
			time.Sleep(pollPause)
		}
		return err
	})
	require.NoError(c.t, err, "waiting for %s (exited nodes: %v)", condition, c.Ended())
}

// waitForAdvice waits until the output of "arakoon status" matches pattern, and returns the output.
func (c *cluster) waitForAdvice(pattern string) (out string) {
	c.t.Helper()
	c.waitFor("status to print "+pattern, func(context.Context) error {
		out, _ = c.run("--timeout", "2s", "status")
		if !regexp.MustCompile(pattern).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
	return out
}

// waitForStatus waits until the brief status of a node satisfies ok, and returns that status.
func (c *cluster) waitForStatus(node, condition string, ok func(admin.StatusPage) bool) (page admin.StatusPage) {
	c.t.Helper()
	c.waitFor(node+" "+condition, func(ctx context.Context) (err error) {
		page, err = c.Brief(ctx, node)
		if err == nil && !ok(page) {
			return fmt.Errorf("its status is %+v", page)
		}
		return err
	})
	return page
}

// status returns the brief status of a node, which reads no page of the store.
func (c *cluster) status(node string) admin.StatusPage {
	c.t.Helper()
	return c.waitForStatus(node, "to respond", func(admin.StatusPage) bool { return true })
}

// metric returns the sum of all series of one of a node's metrics.
func (c *cluster) metric(node, name string) (sum float64) {
	c.t.Helper()
	var page []byte
	c.waitFor("the metrics of "+node, func(ctx context.Context) (err error) {
		page, err = adminclient.Request(ctx, c.Config(), http.MethodGet, c.Config().Node(node), "/metrics")
		return err
	})
	series := regexp.MustCompile(`(?m)^`+name+`\b.* (\S+)$`).FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(c.t, series, "%s has no metric %s", node, name)
	for _, match := range series {
		value, err := strconv.ParseFloat(match[1], 64)
		require.NoError(c.t, err)
		sum += value
	}
	return sum
}

// waitHealthy waits until the nodes are ready, follow a master, and are its only voters. Without
// arguments, it waits for all nodes.
func (c *cluster) waitHealthy(nodes ...string) {
	c.t.Helper()
	if len(nodes) == 0 {
		nodes = c.Names()
	}
	c.waitFor(fmt.Sprint(nodes, " to be healthy voters"), func(ctx context.Context) error {
		for _, node := range nodes {
			if err := c.Ready(ctx, node); err != nil {
				return err
			}
			page, err := c.Brief(ctx, node)
			if err != nil {
				return err
			}
			if page.Master == "" || page.Vote != "votes" || page.VotesLeft != len(nodes) || page.Membership.Changing {
				return fmt.Errorf("%s follows %q and counts %d votes: %s", node, page.Master, page.VotesLeft, cmp.Or(page.Waiting, page.Vote))
			}
		}
		return nil
	})
}

// master waits for a master and returns its name.
func (c *cluster) master() string {
	c.t.Helper()
	master, err := harness.WaitMaster(c.t.Context(), c.Cluster)
	require.NoError(c.t, err)
	return master
}

// moveMaster makes a node the master.
func (c *cluster) moveMaster(node string) {
	c.t.Helper()
	c.waitFor(node+" to become master", func(ctx context.Context) error {
		page, err := c.Brief(ctx, node)
		if err != nil || page.Serving {
			return err
		}
		out, _ := c.run("master", "move", node)
		return fmt.Errorf("master move printed: %s", out)
	})
}

// newClient returns a client that the caller must close. If nodes are given, the client contacts
// no other node.
func (c *cluster) newClient(nodes ...string) *client.Client {
	c.t.Helper()
	cfg := c.ClientConfig()
	if len(nodes) > 0 {
		cfg.FixedNodes = true
		cfg.Nodes = slices.DeleteFunc(cfg.Nodes, func(n client.Node) bool { return !slices.Contains(nodes, n.Name) })
	}
	cl, err := client.New(cfg)
	require.NoError(c.t, err)
	return cl
}

// requireNoMaster checks that no node accepts an update for the length of quietWindow. If nodes
// are given, it tries only those.
func (c *cluster) requireNoMaster(nodes ...string) {
	c.t.Helper()
	cl := c.newClient(nodes...)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), quietWindow)
	defer cancel()
	for ctx.Err() == nil {
		require.Error(c.t, cl.Nop(ctx), "an update was acknowledged")
		_ = harness.Sleep(ctx, pollPause)
	}
}
