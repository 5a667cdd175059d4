package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// envDetached marks the process that -daemonize has started. Its arguments can't: scripts find a node by them.
const envDetached = "ARAKOON_DETACHED"

// runArakoonNode is --node with its modifiers; args are all arguments.
func (a *app) runArakoonNode(call *arakoonInvocation, args []string) int {
	o := &nodeOptions{config: call.config, name: call.args[0], without: call.without, arakoon: true, autofix: call.autofix}
	err := a.interruptibly(func() error {
		switch {
		case call.daemonize && os.Getenv(envDetached) == "":
			return detach(o, args)
		case call.catchUpOnly:
			return a.catchUpOnly(call, o)
		default:
			return a.runNode(o)
		}
	})
	a.explain(err)
	return exitCode(err)
}

// loadNode reads the file, and refuses a node that can't start with it.
func loadNode(path, name string) (*config.Config, *config.Node, error) {
	cfg, _, err := config.Load(path)
	if err != nil {
		return nil, nil, problem(err)
	}
	n, err := nodeToRun(cfg, name)
	return cfg, n, err
}

// detach starts the same command line in a session of its own, without standard input and output. What
// can be refused before is refused here, where somebody sees it.
func detach(o *nodeOptions, args []string) error {
	if _, _, err := loadNode(o.config, o.name); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	node := exec.Command(self, args...)
	node.Args[0], node.Env = os.Args[0], append(os.Environ(), envDetached+"=1")
	node.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return node.Start()
}

// dialNode connects to the client port of a node of the file, with a client's certificate.
func (a *app) dialNode(call *arakoonInvocation, name string) (*remote, error) {
	cfg, _, err := call.cluster()
	if err != nil {
		return nil, err
	}
	n := cfg.Node(name)
	if n == nil {
		return nil, fmt.Errorf("no node %s in %s", name, cfg.File)
	}
	return dialRemote(a.ctx, cfg, n, whoMasterTimeout)
}

// catchUpOnly runs the node until it has applied what the others had when it began.
func (a *app) catchUpOnly(call *arakoonInvocation, o *nodeOptions) error {
	cfg, n, err := loadNode(o.config, o.name)
	if err != nil {
		return err
	}
	var goal core.Instance
	var failures error
	for _, other := range cfg.Nodes {
		if other.Name != n.Name && (other.Name == call.sourceNode || call.sourceNode == "" && other.Voter()) {
			applied, err := a.appliedOn(call, other.Name)
			goal, failures = max(goal, applied), errors.Join(failures, err)
		}
	}
	if goal == 0 {
		return notCaughtUp(failures)
	}
	o.onlyPeer = call.sourceNode
	o.chore = func(ctx context.Context, s *realnet.Server) error {
		if err := awaitApplied(ctx, s, goal, 3*cfg.LeasePeriod+10*time.Second); err != nil {
			return notCaughtUp(fmt.Errorf("%w. A node gives its data only to members and to the nodes of its own file", err))
		}
		return nil
	}
	return a.runNode(o)
}

// noCooperation is Arakoon's text.
const noCooperation = "Could not perform catchup, no other nodes cooperated."

func notCaughtUp(why error) error {
	return &refusal{refuseConfigured, errors.Join(fmt.Errorf("problem: %s", noCooperation), why)}
}

// appliedOn asks a node for the last instance that it has applied.
func (a *app) appliedOn(call *arakoonInvocation, name string) (core.Instance, error) {
	r, err := a.dialNode(call, name)
	if err != nil {
		return 0, err
	}
	defer r.close()
	if err := r.nc.SetDeadline(time.Now().Add(whoMasterTimeout)); err != nil {
		return 0, err
	}
	reply, err := r.ask(a.ctx, wire.OpGetTxID, wire.AppendCommand(nil, wire.OpGetTxID))
	return core.Instance(reply.Count), err
}

// awaitApplied waits until the node has applied goal, or has come no further for as long as patience.
func awaitApplied(ctx context.Context, s *realnet.Server, goal core.Instance, patience time.Duration) error {
	progress := uint64(0)
	movedAt := time.Now()
	for st := s.Status(); st.Applied < goal; st = s.Status() {
		if now := uint64(st.Applied) + st.Install.Chunks; now != progress {
			progress = now
			movedAt = time.Now()
		} else if time.Since(movedAt) > patience {
			return fmt.Errorf("this node has instance %d of %d, and gets no further", st.Applied, goal)
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-s.Done():
			return errors.New("the node has stopped")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// collapseLocal has a node of this machine collapse its log. One that is stopped runs for that, and
// speaks to nobody: only a node itself knows which of its files it still needs.
func (a *app) collapseLocal(call *arakoonInvocation, name string, keep int) error {
	if keep < 1 {
		return fmt.Errorf("%d is not acceptable: at least 1 file stays", keep)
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
		return a.runNode(&nodeOptions{config: call.config, name: name, arakoon: true, onlyPeer: name,
			chore: func(ctx context.Context, s *realnet.Server) error { return collapseAlone(ctx, s, keep) }})
	}
	r, err := a.dialNode(call, name)
	if err != nil {
		return err
	}
	defer r.close()
	return r.collapse(a.ctx, int32(min(keep, math.MaxInt32)), func(int, int) {})
}

func collapseAlone(ctx context.Context, s *realnet.Server, keep int) error {
	if err := awaitApplied(ctx, s, s.Status().Commit, arakoonTimeout); err != nil {
		return err
	}
	if err := s.Await(ctx, func(done func(error)) { s.Collapse(keep, nil, done) }); err != nil {
		return err
	}
	return s.WriteHead(ctx.Done(), func(float64) {})
}
