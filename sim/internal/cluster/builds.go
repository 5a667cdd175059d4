package cluster

import (
	"errors"
	"maps"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Operators replace builds one node at a time, and sometimes back again: in some runs a
// process may be of the build before, which speaks one version less. Once the cluster has
// gone on, such a process finds no peer, or refuses its directory: then the node gets the
// newer build for good.

// build draws the build of a node's next process.
func (n *Node) drawVersion() {
	w := n.W
	n.MaxVersion = core.Version
	n.ClusterVersion = 0
	if n.upgraded || w.Healed || w.Choose(choice.Identity{A: n.Id(), N: n.Life}, choice.DecideOldVersion, choice.Odds{PPM: w.Opts.OldVersion, Outcomes: 1}) == 0 {
		return
	}
	n.MaxVersion = core.OldestVersion
	w.Counts[config.FaultOldVersion]++
}

// upgradeIfTooOld handles that a process refused its directory because of its build; false if it
// ended for another reason.
func (n *Node) upgradeIfTooOld(err error) bool {
	if !errors.As(err, new(*core.NewerError)) || n.MaxVersion == core.Version {
		return false
	}
	n.W.TraceExit(trace.FatalError, n.Id(), "stops by itself: %v", err)
	n.upgraded = true
	n.Deaths++
	n.End()
	n.Disk.Crash()
	n.W.Push(Event{At: n.W.Now, Kind: EvStart, Node: n.Id()})
	return true
}

// Outdated lets an operator replace the build of a process that the others refuse, or that
// can't be told what is in the log: production warns of both.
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

// observeVersion takes in what a process says that the cluster speaks, and since which instance.
func (n *Node) observeVersion(version byte, since core.Instance) {
	n.W.Coverage.hitIf(n.ClusterVersion != 0 && version > n.ClusterVersion && since != 0, MarkVersion)
	n.ClusterVersion = version
}

// functions is how the builds of a node differ from others in their user functions.
type functions struct {
	LacksFunction string                     // its next process is built without this one; "": with all
	Missed        *core.MissingFunctionError // the call at which a process has stopped
}

// available returns those of all functions that the node's build has.
func (f *functions) available(all command.Functions) command.Functions {
	some := maps.Clone(all)
	delete(some, f.LacksFunction)
	return some
}

// stoppedForMissingFunction reports whether a process has stopped at a call of the function that it lacks.
// Its next one has it.
func (f *functions) stoppedForMissingFunction(err error) bool {
	if !errors.As(err, &f.Missed) || f.Missed.Function != f.LacksFunction {
		return false
	}
	f.LacksFunction = ""
	return true
}

// submit hands an update to the replica.
func (n *Node) submit(r *Request) {
	n.Replica.Submit(replica.Request{Update: r.Encoded, Err: n.Replica.Admit(r.Encoded), Tag: r,
		NeedsVersion: command.NeedsVersion(r.Op.Update), Functions: command.Calls(r.Op.Update)})
}

// isVersionRefusal reports whether an update was refused for the builds that nodes have: for their version,
// or for a function that one lacks. That may last for the whole run, so its client goes on with the next.
func isVersionRefusal(err error) bool {
	var refusal *command.Error
	return errors.Is(err, replica.ErrOldVersion) || errors.As(err, new(*core.CallRefusedError)) ||
		errors.As(err, &refusal) && command.AboutCall(refusal.Message)
}

// checkVersion is check same-state for the build before, whose processes run this build's store
// here: a real one would execute an update of a later version otherwise than the others.
func (n *Node) checkVersion(r *Request) {
	needs := command.NeedsVersion(r.Op.Update)
	if needs != 0 && needs > n.W.Truth.Ghost.VersionAt(r.Instance) {
		n.W.Fail("same-state", "n%d executed %s in instance %d, before all nodes speak version %d", n.Seat, r.Describe(), r.Instance, needs)
	}
}
