package steps

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// An action is a kind of step that changes the run. Its function returns an error if the step cannot take
// effect. The step finishes when the function returns, unless the function has started a wait.
type action struct {
	template string
	kind     actionKind
	run      func(*task, operands) error
}

type actionKind int

const (
	notAFault actionKind = iota
	instant              // a fault without a duration, or an admin request
	healable             // a fault that lasts until its optional "for" has passed, or until it is healed
	fixedSpan            // a fault that needs "for", because it cannot be healed earlier
)

const waitTemplate = "wait TIME"

var actions = []action{
	{"kill NODES", healable, onRunning(kill)},
	{"cut the power of NODES", healable, onEach(cutPower)},
	{"pause NODES", healable, onRunning(pause)},
	{"suspend NODES", healable, onRunning(suspend)},
	{"restart NODES", instant, onRunning(restart)},
	{"partition NODES", healable, partition},
	{"partition NODES from NODES", healable, partition},
	{"drop messages from NODES to NODES", healable, drop},
	{"drop every MESSAGE from NODES to NODES", healable, drop},
	{"delay messages from NODES to NODES by TIME", healable, delay},
	{"slow the clock of NODES by PERCENT", healable, changeRate(slower)},
	{"speed up the clock of NODES by PERCENT", healable, changeRate(faster)},
	{"set the wall clock of NODES ahead by TIME", healable, setWallClock(ahead)},
	{"set the wall clock of NODES back by TIME", healable, setWallClock(back)},
	{"slow the disk of NODES", fixedSpan, onEach(slowDisk)},
	{"fill the disk of NODES", fixedSpan, onEach(fillDisk)},
	{"damage the disk of NODES", instant, onEach(damageDisk)},
	{"wipe the disk of NODES", instant, onEach(wipeDisk)},
	{"heal NODES", notAFault, heal},
	{"transfer the leadership to NODES", instant, transfer},
	{"add NODES as a voter", instant, changeMembers(core.MemberOpAdd, config.FaultAdd)},
	{"add NODES as a learner", instant, changeMembers(core.MemberOpAddLearner, config.FaultAdd)},
	{"promote NODES", instant, changeMembers(core.MemberOpPromote, config.FaultPromote)},
	{"remove NODES", instant, changeMembers(core.MemberOpRemove, config.FaultRemove)},
	{"replace NODES with NODES", instant, replaceMember},
	{"set KEY to VALUE", notAFault, call},
	{"set KEY to VALUE through NODES", notAFault, call},
	{"get KEY", notAFault, call},
	{"get KEY through NODES", notAFault, call},
	{"write COUNT keys", notAFault, writeKeys},
	{"start COUNT writers", notAFault, startWriters},
	{"stop the writers", notAFault, stopWriters},
	{"let NAME be NODES", notAFault, let},
	{waitTemplate, notAFault, sleep},
}

// A lastingFault is a fault that a step has injected and that can be healed.
type lastingFault struct {
	nodes core.SeatSet
	began int64
	drops func(from, to core.Seat, msg core.Message) bool // nil unless the fault drops messages
	undo  func()                                          // nil once the fault is healed
}

func (f *lastingFault) heal() {
	if f.undo != nil {
		f.undo()
	}
	*f = lastingFault{}
}

// lasting registers a fault of the given nodes, and heals it after the duration of the step, if it has one.
func (t *task) lasting(nodes core.SeatSet, undo func()) *lastingFault {
	f := &lastingFault{nodes: nodes, began: t.stage.Now, undo: undo}
	t.faults = append(t.faults, f)
	if t.step.span > 0 {
		t.after(t.step.span, f.heal)
	}
	return f
}

// faultEnd returns the time at which the step's fault ends unless it is healed.
func (t *task) faultEnd() int64 {
	if t.step.span == 0 {
		return t.horizon()
	}
	return min(t.stage.Now+int64(t.step.span), t.horizon())
}

