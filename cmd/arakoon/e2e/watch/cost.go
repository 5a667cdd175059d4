package watch

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// costTrial is one run of the verb watch-cost. All of its watchers are at the master.
type costTrial struct {
	harness.Lab
	idle, writers, rounds uint
	window                time.Duration

	nodes  *localcluster.Cluster
	master string
}

// Cost is the verb watch-cost.
func Cost(ctx context.Context, args []string) error {
	var t costTrial
	f := flag.NewFlagSet("watch-cost", flag.ContinueOnError)
	t.Flags(f)
	f.UintVar(&t.idle, "idle", 10_000, "watchers whose prefixes never change")
	f.UintVar(&t.writers, "writers", 64, "clients that write as fast as they can")
	f.UintVar(&t.rounds, "rounds", 11, "of measuring with and without watchers; the median counts")
	f.DurationVar(&t.window, "window", 2*time.Second, "how long the writers are measured each time")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	if min(t.idle, t.writers, t.rounds) == 0 || t.window <= 0 {
		return fmt.Errorf("times and numbers must be positive: %w", harness.ErrUsage)
	}
	return t.Run(ctx, func() error { return t.run(ctx) })
}

func (t *costTrial) run(ctx context.Context) (err error) {
	if t.nodes, err = t.Open("cluster", localcluster.Options{Lease: core.DefaultLease, StopGrace: harness.Timeout}); err != nil {
		return err
	}
	if t.master, err = harness.Up(ctx, t.nodes); err != nil {
		return err
	}
	if err := t.measureIdle(ctx); err != nil {
		return err
	}
	return t.measureUpdates(ctx)
}

// measureIdle prints what the node takes for each idle watcher, before any update has made it grow.
func (t *costTrial) measureIdle(ctx context.Context) error {
	pid := t.nodes.PID(t.master)
	usage := func() (bytes int64, cpu time.Duration, err error) {
		before := harness.CPUTime(pid)
		time.Sleep(core.DefaultLease)
		bytes, _, err = localcluster.Memory(pid)
		return bytes, harness.CPUTime(pid) - before, err
	}
	bytesBefore, cpuBefore, errBefore := usage()
	began := time.Now()
	stop, err := t.idleWatchers(ctx)
	if err != nil {
		return err
	}
	defer stop()
	took := time.Since(began)
	bytes, cpu, err := usage()
	fmt.Printf("idle_watchers=%d all_served_s=%.1f bytes_each=%d cpu_us_per_s_each=%.1f\n", t.idle, took.Seconds(), (bytes-bytesBefore)/int64(t.idle),
		float64((cpu-cpuBefore).Microseconds())/core.DefaultLease.Seconds()/float64(t.idle))
	return errors.Join(errBefore, err)
}

// idleWatchers returns when each of them, with a prefix of its own, has been served.
func (t *costTrial) idleWatchers(ctx context.Context) (stop func(), err error) {
	cfg := t.nodes.ClientConfig()
	cfg.FixedNodes, cfg.Nodes = true, slices.DeleteFunc(cfg.Nodes, func(n client.Node) bool { return n.Name != t.master })
	c, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	var served atomic.Int64
	stop = func() {
		_ = c.Close() // it has no error
		wg.Wait()
	}
	for i := range t.idle {
		wg.Go(func() {
			for b := range c.Watch(ctx, fmt.Sprint("idle/", i, "/"), client.Place{}) {
				if b.Reset {
					served.Add(1)
				}
			}
		})
	}
	for end := time.Now().Add(harness.Timeout); served.Load() < int64(t.idle); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			stop()
			return nil, fmt.Errorf("only %d watchers are served: the machine is busy, or allows too few open files (ulimit -Hn)", served.Load())
		}
	}
	return stop, nil
}

// deafWatcher follows all keys, and reads nothing.
func (t *costTrial) deafWatcher(ctx context.Context) (stop func(), err error) {
	conn, err := load.Dial(ctx, t.nodes.Dialer(), t.nodes.Address(t.master), t.nodes.Config().ClusterID)
	if err != nil {
		return nil, err
	}
	return conn.Close, conn.Send(wire.AppendWatch(nil, "", ""))
}

// measureUpdates has the one watcher first: the end of thousands keeps a node busy for a while.
func (t *costTrial) measureUpdates(ctx context.Context) error {
	rate, deaf, err := t.ratioBeside(ctx, t.deafWatcher)
	if err != nil {
		return err
	}
	_, idle, err := t.ratioBeside(ctx, t.idleWatchers)
	if err == nil {
		fmt.Printf("writers=%d updates_per_s=%.0f beside_one_that_never_reads=%.2f beside_idle_watchers=%.2f\n", t.writers, rate, deaf, idle)
	}
	return err
}

// ratioBeside measures without watchers and with them in turn, so that what else the machine does strikes
// both alike. It returns the medians of the rate without, and of the ratio within a round.
func (t *costTrial) ratioBeside(ctx context.Context, watchers func(context.Context) (func(), error)) (rate, ratio float64, err error) {
	none := func(context.Context) (func(), error) { return func() {}, nil }
	cases := [2]func(context.Context) (func(), error){none, watchers}
	var rates, ratios []float64
	for round := range t.rounds {
		var got [2]float64
		for _, k := range []uint{round % 2, 1 - round%2} {
			if got[k], err = t.updatesBeside(ctx, cases[k]); err != nil {
				return 0, 0, err
			}
		}
		rates, ratios = append(rates, got[0]), append(ratios, got[1]/got[0])
	}
	slices.Sort(rates)
	slices.Sort(ratios)
	return rates[t.rounds/2], ratios[t.rounds/2], nil
}

func (t *costTrial) updatesBeside(ctx context.Context, start func(context.Context) (func(), error)) (perSecond float64, err error) {
	stop, err := start(ctx)
	if err != nil {
		return 0, err
	}
	defer stop()
	router := load.NewRouter(func(context.Context) (string, error) { return t.nodes.Address(t.master), nil })
	router.Dialer = t.nodes.Dialer()
	writers := load.Closed{Router: router, Cluster: t.nodes.Config().ClusterID, Clients: int(t.writers),
		Source: load.Keys{Count: 100_000, Value: 100}.Updates(), Recorder: load.NewRecorder()}
	w, err := writers.Measure(ctx, time.Second/2, t.window, nil)
	return w.Rate(), errors.Join(err, w.Why)
}
