package replay

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// passes is the default order of shrinking passes. Passes that can remove the most come first.
var passes = []func(*shrinker){
	(*shrinker).shorten, (*shrinker).dropKinds, (*shrinker).dropClasses, (*shrinker).dropClients, (*shrinker).dropNodes,
	(*shrinker).dropByKind, (*shrinker).simplifyLosses, (*shrinker).coarsen, (*shrinker).dropByTime,
	(*shrinker).dropSteps, (*shrinker).simplifyFaults, (*shrinker).resetOptions, (*shrinker).lower,
}

// passesByTime is an alternative order that removes decisions that are close in time before it
// removes decisions by kind.
var passesByTime = []func(*shrinker){
	(*shrinker).shorten, (*shrinker).dropClients, (*shrinker).simplifyLosses, (*shrinker).dropByTime, (*shrinker).dropNodes, (*shrinker).coarsen,
	(*shrinker).dropKinds, (*shrinker).dropClasses, (*shrinker).dropByKind,
	(*shrinker).dropSteps, (*shrinker).simplifyFaults, (*shrinker).resetOptions, (*shrinker).lower,
}

// options tries the current decisions with modified options, and reports whether the run still
// fails.
func (s *shrinker) options(change func(*config.Options)) bool {
	o := s.current.Options
	change(&o)
	return o != s.current.Options && s.try(o, s.current.Decisions)
}

// without tries to remove the decisions for which drop returns true, and reports whether it
// succeeded.
func (s *shrinker) without(drop func(*choice.Decision) bool) bool {
	if s.descentOver() || !slices.ContainsFunc(s.current.Decisions, func(d choice.Decision) bool { return drop(&d) }) {
		return false
	}
	left := slices.DeleteFunc(slices.Clone(s.current.Decisions), func(d choice.Decision) bool { return drop(&d) })
	return s.try(s.current.Options, left)
}

// reduce lowers an integer option toward lo for as long as the run still fails. Each step first
// tries to halve the value and then to decrement it.
func (s *shrinker) reduce(lo int, at func(*config.Options) *int) {
	for {
		now := *at(&s.current.Options)
		half := func(o *config.Options) { *at(o) = max(lo, now/2) }
		one := func(o *config.Options) { *at(o) = max(lo, now-1) }
		if now <= lo || !s.options(half) && !s.options(one) {
			return
		}
	}
}

// shorten reduces the length of the fault phase.
func (s *shrinker) shorten() { s.reduce(1, func(o *config.Options) *int { return &o.Leases }) }

func (s *shrinker) dropClients() {
	s.reduce(0, func(o *config.Options) *int { return &o.Clients })
	s.reduce(0, func(o *config.Options) *int { return &o.Ops })
	s.reduce(1, func(o *config.Options) *int { return &o.Keys })
}

func (s *shrinker) dropNodes() { s.reduce(1, func(o *config.Options) *int { return &o.Nodes }) }

// dropKinds tries to remove all decisions of each kind. If that fails for a kind, it tries again
// for each node or client separately.
func (s *shrinker) dropKinds() {
	for k := choice.DecisionKind(1); k < choice.DecisionEnd; k++ {
		if s.without(func(d *choice.Decision) bool { return d.Kind == k }) {
			continue
		}
		for a := range uint8(64) {
			s.without(func(d *choice.Decision) bool { return d.Kind == k && d.A == a })
		}
	}
}

// dropSteps tries to remove each step that injects a fault. It keeps all steps if an expectation has failed,
// because an expectation such as "a write fails" would also fail without the fault that justifies it.
func (s *shrinker) dropSteps() {
	if s.target.Check == steps.Check {
		return
	}
	for _, f := range slices.Backward(s.current.stepFaults()) {
		all := s.current.Steps
		s.current.Steps = steps.Without(all, f.step)
		if !s.try(s.current.Options, s.current.Decisions) {
			s.current.Steps = all
		}
	}
}

// dropClasses tries to disable each fault class and each rare site.
func (s *shrinker) dropClasses() {
	for f := range config.SlotFaults {
		s.options(func(o *config.Options) { o.Faults &^= 1 << f })
	}
	s.options(func(o *config.Options) { o.Rare = 0 })
	for site := range rare.FirstOfPorts {
		s.options(func(o *config.Options) { o.Rare &^= 1 << site })
	}
}

// dropByKind sorts the decisions by kind and tries to remove contiguous chunks of them: halves,
// then quarters, down to single decisions. dropByTime does the same in chronological order. Related
// decisions tend to be adjacent in one of the two orders.
func (s *shrinker) dropByKind() {
	s.drop(func() []choice.Decision {
		list := slices.Clone(s.current.Decisions)
		slices.SortStableFunc(list, func(a, b choice.Decision) int { return int(a.Kind) - int(b.Kind) })
		return list
	})
}

func (s *shrinker) dropByTime() {
	s.drop(func() []choice.Decision { return s.current.Decisions })
}

func (s *shrinker) drop(order func() []choice.Decision) {
	list := order()
	for size := max(1, len(list)/2); size > 0; size /= 2 {
		for done := 0; done < len(list) && !s.descentOver(); {
			start, end := max(0, len(list)-done-size), len(list)-done
			if s.forward {
				start = done
				end = min(len(list), done+size)
			}
			if s.try(s.current.Options, slices.Concat(list[:start], list[end:])) {
				list = order()
			} else {
				done += size
			}
		}
	}
}

// sizes lists the options that resetOptions skips because dedicated passes reduce them.
var sizes = []string{"nodes", "leases", "clients", "ops", "keys"}

// resetOptions tries to reset each option to its value in a fault-free run.
func (s *shrinker) resetOptions() {
	quiet := config.FaultFree()
	for _, f := range config.Fields {
		if slices.Contains(sizes, f.Name) {
			continue
		}
		s.options(func(o *config.Options) {
			if err := f.Parse(o, f.Print(&quiet)); err != nil {
				panic(err) // an option can always parse its own output
			}
		})
	}
	s.options(func(o *config.Options) { o.FIFO = true })
}

// lower reduces the values of decisions. It first tries to set all decisions of a kind to 1, and
// then minimizes each decision by binary search.
func (s *shrinker) lower() {
	for k := choice.DecisionKind(1); k < choice.DecisionEnd; k++ {
		s.rewrite(func(d *choice.Decision) bool { return d.Kind == k && d.Choice > 1 }, func(uint32) uint32 { return 1 })
	}
	for i := len(s.current.Decisions) - 1; i >= 0 && !s.descentOver(); i-- {
		if i >= len(s.current.Decisions) {
			continue
		}
		id := s.current.Decisions[i].Identity
		high := s.current.Decisions[i].Choice
		for low := uint32(1); low < high; {
			mid := (low + high) / 2
			if s.rewrite(func(d *choice.Decision) bool { return d.Identity == id }, func(uint32) uint32 { return mid }) {
				high = mid
			} else {
				low = mid + 1
			}
		}
	}
}

// rewrite tries to change the values of some decisions, and reports whether the modified run still
// fails. The function which selects the decisions, and the function to computes their new values.
func (s *shrinker) rewrite(which func(*choice.Decision) bool, to func(uint32) uint32) bool {
	list := slices.Clone(s.current.Decisions)
	changed := false
	for i := range list {
		if which(&list[i]) {
			list[i].Choice = to(list[i].Choice)
			changed = true
		}
	}
	return changed && s.try(s.current.Options, list)
}
