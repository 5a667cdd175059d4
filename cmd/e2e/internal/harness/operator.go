package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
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

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const (
	// RequestTimeout limits one attempt of a request that is retried.
	RequestTimeout = 5 * time.Second
	// PollPause leaves the CPU to the nodes between two checks of a condition.
	PollPause = 100 * time.Millisecond
)

// Operator controls a local cluster on behalf of one test. Its methods fail the test instead of
// returning errors, so only the test's goroutine may call them.
type Operator struct {
	*localcluster.Cluster
	Binary string // runs the commands
	// Timeout limits each command and each wait for a condition.
	Timeout time.Duration
	t       testing.TB
}

// NewOperator configures a cluster as [NewCluster] does, and starts no node.
func NewOperator(t testing.TB, opts localcluster.Options) *Operator {
	t.Helper()
	if opts.Binary == "" {
		opts.Binary = Binary(t)
	}
	return &Operator{Cluster: NewCluster(t, opts), Binary: opts.Binary, Timeout: Timeout, t: t}
}

// OtherMachines returns a second set of machines for the test t, with empty home directories and a
// copy of the configuration file. In that copy, the moved nodes have other ports. Both sets use the
// same certificates.
func (c *Operator) OtherMachines(t testing.TB, moved ...string) *Operator {
	t.Helper()
	original, err := os.ReadFile(c.ConfigPath())
	require.NoError(t, err)
	dir := Dir(t)
	var text strings.Builder
	for line := range strings.Lines(string(original)) {
		if !strings.HasPrefix(line, "tls_") {
			line = strings.ReplaceAll(line, filepath.Dir(c.Dir()), dir)
		}
		text.WriteString(line)
	}
	opts := localcluster.Options{Dir: filepath.Join(dir, "cluster"), Binary: c.Binary}
	require.NoError(t, os.Mkdir(opts.Dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(opts.Dir, localcluster.ConfigName), []byte(WithNewPorts(t, text.String(), moved...)), 0o644))
	other := NewOperator(t, opts)
	other.Timeout = c.Timeout
	return other
}

// StartNodes starts the nodes without waiting for them.
func (c *Operator) StartNodes(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		require.NoError(c.t, c.Start(node))
	}
}

// StopNodes shuts the nodes down cleanly, which makes each of them write a checkpoint.
func (c *Operator) StopNodes(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		require.NoError(c.t, c.Stop(node))
	}
}

// KillNodes kills the nodes at the same time.
func (c *Operator) KillNodes(nodes ...string) {
	c.t.Helper()
	c.SignalNodes(syscall.SIGKILL, nodes...)
	for _, node := range nodes {
		require.NoError(c.t, c.WaitExit(node))
	}
}

// SignalNodes sends a signal to the nodes.
func (c *Operator) SignalNodes(signal syscall.Signal, nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		require.NoError(c.t, c.Signal(node, signal))
	}
}

// Run runs an arakoon command, and returns its combined output and its exit status.
func (c *Operator) Run(args ...string) (out string, status int) {
	c.t.Helper()
	return c.runWithInput("", args...)
}

// AddPasswordUser adds a user who has a password and one role on a prefix.
func (c *Operator) AddPasswordUser(name, password, role, prefix string) {
	c.t.Helper()
	c.MustRun("user", "add", name)
	c.SetPassword(name, password)
	c.MustRun("role", "grant", name, role, prefix)
}

// SetPassword sets the password of an existing user.
func (c *Operator) SetPassword(name, password string) {
	c.t.Helper()
	out, status := c.runWithInput(password+"\n", "user", "passwd", name)
	require.Zero(c.t, status, "setting the password of %s: %s", name, out)
}

func (c *Operator) runWithInput(input string, args ...string) (out string, status int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), c.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Binary, args...)
	cmd.Env = append(os.Environ(), "ARAKOON_CONFIG="+c.ConfigPath())
	cmd.Stdin = strings.NewReader(input)
	output, err := cmd.CombinedOutput()
	require.NotNil(c.t, cmd.ProcessState, "starting arakoon %v: %v", args, err)
	require.NoError(c.t, ctx.Err(), "arakoon %v: %s", args, output)
	return string(output), cmd.ProcessState.ExitCode()
}

// MustRun runs an arakoon command that must succeed, and returns its combined output.
func (c *Operator) MustRun(args ...string) string {
	c.t.Helper()
	out, status := c.Run(args...)
	require.Zero(c.t, status, "arakoon %v: %s", args, out)
	return out
}

// MustFail runs an arakoon command that must fail, and returns its combined output.
func (c *Operator) MustFail(args ...string) string {
	c.t.Helper()
	out, status := c.Run(args...)
	require.NotZero(c.t, status, "arakoon %v should fail: %s", args, out)
	return out
}

// WaitFor fails the test unless check returns nil within the cluster's timeout. The context that
// check receives limits one attempt.
func (c *Operator) WaitFor(condition string, check func(ctx context.Context) error) {
	c.t.Helper()
	err := Poll(c.t.Context(), c.Timeout, func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), RequestTimeout)
		defer cancel()
		err := check(ctx)
		if err != nil {
			time.Sleep(PollPause)
		}
		return err
	})
	require.NoError(c.t, err, "waiting for %s (exited nodes: %v)", condition, c.Ended())
}

