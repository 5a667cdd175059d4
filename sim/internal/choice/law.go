package choice

import (
	"slices"
	"time"
)

// Law is how long something takes: a table of times in ns, ascending, each as
// likely as the others. Tables keep floating point out of a run, and choice 0,
// the shortest, is what shrinking reduces a delay to.
type Distribution []int64

// Band is a part of a law: so many entries, evenly from lo to hi.
type Band struct {
	Entries int
	Lo, Hi  time.Duration
}

// NewDistribution makes the table of times of some bands.
func NewDistribution(bands ...Band) Distribution {
	var l Distribution
	for _, b := range bands {
		step := int64(b.Hi-b.Lo) / int64(max(b.Entries-1, 1))
		for i := range b.Entries {
			l = append(l, int64(b.Lo)+int64(i)*step)
		}
	}
	slices.Sort(l)
	return l
}

// Mean returns the average time, in ns.
func (l Distribution) Mean() (sum int64) {
	for _, t := range l {
		sum += t
	}
	return sum / int64(len(l))
}

// Odds are those by which a time is drawn.
func (l Distribution) Odds() Odds { return Always(len(l) - 1) }

// scaled stretches a shape, in thousandths, to a unit.
func scaled(shape []int64, unit time.Duration) Distribution {
	l := make(Distribution, len(shape))
	for i, x := range shape {
		l[i] = MulDiv(x, int64(unit), 1000)
	}
	return l
}

// Shapes: 32 quantiles of distributions, in thousandths of their mean (exponential),
// median (log-normal, sigma 1) or least value (Pareto, alpha 1).
var (
	exponential = []int64{16, 48, 81, 116, 152, 189, 227, 267, 309, 352, 398, 445, 495, 548, 604, 662,
		725, 792, 863, 940, 1023, 1114, 1214, 1326, 1451, 1594, 1761, 1962, 2213, 2549, 3060, 4159}
	logNormal = []int64{116, 187, 242, 292, 340, 388, 436, 485, 535, 587, 641, 698, 758, 821, 889, 962,
		1040, 1125, 1218, 1320, 1434, 1561, 1705, 1870, 2064, 2294, 2577, 2937, 3421, 4128, 5344, 8618}
	pareto = []int64{1016, 1049, 1085, 1123, 1164, 1208, 1255, 1306, 1362, 1422, 1488, 1561, 1641, 1730, 1829, 1939,
		2065, 2207, 2370, 2560, 2783, 3048, 3368, 3765, 4267, 4923, 5818, 7111, 9143, 12800, 21333, 64000}
)

// Names of the delay laws.
var MessageDelayNames = []string{"local", "lan", "wan", "late", "constant", "exponential", "log-normal", "pareto", "distant"}

// MessageDelays returns the law of message delays. "late" scales with the lease, so
// that messages of one lease arrive in the next.
func MessageDelays(name string, lease time.Duration) Distribution {
	const us, ms = time.Microsecond, time.Millisecond
	switch name {
	case "local":
		return NewDistribution(Band{32, 50 * us, 200 * us})
	case "lan":
		return NewDistribution(Band{52, 100 * us, 500 * us}, Band{8, 1 * ms, 5 * ms}, Band{4, 10 * ms, 20 * ms})
	case "wan":
		return NewDistribution(Band{60, 5 * ms, 12 * ms}, Band{4, 20 * ms, 60 * ms})
	case "late":
		return NewDistribution(Band{44, 100 * us, 1 * ms}, Band{14, lease / 50, lease / 5}, Band{6, lease / 4, lease * 5 / 4})
	case "distant":
		return NewDistribution(Band{32, lease / 16, lease / 8})
	case "constant":
		return NewDistribution(Band{1, 300 * us, 300 * us})
	case "exponential":
		return scaled(exponential, 500*us)
	case "log-normal":
		return scaled(logNormal, 1*ms)
	case "pareto":
		return scaled(pareto, lease/400)
	}
	panic("sim: no delay law " + name)
}

