//go:build e2e

package bench

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

const (
	// warmUp is how long a load runs before it is measured.
	warmUp = 150 * time.Millisecond
	// settleStep is how long all clusters must have been idle before a load starts.
	settleStep = 100 * time.Millisecond
	// maxAttempts limits how often a measurement is made while other clusters disturb it.
	maxAttempts = 3
)

var roundsFlag = flag.Uint("rounds", 0, "number of rounds of each row (default: set by each benchmark)")

// rounds returns the value of -rounds if that flag is set. Otherwise it returns 1 under -short, and the
// argument full in a normal run.
func rounds(full int) int { return cmp.Or(int(*roundsFlag), harness.Size(full, 1)) }

// schedule specifies how often and for how long each side of a row is measured.
type schedule struct {
	rounds   int
	duration time.Duration
}

func defaultSchedule() schedule {
	return schedule{rounds: rounds(5), duration: harness.Duration(time.Second, 200*time.Millisecond)}
}

// workload is a running load. *load.Run implements it.
type workload interface {
	Wait(ctx context.Context, d time.Duration) bool
	Total() int64
	Take() load.Window
	Stop() error
}

// side is one party of a row's comparison: servers with connected clients.
type side struct {
	role      role
	pids      []int
	masterPID func(ctx context.Context) (int, error)
	start     func(ctx context.Context) (workload, error)
}

// sample is the measurement of one side in one round. CPU times are per request or event.
type sample struct {
	PerSecond    float64 `json:"per_second"`
	MasterMicros float64 `json:"master_cpu_us"`
	NodesMicros  float64 `json:"nodes_cpu_us"`
	ClientMicros float64 `json:"client_cpu_us"`
	MeanMicros   float64 `json:"mean_us,omitempty"`
	P50Micros    int64   `json:"p50_us"`
	P99Micros    int64   `json:"p99_us"`
	// WrittenPerByte is the number of bytes that the disk has written, per node and per byte of the
	// keys and values that were put. It is zero if it was not measured.
	WrittenPerByte float64 `json:"written_per_byte,omitempty"`
	// Disturbed is set if another cluster was busy during the measurement.
	Disturbed bool `json:"disturbed,omitempty"`

	// Only BenchmarkHeadline sets the memory of the largest node, in MB. It is the mean over the measurement.
	AnonymousMB float64 `json:"anonymous_mb,omitempty"`
	ResidentMB  float64 `json:"resident_mb,omitempty"`

	// Only BenchmarkBulk sets the length of the operation, and the latencies of the background workload.
	Seconds float64   `json:"seconds,omitempty"`
	Writer  latencies `json:"writer,omitzero"`
	Reader  latencies `json:"reader,omitzero"`
}

// meter takes the samples of one benchmark, and keeps its clusters from disturbing each other.
type meter struct {
	schedule
	pids []int // the processes of all clusters
	// budget is the remaining time for waiting until clusters are idle and for repeating disturbed
	// measurements. It bounds the length of a run.
	budget   time.Duration
	repeated int // the number of measurements that were discarded and repeated
}

func newMeter(clusters []*cluster) *meter {
	m := &meter{schedule: defaultSchedule(), budget: harness.Size(50*time.Second, 0)}
	for _, c := range clusters {
		m.pids = append(m.pids, c.pids...)
	}
	return m
}

// measure returns one sample per round for each side. Every round measures the sides in a new
// random order, so that changes in the speed of the machine affect all of them alike.
func (m *meter) measure(b *testing.B, sides []side) map[role][]sample {
	samples := map[role][]sample{}
	for range m.rounds {
		for _, i := range rand.Perm(len(sides)) {
			s := sides[i]
			samples[s.role] = append(samples[s.role], m.undisturbedSample(b, s))
		}
	}
	return samples
}

