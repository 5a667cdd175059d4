package replay

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The passes in this file replace many small decisions with fewer or simpler ones. For example, a
// series of lost messages can often be replaced by a single link cut. As in every pass, a candidate
// is kept only if it still fails.

// simplifyLosses tries to replace burst losses and losses by message kind with plain message
// losses, first on all links at once and then link by link.
func (s *shrinker) simplifyLosses() {
	s.simplifyLossesOf(func(*choice.Decision) bool { return true })
	for from := range uint8(s.current.Options.Nodes) {
		for to := range uint8(s.current.Options.Nodes) {
			s.simplifyLossesOf(func(d *choice.Decision) bool { return d.A == from && d.B == to })
		}
	}
}

func (s *shrinker) simplifyLossesOf(which func(*choice.Decision) bool) {
	if s.descentOver() {
		return
	}
	var list []choice.Decision
	changed := false
	for _, d := range s.current.Decisions {
		if which(&d) {
			switch d.Kind {
			case choice.DecideBurst:
				changed = true
				continue
			case choice.DecideBurstLose, choice.DecideLoseKind:
				d.Kind = choice.DecideLose
				changed = true
			default:
			}
		}
		list = append(list, d)
	}
	if changed {
		s.try(s.current.Options, list)
	}
}

// dropsMessage reports whether d causes the loss of a message.
func dropsMessage(d *choice.Decision) bool {
	switch d.Kind {
	case choice.DecideLose, choice.DecideBurst, choice.DecideBurstLose, choice.DecideLoseKind:
		return true
	default:
		return false
	}
}

// A coarse describes a network fault that can replace individual message losses. Its match function
// reports whether applying the fault to the given node would also drop the message that decision d
// drops.
type coarse struct {
	fault config.Fault
	match func(s *shrinker, d *choice.Decision, at uint8) bool
}

var coarseCuts = []coarse{
	{config.FaultLink, func(s *shrinker, d *choice.Decision, at uint8) bool {
		return d.A == at && int(d.B) == (int(at)+1)%s.current.Options.Nodes
	}},
	{config.FaultIsolateOutbound, func(_ *shrinker, d *choice.Decision, at uint8) bool { return d.A == at }},
	{config.FaultIsolateInbound, func(_ *shrinker, d *choice.Decision, at uint8) bool { return d.B == at }},
	{config.FaultIsolate, func(_ *shrinker, d *choice.Decision, at uint8) bool { return d.A == at || d.B == at }},
	{config.FaultAccepts, func(_ *shrinker, d *choice.Decision, _ uint8) bool {
		return slices.Contains(config.GroupKinds[config.GroupAccepts], d.Msg)
	}},
}

// coarsen tries every fault in coarseCuts on every node as a replacement for individual message
// losses.
func (s *shrinker) coarsen() {
	for _, c := range coarseCuts {
		for at := range uint8(s.current.Options.Nodes) {
			s.cutInstead(c, at)
		}
	}
}

// cutInstead tries to replace the message losses that match c with one fault at the given node.
func (s *shrinker) cutInstead(c coarse, at uint8) {
	var group []choice.Decision
	for i := range s.current.Decisions {
		if d := &s.current.Decisions[i]; dropsMessage(d) && c.match(s, d, at) {
			group = append(group, *d)
		}
	}
	s.cutThrough(c.fault, at, group)
}

// cutThrough tries to replace a group of message losses with one fault that lasts from the first
// loss to the last. If that does not reproduce the failure, it recurses on both halves of the
// group. It skips a group if an earlier step has already removed some of its losses.
func (s *shrinker) cutThrough(f config.Fault, at uint8, group []choice.Decision) {
	if len(group) < 2 || s.descentOver() {
		return
	}
	var list []choice.Decision
	for _, d := range s.current.Decisions {
		if !slices.ContainsFunc(group, func(g choice.Decision) bool { return g.Identity == d.Identity }) {
			list = append(list, d)
		}
	}
	cut := s.cutDecisions(f, at, group[0].Time, group[len(group)-1].Time)
	if len(list)+len(group) != len(s.current.Decisions) {
		return
	}
	o := s.current.Options
	o.Faults = o.Faults.With(f)
	if cut != nil && len(cut) < len(group) && s.try(o, append(list, cut...)) {
		return
	}
	s.cutThrough(f, at, group[:len(group)/2])
	s.cutThrough(f, at, group[len(group)/2:])
}

