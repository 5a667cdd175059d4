package legacy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// envDetached is set in the environment of the child process that -daemonize starts. An extra
// argument cannot be used instead, because scripts find a node's process by its exact arguments.
const envDetached = "ARAKOON_DETACHED"

// runArakoonNode implements the legacy --node action and returns the exit code. args is the
// complete command line, which -daemonize passes to the child process.
func runArakoonNode(a *term.App, call *Invocation, args []string) int {
	o := &serve.NodeOptions{Config: call.config, Name: call.args[0], Without: call.without, Arakoon: true,
		Autofix: call.autofix}
	err := interruptibly(a, func() error {
		switch {
		case call.daemonize && os.Getenv(envDetached) == "":
			return detach(o, args)
		case call.catchUpOnly:
			return catchUpOnly(a, call, o)
		default:
			return serve.RunNode(a, o)
		}
	})
	a.PrintError(err, term.ExitCode(err))
	return term.ExitCode(err)
}

// loadNode loads the configuration file at path and returns the named node. It returns an error if
// the node cannot start with this configuration.
func loadNode(path, name string) (*config.Config, *config.Node, error) {
	cfg, _, err := config.Load(path)
	if err != nil {
		return nil, nil, serve.WithProblemPrefix(err)
	}
	n, err := serve.NodeToRun(cfg, name)
	return cfg, n, err
}

// detach runs the same command line again in a new session, without standard input and output. It
// validates the configuration first, because errors of the detached process would not be visible.
func detach(o *serve.NodeOptions, args []string) error {
	_, n, err := loadNode(o.Config, o.Name)
	if err != nil {
		return err
	}
	if _, err := serve.CheckRootAtStart(n); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	node := exec.Command(self, args...)
	node.Args[0] = os.Args[0]
	node.Env = append(os.Environ(), envDetached+"=1")
	node.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return node.Start()
}

// dialNode connects to the client port of the named node, using the client certificate.
func dialNode(a *term.App, call *Invocation, name string) (*remote.Conn, error) {
	cfg, _, err := call.cluster()
	if err != nil {
		return nil, err
	}
	n := cfg.Node(name)
	if n == nil {
		return nil, fmt.Errorf("no node %s in configuration file %s", name, cfg.File)
	}
	return remote.Dial(a.Ctx, cfg, n, whoMasterTimeout)
}

// catchUpOnly implements -catchup-only. It runs the node until it has applied every instance that
// its peers had applied when the command started.
func catchUpOnly(a *term.App, call *Invocation, o *serve.NodeOptions) error {
	cfg, n, err := loadNode(o.Config, o.Name)
	if err != nil {
		return err
	}
	var target core.Instance
	var failures error
	for _, other := range cfg.Nodes {
		if other.Name != n.Name && (other.Name == call.sourceNode || call.sourceNode == "" && other.Voter()) {
			applied, err := appliedOn(a, call, other.Name)
			target = max(target, applied)
			failures = errors.Join(failures, err)
		}
	}
	if target == 0 {
		return catchUpError(failures)
	}
	o.OnlyPeer = call.sourceNode
	o.Task = func(ctx context.Context, s *server.Server) error {
		if err := awaitApplied(ctx, s, target, 3*s.Status().StallTimeout+10*time.Second); err != nil {
			return catchUpError(fmt.Errorf("%w. Next: check that this node is a cluster member or is listed in the source node's configuration file", err))
		}
		return nil
	}
	return serve.RunNode(a, o)
}

// catchUpFailedText is the error message of the OCaml Arakoon for a failed catch-up.
const catchUpFailedText = "Could not perform catchup, no other nodes cooperated."

func catchUpError(why error) error {
	return term.WithExitCode(term.ExitConfig, errors.Join(fmt.Errorf("problem: %s", catchUpFailedText), why))
}

// appliedOn returns the last instance that the named node has applied.
func appliedOn(a *term.App, call *Invocation, name string) (core.Instance, error) {
	r, err := dialNode(a, call, name)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	applied, err := r.Applied(a.Ctx)
	return core.Instance(applied), err
}

// awaitApplied waits until s has applied instance target. It returns an error if the node makes no
// progress for stallTimeout.
func awaitApplied(ctx context.Context, s *server.Server, target core.Instance, stallTimeout time.Duration) error {
	progress := uint64(0)
	movedAt := time.Now()
	for st := s.Status(); st.Applied < target; st = s.Status() {
		if now := uint64(st.Applied) + st.Install.Chunks; now != progress {
			progress = now
			movedAt = time.Now()
		} else if time.Since(movedAt) > stallTimeout {
			return fmt.Errorf("catch-up stalled at instance %d of %d", st.Applied, target)
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-s.Done():
			return errors.New("the node stopped before it had caught up")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// collapseLocal collapses the log of a node on this machine, keeping at least keep files.
//
// A stopped node is started temporarily, isolated from its peers, because only the node itself can
// determine which log files it still needs.
func collapseLocal(a *term.App, call *Invocation, name string, keep int) error {
	if keep < 1 {
		return fmt.Errorf("%d is not acceptable: at least 1 log file must be kept", keep)
	}
	_, n, err := loadNode(call.config, name)
	if err != nil {
		return err
	}
	running, err := offline.Running(n.TLogDir)
	if err != nil {
		return err
	}
	if !running {
		return serve.RunNode(a, &serve.NodeOptions{Config: call.config, Name: name, Arakoon: true, OnlyPeer: name,
			Task: func(ctx context.Context, s *server.Server) error { return collapseIsolated(ctx, s, keep) }})
	}
	r, err := dialNode(a, call, name)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.Collapse(a.Ctx, int32(min(keep, math.MaxInt32)), func(int, int) {})
}

func collapseIsolated(ctx context.Context, s *server.Server, keep int) error {
	if err := awaitApplied(ctx, s, s.Status().Commit, arakoonTimeout); err != nil {
		return err
	}
	if err := s.Await(ctx, func(done func(error)) { s.Collapse(keep, nil, done) }); err != nil {
		return err
	}
	return s.WriteHead(ctx.Done(), func(float64) {})
}
