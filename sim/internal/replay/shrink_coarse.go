package replay

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Many small decisions may be one large one: messages that get lost one by one are a
// link that is cut. These passes put fewer and plainer decisions in the place of
// others; what comes of it must still fail.

// simplifyLosses says each loss of a message as just that, whatever swallowed it.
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

// lost says that a decision takes one message away.
func dropsMessage(d *choice.Decision) bool {
	switch d.Kind {
	case choice.DecideLose, choice.DecideBurst, choice.DecideBurstLose, choice.DecideLoseKind:
		return true
	default:
		return false
	}
}

// coarse is a cut that may stand for losses: of those that match it, while it aims at
// the node that match names.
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

// coarsen tries one cut instead of the losses that it would bring about.
func (s *shrinker) coarsen() {
	for _, c := range coarseCuts {
		for at := range uint8(s.current.Options.Nodes) {
			s.cutInstead(c, at)
		}
	}
}

// cutInstead replaces the losses that match.
func (s *shrinker) cutInstead(c coarse, at uint8) {
	var group []choice.Decision
	for i := range s.current.Decisions {
		if d := &s.current.Decisions[i]; dropsMessage(d) && c.match(s, d, at) {
			group = append(group, *d)
		}
	}
	s.cutThrough(c.fault, at, group)
}

// cutThrough tries a cut from the first loss of a group to the last and, if that is
// too much, of each half. A group of which some have gone meanwhile is left alone.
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

// cutDecisions are those by which a fault strikes a node from one time to another;
// nil if no slot is free for it.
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

// longRun is from how many decisions on a result is so long that another run may lead
// to a shorter one, and freshDraws how many of them are looked at per set of options.
const (
	longRun    = 40
	freshDraws = 150
)

// freshen looks for another run that fails of the same check, drawn anew under the
// options that were found to be enough: where the failure hangs on the exact order of
// everything, hardly a decision can be taken out, but there may be a run with less in
// it. It reports whether it found one to go on from.
func (s *shrinker) drawFresh() bool {
	if s.best.After.Decisions < longRun {
		return false
	}
	enough := s.best.Options
	runs := s.current.Runs
	for _, clients := range []int{0, enough.Clients} {
		o := s.initial.Options // with the odds of its faults, which a schedule doesn't need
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

// shortLeases is how long the faulty part of a short run is, and shortDraws how many of them are looked at.
const (
	shortLeases = 12
	shortDraws  = 200
)

// drawShort looks for a short run that fails of the same check, drawn anew under the same
// options. Of a long one each candidate takes as long as the run itself, and of its thousands
// of decisions few can be left out.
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
