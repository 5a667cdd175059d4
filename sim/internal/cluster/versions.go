package cluster

import (
	"errors"
	"maps"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates rolling upgrades and downgrades. In some runs, a process may start with the
// previous binary, which lacks the newest protocol version. Once the cluster has moved to that
// version, such a process is rejected by its peers or refuses to open its data directory. The node
// is then upgraded permanently. The fault is idle while there is only one protocol version (see
// config.Fault.Idle).

// drawVersion randomly selects the protocol version that the node's next process supports.
func (n *Node) drawVersion() {
	w := n.W
	n.MaxVersion = core.Version
	n.heldVersion = 0
	n.ClusterVersion = 0
	if config.FaultOldVersion.Idle() || n.upgraded || w.Healed {
		return
	}
	odds := choice.Odds{PPM: w.Opts.OldVersion, Outcomes: 1}
	if w.Choose(choice.Identity{A: n.Id(), N: n.Life}, choice.DecideOldVersion, odds) == 0 {
		return
	}
	if w.Opts.HoldVersion {
		n.heldVersion = core.Version - 1
	} else {
		n.MaxVersion = core.Version - 1
	}
	w.Counts[config.FaultOldVersion]++
}

// upgradeIfTooOld upgrades and restarts the node if err shows that its binary is too old for its
// data directory. It reports whether that was the case.
func (n *Node) upgradeIfTooOld(err error) bool {
	if !errors.As(err, new(*core.NewerError)) || n.MaxVersion == core.Version {
		return false
	}
	n.W.TraceExit(trace.FatalError, n.Id(), "exits with an error: %v", err)
	n.upgraded = true
	n.Deaths++
	n.End()
	n.Disk.Crash()
	n.W.Push(Event{At: n.W.Now, Kind: EvStart, Node: n.Id()})
	return true
}

// ScheduleUpgrade simulates an operator who upgrades the node's binary in response to a logged
// warning. A production node logs such a warning when its binary is too old for its peers to accept
// it or to send it their log entries.
func (n *Node) ScheduleUpgrade() {
	w := n.W
	if n.upgraded || n.MaxVersion == core.Version {
		return
	}
	n.upgraded = true
	life := n.Life
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/4, Kind: EvScript, Run: func() {
		if n.Up && n.Life == life && !n.StaysDown {
			w.Restart(n)
		}
	}})
}

// observeVersion records the cluster's protocol version as reported by the node's process. since is
// the instance at which that version took effect.
func (n *Node) observeVersion(version byte, since core.Instance) {
	n.W.Coverage.HitIf(n.ClusterVersion != 0 && version > n.ClusterVersion && since != 0, MarkVersion)
	n.ClusterVersion = version
}

// binaryState is the part of Node that describes the binary that its processes run.
type binaryState struct {
	upgraded      bool                       // the node was upgraded and is never downgraded again
	heldVersion   byte                       // see core.Config.HeldVersion
	LacksFunction string                     // function to omit at the next start, or empty
	Missed        *core.MissingFunctionError // missing-function error with which a process last exited
}

// available returns the given user functions, except for the one that the node's binary lacks.
func (f *binaryState) available(all command.Functions) command.Functions {
	some := maps.Clone(all)
	delete(some, f.LacksFunction)
	return some
}

// stoppedForMissingFunction reports whether err was caused by a call to the user function that the
// node's binary lacks. If so, the node's next process includes that function.
func (f *binaryState) stoppedForMissingFunction(err error) bool {
	if !errors.As(err, &f.Missed) || f.Missed.Function != f.LacksFunction {
		return false
	}
	f.LacksFunction = ""
	return true
}

// submit passes an update to the replica.
func (n *Node) submit(r *Request) {
	r.exceedsLimit = n.W.Opts.ValueLimit > 0 && len(r.Encoded) > n.W.Opts.ValueLimit
	req := replica.Request{Update: r.Encoded, Err: n.Replica.Validate(r.Encoded), Tag: r,
		NeedsVersion: command.NeedsVersion(r.Op.Update), Functions: command.Calls(r.Op.Update), Demand: n.demandOf(r)}
	n.W.Checks.Validated(n, r, req.Err)
	if r.AnyNode {
		n.forward(r, req)
		return
	}
	n.Replica.Submit(req)
}

// demandOf describes an update to the scheduler. The simulated clients belong to three users, so
// that both users and their connections compete.
func (n *Node) demandOf(r *Request) core.Demand {
	if r.Load != nil {
		return r.Load.demand()
	}
	demand := kvstore.DemandOf(r.Op.Update, nil)
	if demand.Work > 0 && r.AnyNode {
		if view, _, ok := n.Replica.Reads().Local(); ok {
			demand = kvstore.DemandOf(r.Op.Update, view.(*kvstore.View))
			view.Release()
		}
	}
	if r.Client != nil {
		demand.Client = [...]string{"a", "b", "c"}[r.Client.Id%3]
		demand.Conn = 1 + uint64(r.Client.Id)
	}
	return demand
}

// isVersionRefusal reports whether an update was rejected because some node's binary is too old or
// lacks a user function. That condition can last for the whole run, so the client does not retry.
func isVersionRefusal(err error) bool {
	var refusal *command.Error
	return errors.Is(err, replica.ErrOldVersion) || errors.As(err, new(*core.CallRefusedError)) ||
		errors.As(err, &refusal) && command.AboutCall(refusal.Message)
}
