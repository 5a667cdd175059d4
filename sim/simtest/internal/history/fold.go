package history

import "slices"

const (
	maxPeriod = 8 // calls in one round of a loop
	minRounds = 3
)

// Fold finds the loops in which a client makes the same calls with the same results again and again, without changing
// a key. It returns the calls with only the last round of each loop, and sets Repeats and RepeatedSince in the calls
// of that round. The calls must have been analyzed.
func Fold(calls []*Call) []*Call {
	byClient := map[int][]*Call{}
	for _, c := range calls {
		byClient[c.Client] = append(byClient[c.Client], c)
	}
	folded := map[*Call]bool{}
	for _, own := range byClient {
		foldClient(own, folded)
	}
	return slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return folded[c] })
}

// foldClient adds the calls of one client that a report may leave out to the set folded.
func foldClient(calls []*Call, folded map[*Call]bool) {
	texts := make([]string, len(calls))
	for i, c := range calls {
		texts[i] = c.String() + " = " + c.Returned()
		for _, m := range c.Marks {
			texts[i] += " " + m.Kind
		}
	}
	repeats := func(i, later int) bool {
		c := calls[i]
		hasEffect := len(c.Notes) > 0 || c.Step != nil && c.Step.Changed
		return !hasEffect && texts[i] == texts[later] && slices.Equal(c.Stack, calls[later].Stack)
	}
	// The search runs backwards, because the last round is kept.
	for end := len(calls); end > 0; {
		period, rounds := loopBefore(end, repeats)
		start := end - period*rounds
		for i, c := range calls[start:end] {
			if i < period*(rounds-1) {
				folded[c] = true
			} else {
				c.Repeats = rounds - 1
				c.RepeatedSince = calls[start].Begin
			}
		}
		end = start
	}
}

// loopBefore returns the length and the number of the rounds of the longest loop that ends before the index end. Both
// are 1 if there is no such loop.
func loopBefore(end int, repeats func(i, later int) bool) (period, rounds int) {
	period = 1
	rounds = 1
	for p := 1; p <= min(maxPeriod, end); p++ {
		start := end - p
		for start > 0 && repeats(start-1, start-1+p) {
			start--
		}
		if n := (end - start) / p; n >= minRounds && n*p > period*rounds {
			period = p
			rounds = n
		}
	}
	return period, rounds
}
