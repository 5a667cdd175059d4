package watch

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// leasesBehind is how many lease periods a change may come after its acknowledgement.
const leasesBehind = 3

// trial is one run of the verb watch.
type trial struct {
	harness.Lab
	length, every, pace, lease time.Duration
	control                    bool

	nodes    *localcluster.Cluster
	c        *client.Client
	writers  []*writer
	watchers []*watcher
}

// Run is the verb watch.
func Run(ctx context.Context, args []string) (err error) {
	var t trial
	f := flag.NewFlagSet("watch", flag.ContinueOnError)
	f.StringVar(&t.Dir, "dir", "", "`folder` for data and logs, kept; empty: a temporary one, kept after a failure")
	f.DurationVar(&t.length, "for", 2*time.Minute, "how long the writers write")
	f.DurationVar(&t.every, "kill-every", 20*time.Second, "how often the master is killed")
	f.DurationVar(&t.pace, "pace", 20*time.Millisecond, "between two updates of a writer")
	f.DurationVar(&t.lease, "lease", 2*time.Second, "lease period")
	f.BoolVar(&t.control, "control", false, "the nodes have a planted bug: succeed only if the watchers notice")
	watchers, writers := f.Uint("watchers", 200, "how many; one in four follows all writers, the others one each"), f.Uint("writers", 16, "how many")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	if min(t.length, t.every, t.pace, t.lease) <= 0 || *watchers == 0 || *writers == 0 {
		return fmt.Errorf("times and numbers must be positive: %w", harness.ErrUsage)
	}
	t.writers, t.watchers = make([]*writer, *writers), make([]*watcher, *watchers)
	if t.Binary, err = os.Executable(); err != nil {
		return err
	}
	return t.Lab.Run(ctx, func() error { return t.run(ctx) })
}

func (t *trial) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, t.length+5*harness.Timeout)
	defer cancel()
	if err := t.startCluster(ctx); err != nil {
		return err
	}
	defer t.c.Close()
	for id := range t.writers {
		t.writers[id] = newWriter(t.c, id, t.pace)
		if err := t.writers[id].begin(ctx); err != nil {
			return err
		}
	}
	stopWatchers := t.startWatchers(ctx)
	if err := errors.Join(t.awaitWatchers(ctx), t.writeUnderFaults(ctx), t.awaitWatchers(ctx), stopWatchers()); err != nil {
		return err
	}
	first, last := client.Prefix(allWriters).First, client.Prefix(allWriters).Last
	stored, err := t.c.RangeEntries(ctx, first, last, -1)
	if err != nil {
		return err
	}
	return t.verdict(stored)
}

func (t *trial) startCluster(ctx context.Context) (err error) {
	portsPath, err := filepath.Abs(filepath.Join(t.Dir, "ports.json"))
	if err != nil {
		return err
	}
	if t.nodes, err = t.Open("cluster", localcluster.Options{Lease: t.lease, Env: []string{portsEnv + "=" + portsPath}}); err != nil {
		return err
	}
	var ports []int
	for _, n := range t.nodes.Config().Nodes {
		ports = append(ports, n.MessagingPort)
	}
	text, _ := json.Marshal(ports) // numbers can't fail
	if err := errors.Join(os.WriteFile(portsPath, text, 0o644), harness.StartAll(t.nodes)); err != nil {
		return err
	}
	if err := harness.WaitHealthy(ctx, t.nodes); err != nil {
		return err
	}
	t.c, err = client.New(t.nodes.ClientConfig())
	return err
}

// startWatchers lets a third of them move now and then, so that nodes that were killed get watchers again.
func (t *trial) startWatchers(ctx context.Context) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	var group errgroup.Group
	for i := range t.watchers {
		w := &watcher{prefix: allWriters, writers: t.writers, renew: 24 * time.Hour}
		if i%4 != 0 {
			w.prefix = t.writers[i/4%len(t.writers)].prefix
		}
		if i%3 == 0 {
			w.renew = t.every/3 + time.Duration(i)*time.Millisecond
		}
		t.watchers[i] = w
		group.Go(func() error { return w.run(ctx, t.c) })
	}
	return func() error {
		cancel()
		return group.Wait()
	}
}

