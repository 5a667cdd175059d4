package faults

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// aimVote is how long a node that lost files should take to vote again.
const aimVote = 15 * time.Second

// loss is what a round takes from which node.
type loss struct {
	name       string
	victim     func(master bool) bool
	log, store bool
}

// losses take turns.
var losses = []loss{
	{"follower", func(master bool) bool { return !master }, true, true},
	{"master", func(master bool) bool { return master }, true, true},
	{"only-log", func(bool) bool { return true }, true, false},
	{"only-store", func(bool) bool { return true }, false, true},
}

// healing is one run of Heal.
type healing struct {
	*torture
	o                 options
	wanted, megabytes int
	twin, control     bool
	votes             []time.Duration // from a start without files until the node is healthy
}

// Heal is the verb that takes files from one node after the other.
func Heal(ctx context.Context, args []string) error {
	var h healing
	f := flag.NewFlagSet("heal", flag.ContinueOnError)
	h.o.flags(f, 16)
	f.IntVar(&h.wanted, "rounds", 20, "in turn: a follower's files gone, the master's, only the log, only the store")
	f.IntVar(&h.megabytes, "store", 50, "`MB` in the store before the first round")
	f.BoolVar(&h.twin, "twin", true, "one more round: an empty machine under the name of a node that lives")
	f.BoolVar(&h.control, "control", true, "first show that a build without readmission is dead in the second round")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	return h.o.play(ctx, func() error { return h.run(ctx) })
}

func (h *healing) run(ctx context.Context) (err error) {
	if h.control {
		if err := control(&h.o); err != nil {
			return fmt.Errorf("control: %w", err)
		}
	}
	small := localcluster.Options{Settings: []localcluster.Setting{{Key: "tlog_max_size", Value: fmt.Sprint(8 << 20)}}}
	if h.torture, err = prepare(&h.o, "heal", h.o.Binary, small); err != nil {
		return err
	}
	h.planned, h.load.timeout = h.wanted, patience
	if err := h.fill(ctx); err != nil {
		return err
	}
	if err := h.all(h.disturb); err != nil {
		return err
	}
	if err := h.verify(ctx); err != nil {
		return err
	}
	j, cs := judge(h.histories, h.o.Dir), h.load.counters
	median, longest := spread(h.votes)
	fmt.Printf("rounds=%d healed=%d lost=%d stale=%d vote_median_s=%.1f vote_max_s=%.1f acked=%d porcupine=%s aims=%s\n",
		h.wanted, len(h.votes), cs.lost, cs.stale, median.Seconds(), longest.Seconds(), cs.acks, j.word(), aims(longest <= aimVote))
	return h.findings(j)
}

// fill writes the store, and collapses the logs as time would: a lost store takes a snapshot.
func (h *healing) fill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, roundLimit+time.Duration(h.megabytes)*time.Second)
	defer cancel()
	keys := load.Keys{Count: 1000 * h.megabytes, Value: 1000}
	for mb := range h.megabytes {
		s := client.NewSequence()
		for i := 1000 * mb; i < 1000*(mb+1); i++ {
			s = s.Set(keys.Name(i), keys.AppendValue(nil, uint64(i)))
		}
		if err := h.until(ctx, func() error { return h.admin.Apply(ctx, s) }); err != nil {
			return err
		}
	}
	if err := h.healthy(ctx); err != nil {
		return err
	}
	if err := h.onEach(ctx, "node", "checkpoint"); err != nil {
		return err
	}
	return h.onEach(ctx, "node", "collapse")
}

func (h *healing) disturb() error {
	if h.twin {
		h.planned++
	}
	for i := range h.wanted {
		l := losses[i%len(losses)]
		if err := h.round(l.name, func(ctx context.Context) (string, error) { return h.heal(ctx, l) }); err != nil {
			return err
		}
	}
	if !h.twin {
		return nil
	}
	return h.round("twin", h.startTwin)
}

// heal takes files from a node, gives no command, and waits until all nodes are healthy.
func (h *healing) heal(ctx context.Context, l loss) (string, error) {
	before, err := h.memberIDs(ctx)
	if err != nil {
		return "", err
	}
	name, err := h.lose(ctx, l)
	if err != nil {
		return "", err
	}
	started := time.Now()
	if err := h.ready(ctx, name); err != nil {
		return "", err
	}
	took := time.Since(started)
	h.votes = append(h.votes, took)
	if err := h.healthy(ctx); err != nil {
		return "", err
	}
	how, err := h.healed(ctx, name, l, before)
	return fmt.Sprintf("%s votes after %.1fs %s", name, took.Seconds(), how), err
}

// healed checks that a lost log, and nothing else, led to a new member id, and that a store
// which was left is used.
func (h *healing) healed(ctx context.Context, name string, l loss, want map[string]uint32) (string, error) {
	if l.log {
		want[name] = slices.Max(slices.Collect(maps.Values(want))) + 1
	}
	if err := h.haveIDs(ctx, want); err != nil {
		return "", err
	}
	page, err := h.cluster.Brief(ctx, name)
	if err == nil && l.store != (page.ReplayedFrom == 0) {
		err = fmt.Errorf("%s began with a store of instance %d", name, page.ReplayedFrom)
	}
	return fmt.Sprintf("as member %d, snapshots=%d", want[name], page.Snapshots.Installed), err
}

func (t *torture) haveIDs(ctx context.Context, want map[string]uint32) error {
	got, err := t.memberIDs(ctx)
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("the member ids are %v, and should be %v", got, want)
	}
	return err
}

// lose kills a node, removes files, and starts it again.
func (t *torture) lose(ctx context.Context, l loss) (name string, err error) {
	master, err := t.cluster.WaitMaster(ctx)
	if err != nil {
		return "", err
	}
	names := slices.DeleteFunc(t.cluster.Names(), func(n string) bool { return !l.victim(n == master) })
	name = names[t.rng.IntN(len(names))]
	if err := t.cluster.Kill(name); err != nil {
		return "", err
	}
	if err := t.remove(name, l); err != nil {
		return "", err
	}
	return name, t.cluster.Start(name)
}

// remove leaves what the node has printed, for a person to read after a failure.
func (t *torture) remove(name string, l loss) error {
	node := t.cluster.Config().Node(name)
	files, err := os.ReadDir(node.Home)
	if err != nil {
		return err
	}
	for _, f := range files {
		path, gone := filepath.Join(node.Home, f.Name()), l.log
		if f.Name() == filepath.Base(node.StoreFile()) || f.Name() == "head.db" { // a node would start from that copy
			gone = l.store
		}
		if !gone || path == t.cluster.LogPath(name) || path == t.cluster.OutputPath(name) {
			continue
		}
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return nil
}
