package faults

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// options of a run.
type options struct {
	harness.Lab
	kill, killAll, stop int
	clients             int
	lease               time.Duration
	seed                uint64
	upgrade             bool
}

// Run is the verb.
func Run(ctx context.Context, args []string) error {
	var o options
	f := flag.NewFlagSet("torture", flag.ContinueOnError)
	o.flags(f, 32)
	f.IntVar(&o.kill, "kill", 20, "rounds of SIGKILL of the master")
	f.IntVar(&o.killAll, "kill-all", 10, "rounds of SIGKILL of all nodes")
	f.IntVar(&o.stop, "stop", 20, "rounds of SIGSTOP of the master for 1.5 leases")
	f.BoolVar(&o.upgrade, "upgrade", false, "instead of all that: replace the build of the version before by this one, and this by the next, node by node")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	play := run
	if o.upgrade {
		play = upgrade
	}
	return o.play(ctx, func() error { return play(&o) })
}

// flags declares what all verbs of this package take.
func (o *options) flags(f *flag.FlagSet, clients int) {
	o.Flags(f)
	f.IntVar(&o.clients, "clients", clients, "clients that write and read")
	f.DurationVar(&o.lease, "lease", 2*time.Second, "lease period")
	f.Uint64Var(&o.seed, "seed", rand.Uint64(), "of what is random here; the processes' timing is not")
}

// play runs a verb, and names the seed if it fails.
func (o *options) play(ctx context.Context, verb func() error) error {
	return o.Lab.Run(ctx, func() error {
		if err := verb(); err != nil {
			return fmt.Errorf("%w (seed=%d)", err, o.seed)
		}
		return nil
	})
}

// run does the rounds, judges, and prints the result. An error is a failed
// round, or a result that is not good.
func run(o *options) error {
	t, err := prepare(o, "", o.Binary, localcluster.Options{})
	if err != nil {
		return err
	}
	if err := t.all(func() error { return t.disturb(o) }); err != nil {
		return err
	}
	return t.report(o)
}

// prepare starts the nodes and gets ready.
func prepare(o *options, folder, binary string, layout localcluster.Options) (*torture, error) {
	layout.Binary, layout.Lease = binary, o.lease
	c, err := o.Open(folder, layout)
	if err != nil {
		return nil, err
	}
	if err := harness.StartAll(c); err != nil {
		return nil, err
	}
	t := newTorture(o, c)
	cfg := c.ClientConfig()
	cfg.StallTimeout, cfg.DialTimeout, cfg.Connections = stall, stall, 1
	return t, t.connect(cfg)
}

func newTorture(o *options, c *localcluster.Cluster) *torture {
	t := &torture{cluster: c, binary: o.Binary, lease: o.lease, rng: rand.New(rand.NewPCG(o.seed, 0)), start: time.Now(),
		planned: o.kill + o.killAll + o.stop}
	t.print = func(format string, args ...any) {
		fmt.Printf("%7.2fs  %s\n", time.Since(t.start).Seconds(), fmt.Sprintf(format, args...))
	}
	t.load = &workload{counters: newCounters(o.clients), seed: o.seed, timeout: opTimeout}
	return t
}

// connect says how clients reach the cluster, from the next start of the load on.
func (t *torture) connect(cfg client.Config) (err error) {
	t.load.cfg = cfg
	t.admin, err = client.New(cfg)
	return err
}

// begin waits for a master, and starts the load.
func (t *torture) begin() error {
	ctx, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	if err := t.admin.Nop(ctx); err != nil {
		return err
	}
	t.print("the cluster serves: nodes %d, lease %v, seed %d", len(t.cluster.Names()), t.lease, t.load.seed)
	t.load.current.Store(&history{round: -1, start: t.start})
	return t.load.start()
}

// all runs every round under load, and the last reads without.
func (t *torture) all(disturb func() error) error {
	defer func() { _ = t.admin.Close() }() // idle
	if err := t.begin(); err != nil {
		return err
	}
	err := disturb()
	t.load.end()
	if err != nil {
		return err
	}
	last, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	return t.lastWord(last)
}

func (t *torture) disturb(o *options) error {
	for _, r := range []struct {
		count   int
		what    string
		disturb func(context.Context) (string, error)
	}{
		{o.kill, "kill-master", t.killMaster},
		{o.killAll, "kill-all", t.killAll},
		{o.stop, "stop-master", t.stopMaster},
	} {
		for range r.count {
			if err := t.round(r.what, r.disturb); err != nil {
				return err
			}
		}
	}
	return nil
}

// report judges the histories and prints the result.
func (t *torture) report(o *options) error {
	t.print("judging the histories")
	j := judge(t.histories, o.Dir)
	t.print("porcupine judged %d operations", j.ops)
	cs := t.load.counters
	median, longest := spread(t.newMaster)
	fmt.Printf("rounds=%d acked=%d lost=%d stale=%d porcupine=%s new_master_median=%.2fs max=%.2fs\n",
		t.rounds, cs.acks, cs.lost, cs.stale, j.word(), median.Seconds(), longest.Seconds())
	return t.findings(j)
}

// spread returns the median and the longest; zeros if there are none.
func spread(times []time.Duration) (median, longest time.Duration) {
	if len(times) == 0 {
		return 0, 0
	}
	slices.Sort(times)
	return times[len(times)/2], times[len(times)-1]
}

// aims is the word for them in a last line. They are printed, not enforced.
func aims(met bool) string {
	if met {
		return "met"
	}
	return "missed"
}

// findings returns the first thing that the clients should not have seen.
func (t *torture) findings(j judgement) error {
	switch cs := t.load.counters; {
	case cs.lost > 0 || cs.stale > 0:
		return fmt.Errorf("first finding: %s", cs.first)
	case j.err != nil:
		return fmt.Errorf("%w; picture: %s", j.err, j.picture)
	default:
		return nil
	}
}