// awaitWatchers waits until each watcher's place is behind all that is acknowledged.
func (t *trial) awaitWatchers(ctx context.Context) error {
	master, err := harness.WaitMaster(ctx, t.nodes)
	if err != nil {
		return err
	}
	stamp, err := t.c.GetTxID(ctx, master)
	lags := func(w *watcher) bool { return w.reached.Load() < uint64(stamp) }
	for end := time.Now().Add(harness.Timeout); err == nil && slices.ContainsFunc(t.watchers, lags); time.Sleep(t.pace) {
		if time.Now().After(end) {
			return fmt.Errorf("watcher %d doesn't get to instance %d", slices.IndexFunc(t.watchers, lags), stamp)
		}
	}
	return err
}

func (t *trial) writeUnderFaults(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	stop := make(chan struct{})
	for _, w := range t.writers {
		group.Go(func() error { return w.run(ctx, stop) })
	}
	group.Go(func() error {
		defer close(stop)
		return t.faults(ctx)
	})
	return errors.Join(group.Wait(), t.nodes.Failed())
}

// faults kills the master in the middle of each round, and cuts a follower off after the second kill.
func (t *trial) faults(ctx context.Context) error {
	start, rounds := time.Now(), max(int(t.length/t.every), 1)
	for round := range rounds {
		time.Sleep(time.Until(start.Add(time.Duration(round)*t.every + t.every/2)))
		if err := t.killMaster(ctx); err != nil {
			return err
		}
		if round == min(1, rounds-1) {
			if err := t.cutFollower(ctx); err != nil {
				return err
			}
		}
	}
	time.Sleep(time.Until(start.Add(t.length)))
	return nil
}

func (t *trial) killMaster(ctx context.Context) error {
	master, err := harness.WaitMaster(ctx, t.nodes)
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "the master %s is killed; watchers by node: %v\n", master, t.watchersByNode(ctx))
	if err := t.nodes.Kill(master); err != nil {
		return err
	}
	if _, err := harness.WaitMaster(ctx, t.nodes); err != nil {
		return err
	}
	return errors.Join(t.nodes.Start(master), harness.WaitHealthy(ctx, t.nodes))
}

// cutFollower cuts off the one with most watchers, for longer than a watcher may be behind.
func (t *trial) cutFollower(ctx context.Context) error {
	master, err := harness.WaitMaster(ctx, t.nodes)
	if err != nil {
		return err
	}
	before := t.watchersByNode(ctx)
	followers := slices.DeleteFunc(t.nodes.Names(), func(name string) bool { return name == master })
	follower := slices.MaxFunc(followers, func(a, b string) int { return before[a] - before[b] })
	if err := t.nodes.Signal(follower, cutSignal); err != nil {
		return err
	}
	time.Sleep((leasesBehind + 1) * t.lease)
	fmt.Fprintf(os.Stderr, "%s was cut off with %d watchers; watchers by node: %v\n", follower, before[follower], t.watchersByNode(ctx))
	if page, err := t.nodes.Brief(ctx, follower); err != nil || page.Master != "" {
		return errors.Join(fmt.Errorf("%s should have been cut off, and names %q as the master", follower, page.Master), err)
	}
	return errors.Join(t.nodes.Signal(follower, cutSignal), harness.WaitHealthy(ctx, t.nodes))
}

func (t *trial) watchersByNode(ctx context.Context) map[string]int {
	all := map[string]int{}
	for _, name := range t.nodes.Names() {
		if page, err := t.nodes.Brief(ctx, name); err == nil {
			all[name] = page.Watch.Watchers
		}
	}
	return all
}

func (t *trial) verdict(stored []client.Entry) error {
	var all counts
	for _, w := range t.watchers {
		all = all.plus(w.judge(stored))
	}
	fmt.Printf("changes_heard=%d resets=%d most_behind_s=%.2f allowed_s=%.0f\n", all.changes, all.resets, all.behind.Seconds(), (leasesBehind * t.lease).Seconds())
	fmt.Printf("watchers=%d missed=%d twice=%d out_of_order=%d copies_wrong=%d\n", len(t.watchers), all.missed, all.twice, all.outOfOrder, all.copiesWrong)
	switch wrong := all.wrong(); {
	case t.control && !wrong:
		return errors.New("the control is green: the watchers have not noticed the planted bug")
	case t.control:
		return nil
	case wrong:
		return fmt.Errorf("watchers were told something else than the writers did: %v", t.watchers[slices.IndexFunc(t.watchers, (*watcher).wrong)])
	case all.behind > leasesBehind*t.lease:
		return fmt.Errorf("a watcher was behind for more than %d lease periods", leasesBehind)
	}
	return nil
}