func heal(t *task, o operands) error {
	err := fmt.Errorf("%s has no fault that can be healed", config.SeatNames(o.nodes))
	for _, f := range t.faults {
		if f.nodes&o.nodes == 0 {
			continue
		}
		if f.began == t.stage.Now {
			return errors.New(`no time has passed since the fault began. Add a step such as "wait 1s" in between`)
		}
		f.heal()
		err = nil
	}
	return err
}

// onEach returns an action that applies f to each node.
func onEach(f func(*task, *cluster.Node) error) func(*task, operands) error {
	return func(t *task, o operands) error {
		for _, n := range t.each(o.nodes) {
			if err := f(t, n); err != nil {
				return err
			}
		}
		return nil
	}
}

// onRunning is like onEach, but requires that at least one of the nodes is running.
func onRunning(f func(*task, *cluster.Node) error) func(*task, operands) error {
	return func(t *task, o operands) error {
		if !slices.ContainsFunc(t.each(o.nodes), func(n *cluster.Node) bool { return n.Up }) {
			return fmt.Errorf("%s is down", config.SeatNames(o.nodes))
		}
		return onEach(f)(t, o)
	}
}

func kill(t *task, n *cluster.Node) error {
	t.stage.Crash(n)
	n.HeldDown++
	t.lasting(n.Self(), func() {
		n.HeldDown--
		t.stage.StartNode(n)
	})
	return nil
}

func cutPower(t *task, n *cluster.Node) error {
	if n.LateSyncError || n.LostWriteUndetectable() {
		return fmt.Errorf("%s would lose a write that its faulty disk has reported as durable", n.Name())
	}
	t.stage.Kill(true, n)
	return kill(t, n)
}

func restart(t *task, n *cluster.Node) error {
	t.stage.Inject(config.FaultRestart, n, 0)
	return nil
}

func pause(t *task, n *cluster.Node) error {
	return t.stopProcess(n, config.FaultPause, n.Pause)
}

// stopProcess injects a fault of the given class by calling stop, which must pause n until the given time.
func (t *task) stopProcess(n *cluster.Node, class config.Fault, stop func(until int64)) error {
	// The node must count as paused until the fault is healed. Otherwise a check that runs earlier in the same
	// instant would blame the node for the requests that it holds.
	until := t.faultEnd() + 1
	if n.PausedUntil >= until {
		return fmt.Errorf("%s is paused already", n.Name())
	}
	t.stage.Counts[class]++
	stop(until)
	t.lasting(n.Self(), func() {
		if n.PausedUntil == until {
			n.PausedUntil = t.stage.Now
			n.Resume()
		}
	})
	return nil
}

var errNoLink = errors.New("there is no node on the other side")

func partition(t *task, o operands) error {
	others := o.others
	if others == 0 {
		others = t.stage.Seats()
	}
	return t.cut(o, simnet.Around(config.SeatNames(o.nodes), o.nodes, others))
}

func (t *task) cut(o operands, c *simnet.Cut) error {
	if c.Links == (simnet.Cut{}).Links {
		return errNoLink
	}
	t.stage.StartCut(c)
	t.lasting(o.nodes, func() { t.stage.EndCut(c) })
	return nil
}

func drop(t *task, o operands) error {
	if len(t.each(o.nodes|o.others)) == 1 {
		return errNoLink
	}
	if o.message == 0 {
		return t.cut(o, simnet.Between(config.SeatNames(o.nodes), o.nodes, o.others))
	}
	dropped := false
	f := t.lasting(o.nodes, func() {
		if !dropped {
			t.outcome.Unapplied = "no such message was sent in that direction while the fault lasted"
			t.outcome.Excused = t.step.optional
		}
	})
	f.drops = func(from, to core.Seat, msg core.Message) bool {
		matches := o.nodes.Has(from) && o.others.Has(to) && msg.Kind() == o.message
		dropped = dropped || matches
		return matches
	}
	return nil
}

