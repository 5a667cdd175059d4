package choice

import "math/bits"

// Million is the denominator of all probabilities, which are given in parts per million (ppm).
const Million = 1_000_000

// Odds is the probability distribution of one decision. PPM is the probability, in parts per
// million, of a non-default choice. Such a choice is drawn uniformly from 1 to Outcomes. The
// default choice is 0.
type Odds struct {
	PPM      int
	Outcomes int
	// Favoured has the bit k set if the outcome k is favoured. Two thirds of the choices are then among these outcomes.
	Favoured uint64
}

// Always returns the uniform distribution over 1 to n, which excludes the default choice 0.
func Always(n int) Odds { return Odds{PPM: Million, Outcomes: n} }

// Uniform returns the uniform distribution over 0 to n-1.
func Uniform(n int) Odds { return Odds{PPM: Million - Million/n, Outcomes: n - 1} }

// A Decider makes the decisions of a run. It returns the same choice for the same identity,
// regardless of which decisions were requested earlier.
type Decider interface {
	// Choose returns a choice between 0 and odds.Outcomes, inclusive.
	Choose(id Identity, odds Odds) int
}

// Random is a Decider that derives choices from a seed. Each kind of decision has its own key,
// which is hashed together with the identity of the decision.
type Random struct{ keys [DecisionEnd]uint64 }

// NewRandom returns a Decider for the given seed.
func NewRandom(seed uint64) *Random {
	r := &Random{}
	for k := DecisionKind(1); k < DecisionEnd; k++ {
		r.keys[k] = StreamKey(seed, k.String())
	}
	return r
}

// Choose implements Decider.
func (r *Random) Choose(id Identity, odds Odds) int {
	if odds.PPM <= 0 || odds.Outcomes <= 0 {
		return 0
	}
	x := Mix(r.keys[id.Kind] + Mix(uint64(id.A)<<56|uint64(id.B)<<48|uint64(id.Msg)<<40|uint64(id.N)) + Golden*uint64(id.M))
	if int(x>>32*1_000_000>>32) >= odds.PPM {
		return 0
	}
	if odds.Favoured != 0 && x%3 != 0 {
		rest := odds.Favoured
		for range Mix(x) % uint64(bits.OnesCount64(rest)) {
			rest &= rest - 1 // clears the lowest bit
		}
		return bits.TrailingZeros64(rest)
	}
	return 1 + int(Mix(x)>>32*uint64(odds.Outcomes)>>32)
}

// Schedule is a Decider that replays recorded choices. Decisions that are not in the schedule get
// the default choice 0.
type Schedule map[Identity]uint32

// NewSchedule returns a Schedule that contains the given decisions.
func NewSchedule(decisions []Decision) Schedule {
	s := make(Schedule, len(decisions))
	for _, d := range decisions {
		s[d.Identity] = d.Choice
	}
	return s
}

// Choose implements Decider. A recorded choice can be out of range if the schedule was recorded
// with different options. In that case it is clamped to odds.Outcomes.
func (s Schedule) Choose(id Identity, odds Odds) int {
	return min(int(s[id]), max(odds.Outcomes, 0))
}

// Override is a Decider that replaces individual decisions of another Decider, which lets a search
// vary the run of a seed. Decisions listed in Table use the choice given there, and all others are
// delegated to Next.
type Override struct {
	Table Schedule
	Next  Decider
}

// Choose implements Decider.
func (o Override) Choose(id Identity, odds Odds) int {
	if _, ok := o.Table[id]; ok {
		return o.Table.Choose(id, odds)
	}
	return o.Next.Choose(id, odds)
}

// Recorder wraps a Decider and logs every non-default choice.
type Recorder struct {
	Next Decider
	Log  []Decision
}

// Choose returns the choice of r.Next and, unless it is 0, logs it with the timestamp now. It
// panics if the choice is out of range.
func (r *Recorder) Choose(id Identity, odds Odds, now int64) int {
	c := r.Next.Choose(id, odds)
	if c < 0 || c > max(odds.Outcomes, 0) {
		panic("sim: decider returned an out-of-range choice for " + id.String())
	}
	if c > 0 {
		r.Log = append(r.Log, Decision{Identity: id, Choice: uint32(c), Time: now})
	}
	return c
}
