package choice

import (
	"slices"
	"time"
)

// Distribution is a discrete distribution of durations. It is an ascending table of equally likely
// values in nanoseconds. Using tables keeps floating-point arithmetic out of the simulation. The
// shrinker reduces a delay to choice 0, which is the shortest value.
type Distribution []int64

// Band is a part of a Distribution. It consists of Entries values, evenly spaced from Lo to Hi.
type Band struct {
	Entries int
	Lo, Hi  time.Duration
}

// NewDistribution returns the distribution that contains the values of all bands.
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

// Mean returns the mean duration in nanoseconds.
func (l Distribution) Mean() (sum int64) {
	for _, t := range l {
		sum += t
	}
	return sum / int64(len(l))
}

// Odds returns the odds for drawing an index into the table. Random draws never return index 0,
// which is reserved as the default choice, unless it is the only index.
func (l Distribution) Odds() Odds { return Always(len(l) - 1) }

// scaled converts quantiles, given in thousandths of unit, to a Distribution.
func scaled(shape []int64, unit time.Duration) Distribution {
	l := make(Distribution, len(shape))
	for i, x := range shape {
		l[i] = MulDiv(x, int64(unit), 1000)
	}
	return l
}

// Each table holds 32 quantiles of a distribution. The values are in thousandths of the mean
// (exponential), of the median (log-normal with sigma 1) or of the minimum (Pareto with alpha 1).
var (
	exponential = []int64{16, 48, 81, 116, 152, 189, 227, 267, 309, 352, 398, 445, 495, 548, 604, 662,
		725, 792, 863, 940, 1023, 1114, 1214, 1326, 1451, 1594, 1761, 1962, 2213, 2549, 3060, 4159}
	logNormal = []int64{116, 187, 242, 292, 340, 388, 436, 485, 535, 587, 641, 698, 758, 821, 889, 962,
		1040, 1125, 1218, 1320, 1434, 1561, 1705, 1870, 2064, 2294, 2577, 2937, 3421, 4128, 5344, 8618}
	pareto = []int64{1016, 1049, 1085, 1123, 1164, 1208, 1255, 1306, 1362, 1422, 1488, 1561, 1641, 1730, 1829, 1939,
		2065, 2207, 2370, 2560, 2783, 3048, 3368, 3765, 4267, 4923, 5818, 7111, 9143, 12800, 21333, 64000}
)

// MessageDelayNames lists the names that [MessageDelays] accepts.
var MessageDelayNames = []string{"local", "lan", "wan", "late", "constant", "exponential", "log-normal", "pareto", "distant"}

// MessageDelays returns the named distribution of network delays, and panics if the name is
// unknown. The "late" distribution scales with the lease period, so that messages sent during one
// lease can arrive during the next.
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
	panic("sim: unknown message delay distribution " + name)
}

// SyncTimeNames lists the names that [SyncTimes] accepts.
var SyncTimeNames = []string{"fast", "disk", "slow"}

// SyncTimes returns the named distribution of durations of jobs that call fsync. It panics if the
// name is unknown.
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
	panic("sim: unknown sync time distribution " + name)
}

// StallTimes returns the distribution of the extra time that a stalled fsync takes.
func StallTimes(lease time.Duration) Distribution {
	return NewDistribution(Band{8, lease / 5, lease * 3})
}

// JobTimes returns the distribution of durations of apply and read jobs.
func JobTimes() Distribution {
	return NewDistribution(Band{8, 5 * time.Microsecond, 300 * time.Microsecond})
}

// SlowJobDelays returns the distribution of the extra delay that is occasionally injected into an
// apply or read job.
func SlowJobDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{8, lease / 100, lease / 4})
}

// LoopDelays returns the distribution of the time for which inputs accumulate before a node's next
// event loop iteration.
func LoopDelays() Distribution {
	return NewDistribution(Band{12, 0, 40 * time.Microsecond}, Band{3, 100 * time.Microsecond, 300 * time.Microsecond},
		Band{1, 2 * time.Millisecond, 2 * time.Millisecond})
}

// FaultDurations returns the distribution of durations of faults such as partitions, pauses and
// slow disks.
func FaultDurations(lease time.Duration) Distribution {
	return NewDistribution(Band{10, lease / 20, lease}, Band{12, lease, lease * 4})
}

// Downtimes returns the distribution of the time between a crash and the following restart.
func Downtimes(lease time.Duration) Distribution {
	return NewDistribution(Band{12, lease / 100, lease / 4}, Band{6, lease / 2, lease * 3}, Band{2, lease * 5, lease * 8})
}

// RedialDelays returns the distribution of the time needed to replace a broken connection.
func RedialDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{12, lease / 500, lease / 20}, Band{4, lease / 10, lease / 4})
}

// HalfOpenDurations returns the distribution of the time that a sender needs to detect a dead
// connection. It must have as many entries as [RedialDelays], because one choice indexes both.
func HalfOpenDurations(lease time.Duration) Distribution {
	return NewDistribution(Band{16, lease / 8, lease * 5 / 4})
}

// ReplayDelays returns the distribution of the time after which a message is replayed.
func ReplayDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{8, lease / 20, lease}, Band{12, lease, lease * 4}, Band{6, lease * 5, lease * 10})
}

// ClockRateDurations returns the distribution of the time between changes of a node's clock rate.
func ClockRateDurations(lease time.Duration) Distribution {
	return NewDistribution(Band{16, lease / 4, lease * 4})
}

// ThinkTimes returns the named distribution of the time that a client waits between operations. It
// panics if the name is unknown.
func ThinkTimes(name string, lease time.Duration) Distribution {
	switch name {
	case "busy":
		return NewDistribution(Band{16, 0, 2 * time.Millisecond})
	case "spread":
		return NewDistribution(Band{24, 0, lease / 4}, Band{8, lease / 4, lease})
	}
	panic("sim: unknown think time distribution " + name)
}

// ThinkTimeNames lists the names that [ThinkTimes] accepts.
var ThinkTimeNames = []string{"busy", "spread"}

// MulDiv returns a*b/c, rounded towards zero. It does not overflow for the values that occur in a
// run, where a is at most a few years in nanoseconds and b and c are about a million.
func MulDiv(a, b, c int64) int64 { return a/c*b + a%c*b/c }

// StaleResponseDelays returns the distribution of the time between a request and the replay of a
// response to an earlier request.
func StaleResponseDelays(lease time.Duration) Distribution {
	return NewDistribution(Band{4, 0, 400 * time.Microsecond}, Band{3, time.Millisecond, 5 * time.Millisecond}, Band{2, lease / 50, lease / 10})
}