// undisturbedSample tries to take a sample during which the other clusters are idle.
func (m *meter) undisturbedSample(b *testing.B, s side) sample {
	others := m.pidsExcept(s.pids)
	for attempt := 1; ; attempt++ {
		m.settle()
		result, err := s.sample(b.Context(), m.duration, others)
		require.NoError(b, err, "measuring %s", s.role)
		if !result.Disturbed || attempt == maxAttempts || m.budget <= 0 {
			return result
		}
		m.repeated++
		m.budget -= settleStep + warmUp + m.duration
	}
}

func (m *meter) pidsExcept(pids []int) []int {
	return slices.DeleteFunc(slices.Clone(m.pids), func(pid int) bool { return slices.Contains(pids, pid) })
}

// settle waits until the clusters have finished the background work that follows a start or a
// load, such as preallocating log segments, compression and checkpoints.
func (m *meter) settle() {
	for ; m.budget > 0; m.budget -= settleStep {
		wasBusy := trackActivity(m.pids)
		time.Sleep(settleStep)
		if !wasBusy() {
			return
		}
	}
}

func (s side) sample(ctx context.Context, duration time.Duration, others []int) (sample, error) {
	master, err := s.masterPID(ctx)
	if err != nil {
		return sample{}, err
	}
	run, err := s.start(ctx)
	if err != nil {
		return sample{}, err
	}
	run.Wait(ctx, warmUp)

	wasBusy := trackActivity(others)
	warm := run.Take()
	masterCPU := trackCPU(master)
	nodesCPU := trackCPU(s.pids...)
	clientCPU := trackCPU(os.Getpid())
	before := run.Total()
	run.Wait(ctx, duration)
	// A ratio needs a rate above zero, so a stall extends the measurement.
	deadline := time.Now().Add(stallTimeout)
	for run.Total() == before && time.Now().Before(deadline) && run.Wait(ctx, time.Millisecond) {
	}
	window := run.Take()
	result := sample{
		PerSecond:    window.Rate(),
		MasterMicros: masterCPU(window.Acked),
		NodesMicros:  nodesCPU(window.Acked),
		ClientMicros: clientCPU(window.Acked),
		MeanMicros:   window.Latencies.Mean(),
		P50Micros:    window.At(50).Microseconds(),
		P99Micros:    window.At(99).Microseconds(),
		Disturbed:    wasBusy(),
	}

	err = errors.Join(run.Stop(), warm.Why, window.Why, ctx.Err())
	if err == nil && window.Acked == 0 {
		err = fmt.Errorf("no response arrived within %v", stallTimeout)
	}
	return result, err
}

// trackCPU returns a function that divides the CPU time that the processes have used since this
// call, in microseconds, by a number of operations.
func trackCPU(pids ...int) func(operations int64) float64 {
	before := harness.CPUTime(pids...)
	return func(operations int64) float64 {
		used := harness.CPUTime(pids...) - before
		return float64(used.Microseconds()) / float64(max(operations, 1))
	}
}

// trackActivity returns a function that reports whether any of the processes has done more work
// since this call than an idle one does. Writes count as work, because they delay the syncs of other
// processes even though they take little CPU time.
func trackActivity(pids []int) (wasBusy func() bool) {
	const (
		idlePercent = 4
		rounding    = 20 * time.Millisecond // two ticks of the CPU clock
		idleBytes   = 256 << 10
	)
	start := time.Now()
	cpu := map[int]time.Duration{}
	written := map[int]int64{}
	for _, pid := range pids {
		cpu[pid] = harness.CPUTime(pid)
		written[pid] = bytesWritten(pid)
	}
	return func() bool {
		idleCPU := time.Since(start)*idlePercent/100 + rounding
		return slices.ContainsFunc(pids, func(pid int) bool {
			return harness.CPUTime(pid)-cpu[pid] > idleCPU || bytesWritten(pid)-written[pid] > idleBytes
		})
	}
}

// bytesWritten returns the number of bytes that a process has written, or 0 on systems without /proc.
func bytesWritten(pid int) int64 {
	var read, written int64
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	_, _ = fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", &read, &written)
	return written
}