// cutDecisions returns the decisions that apply fault f to the given node during the given time
// range. A fault of each class can start once per half lease period, except in the first.
// cutDecisions returns nil if no such fault can start at that time.
func (s *shrinker) cutDecisions(f config.Fault, at uint8, from, to int64) []choice.Decision {
	half := int64(s.current.Options.Lease) / 2
	id := choice.Identity{Kind: choice.DecideFault, A: uint8(f), N: uint32(from / half)}
	if id.N == 0 || slices.ContainsFunc(s.current.Decisions, func(d choice.Decision) bool { return d.Identity == id }) {
		return nil
	}
	list := []choice.Decision{{Identity: id, Choice: 1}}
	add := func(kind choice.DecisionKind, how int) {
		id.Kind = kind
		if how > 0 {
			list = append(list, choice.Decision{Identity: id, Choice: uint32(how)})
		}
	}
	add(choice.DecideFaultAt, int(from%half*1000/half))
	add(choice.DecideFaultTarget, int(at))
	spans := choice.FaultDurations(s.current.Options.Lease)
	span, _ := slices.BinarySearch(spans, to-from+1)
	add(choice.DecideFaultDuration, min(span, len(spans)-1))
	return list
}

// longRun is the number of decisions at which a shrunk run is so large that a new random run may
// shrink better. freshDraws is the number of random runs to try for each set of options.
const (
	longRun    = 40
	freshDraws = 150
)

// drawFresh searches for a new random run that fails the same check, using the reduced options of
// the best run so far. It reports whether it found one, which then becomes the current run. This
// helps when a failure depends on the exact order of events, so that almost no decision can be
// removed.
func (s *shrinker) drawFresh() bool {
	if s.best.After.Decisions < longRun {
		return false
	}
	enough := s.best.Options
	runs := s.current.Runs
	for _, clients := range []int{0, enough.Clients} {
		// Start from the initial options, because shrinking has reset the fault probabilities.
		o := s.initial.Options
		o.Nodes = enough.Nodes
		o.Leases = enough.Leases
		o.Clients = clients
		o.Ops = enough.Ops
		o.Keys = enough.Keys
		o.Faults = enough.Faults
		o.FIFO = enough.FIFO
		o.Bulk = enough.Bulk
		o.AdminRequests = enough.AdminRequests
		for k := range uint64(freshDraws) {
			s.current = s.best
			s.current.Runs = runs
			s.since = runs
			if s.budgetSpent() {
				return false
			}
			if s.tryBy(choice.NewRandom(choice.Mix(s.initial.Seed)+k), o, nil) {
				return true
			}
			runs = s.current.Runs
		}
	}
	return false
}

// shortLeases is the length of the fault phase of a short run, in lease periods. shortDraws is the
// maximum number of short runs that drawShort tries.
const (
	shortLeases = 12
	shortDraws  = 200
)

// drawShort searches for a short random run that fails the same check with otherwise equal options,
// and makes it the initial run. Long runs shrink poorly, because each candidate is slow and few of
// their thousands of decisions can be removed.
func (s *shrinker) drawShort() {
	o := s.initial.Options
	if o.Leases <= 2*shortLeases {
		return
	}
	o.Ops = max(1, o.Ops*shortLeases/o.Leases)
	o.Leases = shortLeases
	for k := range uint64(shortDraws) {
		if s.budgetSpent() {
			return
		}
		if s.tryBy(choice.NewRandom(choice.Mix(s.initial.Seed)+k), o, nil) {
			s.initial = s.current
			return
		}
	}
}