// Status returns the output of "arakoon status" for a cluster that must be healthy or degraded.
func Status(t testing.TB, configPath string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Binary(t), "status", "--config", configPath)
	out, _ := cmd.CombinedOutput() // the exit status reports any failure
	require.Contains(t, []int{term.ExitOK, term.ExitDegraded}, cmd.ProcessState.ExitCode(), "%s", out)
	return string(out)
}

// WaitForAdvice waits until the output of "arakoon status" matches pattern, and returns the output.
func (c *Operator) WaitForAdvice(pattern string) (out string) {
	c.t.Helper()
	c.WaitFor("status to print "+pattern, func(context.Context) error {
		out, _ = c.Run("--timeout", "2s", "status")
		if !regexp.MustCompile("(?s)" + pattern).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
	return out
}

// WaitForStatus waits until the brief status of a node satisfies ok, and returns that status.
func (c *Operator) WaitForStatus(node, condition string, ok func(admin.StatusPage) bool) (page admin.StatusPage) {
	c.t.Helper()
	c.WaitFor(node+" "+condition, func(ctx context.Context) (err error) {
		page, err = c.Brief(ctx, node)
		if err == nil && !ok(page) {
			return fmt.Errorf("its status is %+v", page)
		}
		return err
	})
	return page
}

// BriefStatus returns the brief status of a node, which reads no page of the store. The node publishes that status
// periodically, so it may predate a request that has just completed. Use WaitForStatus or Applied to observe the
// effect of such a request.
func (c *Operator) BriefStatus(node string) admin.StatusPage {
	c.t.Helper()
	return c.WaitForStatus(node, "to respond", func(admin.StatusPage) bool { return true })
}

// Applied returns the last instance that a node has applied. It includes every update that the node has acknowledged.
func (c *Operator) Applied(node string) (instance uint64) {
	c.t.Helper()
	c.WaitFor(node+" to respond", func(ctx context.Context) error {
		page, err := c.Status(ctx, node)
		instance = page.Instance
		if err == nil && instance == 0 {
			return errors.New("it has no readable state")
		}
		return err
	})
	return instance
}

// AdminPage returns the response of a node's admin port to a GET request. Its size is not limited,
// because the profiles of a node grow while it runs.
func (c *Operator) AdminPage(node, path string) (page []byte) {
	c.t.Helper()
	c.WaitFor(path+" of "+node, func(ctx context.Context) error {
		body, err := adminclient.Stream(ctx, c.Config(), http.MethodGet, c.Config().Node(node), path)
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		page, err = io.ReadAll(body)
		return err
	})
	return page
}

// Metric returns the sum of all series of one of a node's metrics.
func (c *Operator) Metric(node, name string) (sum float64) {
	c.t.Helper()
	page := c.AdminPage(node, "/metrics")
	series := regexp.MustCompile(`(?m)^`+name+`\b.* (\S+)$`).FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(c.t, series, "%s has no metric %s", node, name)
	for _, match := range series {
		value, err := strconv.ParseFloat(match[1], 64)
		require.NoError(c.t, err)
		sum += value
	}
	return sum
}

// WaitHealthy waits until the nodes are ready, follow a master, and are its only voters. Without
// arguments, it waits for all nodes.
func (c *Operator) WaitHealthy(nodes ...string) {
	c.t.Helper()
	if len(nodes) == 0 {
		nodes = c.Names()
	}
	c.WaitFor(fmt.Sprint(nodes, " to be healthy voters"), func(ctx context.Context) error {
		for _, node := range nodes {
			if err := Ready(ctx, c.Cluster, node); err != nil {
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

// Master waits for a master and returns its name.
func (c *Operator) Master() string {
	c.t.Helper()
	master, err := WaitMaster(c.t.Context(), c.Cluster)
	require.NoError(c.t, err)
	return master
}

// MoveMaster makes a node the master.
func (c *Operator) MoveMaster(node string) {
	c.t.Helper()
	c.WaitFor(node+" to become master", func(ctx context.Context) error {
		page, err := c.Brief(ctx, node)
		if err != nil || page.Serving {
			return err
		}
		out, _ := c.Run("master", "move", node)
		return fmt.Errorf("master move printed: %s", out)
	})
}

// NewClient returns a client that the caller must close. If nodes are given, the client contacts
// no other node.
func (c *Operator) NewClient(nodes ...string) *client.Client {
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

var portLine = regexp.MustCompile(`(?m)^(\w+_port) = \d+$`)

// WithNewPorts returns the text of a configuration file in which the nodes have other ports.
func WithNewPorts(t testing.TB, text string, nodes ...string) string {
	for _, node := range nodes {
		text = EditSection(text, node, func(section string) string {
			return portLine.ReplaceAllStringFunc(section, func(line string) string {
				ports, err := localcluster.FreePorts(1)
				require.NoError(t, err)
				return portLine.ReplaceAllString(line, fmt.Sprint("$1 = ", ports[0]))
			})
		})
	}
	return text
}

// EditSection returns the text of a configuration file in which edit has changed the section of a node.
func EditSection(text, node string, edit func(section string) string) string {
	return regexp.MustCompile(`\[`+regexp.QuoteMeta(node)+`\]\n(.+\n)*`).ReplaceAllStringFunc(text, edit)
}
