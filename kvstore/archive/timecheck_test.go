package archive

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestTimeCheck_RefusesOnlyTimesThatAWrongClockHasAffected(t *testing.T) {
	start := core.WallTimeOf(time.Date(2026, 3, 1, 14, 0, 0, 0, time.UTC))
	const election = -1 // a barrier
	const day = 24 * 60
	// All times are in minutes after start.
	for name, c := range map[string]struct {
		log         []int
		target, now int
		refused     bool
	}{
		"steady":                  {[]int{1, 3, 5}, 4, 5, false},
		"outage":                  {[]int{1, election, day}, 60, day, false},
		"before a jump":           {[]int{1, 3, 365 * day}, 2, 10, false},
		"at the last good entry":  {[]int{1, 3, 365 * day}, 3, 10, false},
		"within a jump":           {[]int{1, election, 2, 62}, 30, day, true},
		"while catching up":       {[]int{1, 61, 63, 65}, 64, day, true},
		"caught up":               {[]int{1, 7, 10, 13, 16}, 14, day, false},
		"restart into the future": {[]int{1, election, 365 * day}, 5, 10, true},
	} {
		at := func(minutes int) core.WallTime { return start.Add(time.Duration(minutes) * time.Minute) }
		check := timeCheck{target: Target{Time: at(c.target), Now: at(c.now)}}
		from := Point{Clock: core.LogClock{Time: start}}
		var err error
		for k := 0; err == nil && check.target.includes(from); k++ {
			v := core.TimestampValue(at(c.log[k]))
			if c.log[k] == election {
				v = core.BarrierValue(core.Ballot{Round: 1}, 0)
			}
			to := Point{Instance: from.Instance + 1, Clock: from.Clock.After(v)}
			err = check.step(from, to, v)
			from = to
		}
		require.Equal(t, c.refused, err != nil, "%s: %v", name, err)
	}
}
