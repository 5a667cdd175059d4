package benchpeers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)

const (
	warmUp = 150 * time.Millisecond
	// A measurement begins when all clusters have been idle for settleStep.
	settleStep = 100 * time.Millisecond
	// patiencePerRound bounds the time that goes into waiting for that, and into repeating, so that a run ends on time.
	patiencePerRound = 10 * time.Second
	// tries is how often a measurement is made at most while other clusters disturb it.
	tries = 3
)

// sample is one measurement.
type sample struct {
	PerSecond    float64 `json:"per_second"`
	MasterMicros float64 `json:"master_cpu_us"` // processor time per request
	P50Micros    int64   `json:"p50_us"`
	P99Micros    int64   `json:"p99_us"`
	Disturbed    bool    `json:"disturbed,omitempty"`
}

// side is a cluster with its clients, and what they have measured in each round.
type side struct {
	*Cluster
	wiring  wiring
	stores  []load.Store
	samples *[]sample
}

// measureGroup gives one load to all sides, round by round, each time in another order.
func (s *session) measureGroup(ctx context.Context, g *group) error {
	say("%s, clients: %d", g.load.Kind, g.load.Clients)
	results, etcd := make([]result, len(g.rows)), []sample(nil)
	var sides []*side
	if g.withEtcd() {
		sides = append(sides, &side{Cluster: s.etcd, wiring: shared, samples: &etcd})
	}
	for i, r := range g.rows {
		results[i] = result{Name: g.name(r), load: g.load, row: r}
		sides = append(sides, &side{Cluster: s.ours[r.wiring == ownTLS], wiring: r.wiring, samples: &results[i].Ours})
		if c := s.reference[r.wiring == ownTLS]; c != nil {
			sides = append(sides, &side{Cluster: c, wiring: r.wiring, samples: &results[i].Reference.Samples})
		}
	}
	if err := s.allRounds(ctx, g.load, sides); err != nil {
		return err
	}
	for _, r := range results {
		r.Etcd.Samples = etcd
		s.report.add(r)
	}
	return nil
}

func (s *session) allRounds(ctx context.Context, l load.Load, sides []*side) error {
	for _, d := range sides {
		defer d.close()
		if err := d.connect(ctx, l.Clients); err != nil {
			return err
		}
	}
	for range s.rounds {
		for _, i := range rand.Perm(len(sides)) {
			if err := s.measure(ctx, l, sides[i]); err != nil {
				return fmt.Errorf("%s of %d clients on %s: %w", l.Kind, l.Clients, sides[i].Name, err)
			}
		}
	}
	return nil
}

func (d *side) connect(ctx context.Context, clients int) error {
	if d.wiring == shared {
		clients = 1
	}
	connect := d.Connect
	if d.wiring == bare {
		connect = d.connectBare
	}
	for range clients {
		store, err := connect(ctx)
		if err != nil {
			return err
		}
		d.stores = append(d.stores, store)
	}
	return nil
}

func (d *side) close() {
	for _, store := range d.stores {
		_ = store.Close() // every answer has been read
	}
}

// measure adds a sample, if possible one during which the other clusters were idle.
func (s *session) measure(ctx context.Context, l load.Load, d *side) error {
	var others []int
	for _, c := range s.clusters() {
		if c != d.Cluster {
			others = append(others, c.PIDs...)
		}
	}
	for try := 1; ; try++ {
		s.settle(ctx, slices.Concat(others, d.PIDs))
		m, err := d.sample(ctx, l, s.duration, others)
		if err != nil || !m.Disturbed || try == tries || s.patience <= 0 {
			*d.samples = append(*d.samples, m)
			return err
		}
		s.report.Repeated++
		s.patience -= settleStep + warmUp + s.duration
	}
}

func (d *side) sample(ctx context.Context, l load.Load, duration time.Duration, others []int) (sample, error) {
	master, err := d.Master(ctx)
	if err != nil {
		return sample{}, err
	}
	run := d.data.Start(ctx, l, d.stores...)
	run.Wait(ctx, warmUp)
	busy := watch(others)
	run.Take()
	before := harness.CPUTime(master)
	run.Wait(ctx, duration)
	used := harness.CPUTime(master) - before
	w := run.Take()
	m := sample{
		PerSecond: w.Rate(), MasterMicros: float64(used.Microseconds()) / float64(max(w.Acked, 1)),
		P50Micros: w.At(50).Microseconds(), P99Micros: w.At(99).Microseconds(), Disturbed: busy() || w.Acked == 0,
	}
	return m, errors.Join(run.Stop(), w.Why, ctx.Err())
}

// settle waits for the end of what nodes do after a start or a load: zeros for the next segment,
// compression, checkpoints.
func (s *session) settle(ctx context.Context, pids []int) {
	for ; s.patience > 0 && ctx.Err() == nil; s.patience -= settleStep {
		busy := watch(pids)
		if time.Sleep(settleStep); !busy() {
			return
		}
	}
}

// watch returns what reports whether one of the processes has done more since than an idle one does. Writes count,
// for they take little processor time, and delay the syncs of others.
func watch(pids []int) (busy func() bool) {
	const idlePercent, rounding, idleBytes = 4, 20 * time.Millisecond, 256 << 10
	began, used, bytes := time.Now(), map[int]time.Duration{}, map[int]int64{}
	for _, pid := range pids {
		used[pid], bytes[pid] = harness.CPUTime(pid), written(pid)
	}
	return func() bool {
		idle := time.Since(began)*idlePercent/100 + rounding
		return slices.ContainsFunc(pids, func(pid int) bool {
			return harness.CPUTime(pid)-used[pid] > idle || written(pid)-bytes[pid] > idleBytes
		})
	}
}

// written is how many bytes a process has written so far; zero where the system doesn't say.
func written(pid int) (bytes int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	_, _ = fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", new(int64), &bytes)
	return bytes
}
