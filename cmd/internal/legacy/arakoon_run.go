package legacy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/legacybench"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Timeouts of the legacy client actions.
const (
	arakoonTimeout   = 30 * time.Second
	whoMasterTimeout = 4 * time.Second
)

// Run runs a legacy command line and returns the exit code. Output and exit codes match the
// OCaml Arakoon, so any failure of a client action results in exit code 2.
func Run(a *term.App, args []string) int {
	call, err := Parse(args)
	if err != nil {
		fmt.Fprintf(a.Stderr, "arakoon: %v\n", err)
		printArakoonUsage(a.Stderr)
		return term.ExitUsage
	}
	switch call.action {
	case "":
		fmt.Fprintln(a.Stdout, "Usage: arakoon COMMAND (arakoon help lists the commands)")
		fmt.Fprintln(a.Stdout, "   or: arakoon --<action> ... as in the OCaml Arakoon (arakoon -help lists the actions)")
		return term.ExitOK
	case "-help":
		printArakoonUsage(a.Stdout)
		return term.ExitOK
	case "--version":
		fmt.Fprint(a.Stdout, term.VersionText())
		return term.ExitOK
	case "--node":
		return runArakoonNode(a, call, args)
	case "--collapse-local":
		return toolExitCode(a, interruptibly(a, func() error {
			return collapseLocal(a, call, call.args[0], call.number(1))
		}))
	case "--inject-as-head":
		return injectExitCode(a, interruptibly(a, func() error { return injectAsHead(a, call) }))
	case "--inspect-cluster":
		return clientExitCode(a, interruptibly(a, func() error { return inspectCluster(a, call) }))
	case "--dump-tlog", "--truncate-tlog", "--strip-tlog", "--mark-tlog", "--unsafe-close-tlog":
		return toolExitCode(a, runArakoonLog(a, call))
	case "--dev-set-store":
		return toolExitCode(a, setInStore(call.args[0], call.args[1], call.args[2]))
	case "--collapse-remote", "--backup-db", "--optimize-db", "--defrag-db", "--copy-db-to-head", "--drop-master":
		return runArakoonRemote(a, call)
	case "--dump-store", "--verify-db", "--inspect-store":
		return toolExitCode(a, runArakoonStore(a, call))
	}
	return runArakoonClient(a, call)
}

// interruptibly sets a.Ctx to a context that is cancelled by a termination signal, and calls f.
func interruptibly(a *term.App, f func() error) error {
	ctx, stop := term.Interruptible()
	defer stop()
	a.Ctx = ctx
	return f()
}

// toolExitCode returns the exit code of a legacy action that operates on local files: 0 if err is
// nil, and 1 otherwise. It also prints the error.
func toolExitCode(a *term.App, err error) int {
	if err != nil {
		fmt.Fprintf(a.Stderr, "problem:%s\n", term.ErrorText(err))
		return term.ExitFailure
	}
	return term.ExitOK
}

// runArakoonClient runs a legacy client action and returns the exit code. The result is printed
// only if the action succeeds.
func runArakoonClient(a *term.App, call *Invocation) int {
	out := bufio.NewWriter(a.Stdout)
	err := interruptibly(a, func() error { return arakoonAction(a.Ctx, a, call, out) })
	if err == nil {
		err = out.Flush()
	}
	return clientExitCode(a, err)
}

// clientExitCode prints the error of a legacy client action, if any, in the format of an uncaught
// OCaml exception, and returns the exit code.
func clientExitCode(a *term.App, err error) int {
	if err == nil {
		return term.ExitOK
	}
	fmt.Fprintf(a.Stderr, "Fatal error: exception %s\n", term.ErrorText(err))
	if next := term.NextStep(err); next != "" {
		fmt.Fprintln(a.Stderr, "  next: "+next)
	}
	return term.ExitUsage // OCaml's exit code for an uncaught exception
}