// Names of the laws of syncs.
var SyncTimeNames = []string{"fast", "disk", "slow"}

// SyncTimes returns how long a job that syncs takes.
func SyncTimes(name string, lease time.Duration) Distribution {
	const us, ms = time.Microsecond, time.Millisecond
	switch name {
	case "fast":
		return NewDistribution(Band{8, 20 * us, 90 * us})
	case "disk":
		return NewDistribution(Band{28, 200 * us, 900 * us}, Band{4, 2 * ms, 9 * ms})
	case "slow":
		return NewDistribution(Band{24, 1 * ms, 5 * ms}, Band{8, lease / 100, lease / 8})
	}
	panic("sim: no sync law " + name)
}

// StallTimes returns for how long a stalled sync stalls.
func StallTimes(lease time.Duration) Distribution {
	return NewDistribution(Band{8, lease / 5, lease * 3})
}

// JobTimes returns how long an apply or read job takes.
func JobTimes() Distribution {
	return NewDistribution(Band{8, 5 * time.Microsecond, 300 * time.Microsecond})
}

// SlowJobDelays returns how much longer an apply or read job takes now and then.
func SlowJobDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{8, lease / 100, lease / 4})
}

// LoopDelays returns how long a node lets inputs gather before its turn.
func LoopDelays() Distribution {
	return NewDistribution(Band{12, 0, 40 * time.Microsecond}, Band{3, 100 * time.Microsecond, 300 * time.Microsecond},
		Band{1, 2 * time.Millisecond, 2 * time.Millisecond})
}

// FaultDurations returns how long a partition, a pause or a slow disk lasts.
func FaultDurations(lease time.Duration) Distribution {
	return NewDistribution(Band{10, lease / 20, lease}, Band{12, lease, lease * 4})
}

// Downtimes returns how long a dead node stays down.
func Downtimes(lease time.Duration) Distribution {
	return NewDistribution(Band{12, lease / 100, lease / 4}, Band{6, lease / 2, lease * 3}, Band{2, lease * 5, lease * 8})
}

// RedialDelays returns how long it takes until a broken connection is replaced.
func RedialDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{12, lease / 500, lease / 20}, Band{4, lease / 10, lease / 4})
}

// HalfOpenDurations returns how long a connection leads nowhere before its sender notices.
// It has as many entries as redialLaw.
func HalfOpenDurations(lease time.Duration) Distribution {
	return NewDistribution(Band{16, lease / 8, lease * 5 / 4})
}

// ReplayDelays returns how much later a message comes again.
func ReplayDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{8, lease / 20, lease}, Band{12, lease, lease * 4}, Band{6, lease * 5, lease * 10})
}

// ClockRateDurations returns how long a node's clock keeps one rate.
func ClockRateDurations(lease time.Duration) Distribution {
	return NewDistribution(Band{16, lease / 4, lease * 4})
}

// ThinkTimes returns how long a client waits before its next operation.
func ThinkTimes(name string, lease time.Duration) Distribution {
	switch name {
	case "busy":
		return NewDistribution(Band{16, 0, 2 * time.Millisecond})
	case "spread":
		return NewDistribution(Band{24, 0, lease / 4}, Band{8, lease / 4, lease})
	}
	panic("sim: no think law " + name)
}

var ThinkTimeNames = []string{"busy", "spread"}

// MulDiv returns a*b/c rounded towards zero, without overflow for the spans of a
// run (a up to years in ns, b and c around a million).
func MulDiv(a, b, c int64) int64 { return a/c*b + a%c*b/c }

// StaleResponseDelays returns after how long an old answer comes again.
func StaleResponseDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{4, 0, 400 * time.Microsecond}, Band{3, time.Millisecond, 5 * time.Millisecond}, Band{2, lease / 50, lease / 10})
}