// drops reports whether a step drops the message.
func (r *Run) drops(from, to core.Seat, msg core.Message) bool {
	return slices.ContainsFunc(r.faults, func(f *lastingFault) bool { return f.drops != nil && f.drops(from, to, msg) })
}

// maxDelay is the longest delay of a link, in lease periods. Messages with a longer delay would still be in
// flight when the cluster must have recovered.
const maxDelay = 2

func delay(t *task, o operands) error {
	if len(t.each(o.nodes|o.others)) == 1 {
		return errNoLink
	}
	net := t.stage.Net
	for _, from := range t.each(o.nodes) {
		for _, to := range t.each(o.others) {
			if limit := t.leases(maxDelay); time.Duration(net.Extra[from.Seat][to.Seat])+o.time > limit {
				return fmt.Errorf("the delay of a link cannot exceed %v. Use a partition instead", limit)
			}
		}
	}
	add := func(d time.Duration) {
		for _, from := range t.each(o.nodes) {
			for _, to := range t.each(o.others) {
				// The cluster need not recover before the delayed messages have arrived.
				net.LateUntil = max(net.LateUntil, t.stage.Now+net.Extra[from.Seat][to.Seat])
				net.Extra[from.Seat][to.Seat] += int64(d)
			}
		}
	}
	add(o.time)
	t.lasting(o.nodes, func() { add(-o.time) })
	return nil
}

func slowDisk(t *task, n *cluster.Node) error {
	t.stage.Inject(config.FaultSlowDisk, n, max(t.faultEnd(), n.SlowDiskUntil)-t.stage.Now)
	t.lasting(0, nil) // a scenario lasts until the fault ends
	return nil
}

func fillDisk(t *task, n *cluster.Node) error {
	if t.stage.Nemesis.Swapped().Has(n.Seat) {
		return fmt.Errorf("%s has another node's disk", n.Name())
	}
	t.stage.Inject(config.FaultFullDisk, n, t.faultEnd()-t.stage.Now)
	t.lasting(0, nil) // a scenario lasts until the fault ends
	return nil
}

func damageDisk(t *task, n *cluster.Node) error {
	switch {
	case n.DamageLog():
		return nil
	case t.stage.Budget.MayLoseDisk(n):
		return fmt.Errorf("the log of %s has no record whose damage could be repaired. Write more keys first", n.Name())
	default:
		return t.unsurvivable(n)
	}
}

// wipeDisk also wipes a disk that the cluster cannot spare. The cluster must then stop instead of recovering.
func wipeDisk(t *task, n *cluster.Node) error {
	if budget := &t.stage.Budget; !budget.MayLoseDisk(n) {
		if t.stage.Truth.Log.Prefix == 0 || t.stage.Nemesis.Swapped().Has(n.Seat) {
			return t.unsurvivable(n)
		}
		t.note("  the cluster cannot survive the loss of %s, and must stop serving", n.Name())
		budget.Exceeded = true
	}
	t.stage.Counts[config.FaultWipe]++
	t.stage.Crash(n)
	n.ReplaceDisk()
	t.stage.StartNode(n)
	return nil
}

// unsurvivable returns the error for a loss of data on n that exceeds the fault budget.
func (r *Run) unsurvivable(n *cluster.Node) error {
	if r.stage.Truth.Log.Prefix == 0 {
		return errors.New("by design, a cluster needs all of its disks until the first election. Move the step later")
	}
	return fmt.Errorf("by design, the cluster cannot survive a loss of data on %s, because the other voters must be "+
		"able to elect a master and hold every chosen entry. Lose fewer disks, or wait until a node votes again",
		config.SeatNames(r.stage.Budget.Unavailable()|n.Self()))
}

func let(t *task, o operands) error {
	t.names[o.name] = o.nodes
	return nil
}

func sleep(t *task, o operands) error {
	never := func() (bool, string) { return false, "" }
	t.watch(never, o.time, func(bool, string) { t.finish() })
	return nil
}