func arakoonAction(ctx context.Context, a *term.App, call *Invocation, out io.Writer) error {
	cfg, node, err := call.cluster()
	if err != nil {
		return err
	}
	c, err := connect.NewClient(a, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a close error does not affect the result
	if call.action == "--benchmark" {
		return legacybench.Run(ctx, c, call.benchmark, a.Stdout)
	}
	timeout := arakoonTimeout
	if call.action == "--who-master" || node != "" {
		timeout = whoMasterTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	run := &arakoonRun{invocation: call, c: c, node: node, stdin: a.Stdin, stdout: out}
	return run.do(ctx)
}

// cluster returns the configuration of the nodes to connect to, which is normally loaded from the
// configuration file. For --ping, the configuration contains only the node at the given address,
// and node is set to its name.
func (c *Invocation) cluster() (cfg *config.Config, node string, err error) {
	if c.action == "--ping" {
		// The arguments of --ping are cluster_id, ip and port.
		const only = "node"
		cfg, err := connect.FromEndpoints(c.args[0], []string{only + "=" + net.JoinHostPort(c.args[1], c.args[2])})
		if err != nil {
			return nil, "", err
		}
		cfg.TLS.AnyNode = true
		return cfg, only, c.overrideTLS(cfg)
	}
	if cfg, _, err = config.LoadClient(c.config); err != nil {
		return nil, "", err
	}
	return cfg, "", c.overrideTLS(cfg)
}

// arakoonRun holds the state for running one legacy client action.
type arakoonRun struct {
	invocation *Invocation
	c          *client.Client
	node       string
	stdin      io.Reader
	stdout     io.Writer
}

func (r *arakoonRun) do(ctx context.Context) error {
	args := r.invocation.args
	switch r.invocation.action {
	case "--set":
		return r.c.Set(ctx, args[0], []byte(args[1]))
	case "--set-raw":
		value, err := term.ReadValue(r.stdin)
		if err != nil {
			return err
		}
		return r.c.Set(ctx, args[0], value)
	case "--get":
		value, err := r.c.Get(ctx, args[0])
		return r.print(err, command.Quote(string(value))+"\n")
	case "--get-raw":
		value, err := r.c.Get(ctx, args[0])
		return r.print(err, string(value))
	case "--delete":
		return r.c.Delete(ctx, args[0])
	case "--delete-prefix":
		n, err := r.c.DeletePrefix(ctx, args[0])
		return r.print(err, fmt.Sprintln(n))
	case "--nop":
		return r.c.Nop(ctx)
	case "--prefix":
		keys, err := r.c.PrefixKeys(ctx, args[0], int32(r.invocation.maxResults))
		return r.print(allowZeroLimit(err), quotedLines(keys))
	case "--range-entries", "--rev-range-entries":
		return r.rangeEntries(ctx)
	case "--user-function":
		return r.userFunction(ctx)
	}
	return r.doClusterAction(ctx)
}

// doClusterAction runs the legacy actions that query the state of the cluster or of a node.
func (r *arakoonRun) doClusterAction(ctx context.Context) error {
	switch r.invocation.action {
	case "--n-values":
		n, err := r.c.KeyCount(ctx)
		return r.print(err, fmt.Sprintln(n))
	case "--who-master":
		name, err := r.c.Admin().WhoMaster(ctx)
		if errors.Is(err, client.ErrNoMaster) {
			err = fmt.Errorf("Failure(\"No Master\"): %w", err)
		}
		return r.print(err, name+"\n")
	case "--expect-progress-possible":
		possible, err := r.c.Admin().ExpectProgressPossible(ctx, "")
		return r.print(err, fmt.Sprintln(possible))
	case "--statistics":
		s, err := r.c.Admin().Statistics(ctx, "")
		return r.print(err, statisticsText(s))
	case "--node-state":
		state, err := r.c.Admin().CurrentState(ctx, r.invocation.args[0])
		return r.print(err, state+"\n")
	case "--node-version":
		v, err := r.c.Admin().Version(ctx, r.invocation.args[0])
		return r.print(err, v.String()+"\n"+strings.TrimSuffix(v.Info, "\n")+"\n")
	case "--ping":
		start := time.Now()
		version, err := r.c.Admin().Ping(ctx, r.node)
		return r.print(err, fmt.Sprintf("%s\ntook %f\n", version, time.Since(start).Seconds()))
	}
	panic("arakoon: unhandled action " + r.invocation.action)
}

// print writes text to standard output if err is nil, and returns err otherwise.
func (r *arakoonRun) print(err error, text string) error {
	if err != nil {
		return err
	}
	_, err = io.WriteString(r.stdout, text)
	return err
}

func quotedLines(keys []string) string {
	var b strings.Builder
	for _, k := range keys {
		b.WriteString(command.Quote(k) + "\n")
	}
	return b.String()
}

// rangeEntries implements --range-entries and --rev-range-entries. The bound -left is inclusive and
// -right is exclusive. In a reverse range, -left is the upper bound.
func (r *arakoonRun) rangeEntries(ctx context.Context) error {
	get := r.c.RangeEntries
	if r.invocation.action == "--rev-range-entries" {
		get = r.c.RevRangeEntries
	}
	entries, err := get(ctx, r.invocation.left, r.invocation.right, int32(r.invocation.maxResults))
	var b strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&b, "%s %s\n", command.Quote(e.Key), command.Quote(string(e.Value)))
	}
	fmt.Fprintf(&b, "%d listed\n", len(entries))
	return r.print(allowZeroLimit(err), b.String())
}

// allowZeroLimit keeps the meaning that -max_results 0 has in the OCaml Arakoon, which lists nothing.
func allowZeroLimit(err error) error {
	if errors.Is(err, client.ErrZeroLimit) {
		return nil
	}
	return err
}

func (r *arakoonRun) userFunction(ctx context.Context) error {
	result, err := r.c.UserFunction(ctx, r.invocation.args[0], r.invocation.value)
	text := "res = None\n"
	if result.Some {
		text = fmt.Sprintf("res = Some (%s)\n", command.Quote(string(result.Bytes)))
	}
	return r.print(err, text)
}

// statisticsText formats a statistics tree with one field per line.
func statisticsText(s clusterinfo.Statistic) string {
	if s.List == nil {
		return fmt.Sprintf("%s: %v\n", s.Name, s.Value)
	}
	var b strings.Builder
	for _, e := range s.List {
		if e.List == nil {
			b.WriteString(statisticsText(e))
			continue
		}
		// the OCaml Arakoon prints op_info as ops_info
		fmt.Fprintf(&b, "%s:", strings.Replace(e.Name, "op_info", "ops_info", 1))
		for _, f := range e.List {
			fmt.Fprintf(&b, " %s=%v", f.Name, f.Value)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
