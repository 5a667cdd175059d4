package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// aimGap is the aim for the median, over all changes, of the longest time without an
// acknowledged update. That for the longest of all is a lease period.
const aimGap = 50 * time.Millisecond

// change is one command: a machine goes, one comes, or both.
type change struct{ out, in string }

// theMaster as change.out is whichever node leads then.
const theMaster = "the master"

// plan is the life of one cluster.
type plan struct {
	name       string
	layout     localcluster.Options
	datacentre string // of the machines that come; in the end it must prove everything
	changes    []change
}

var plans = []plan{
	{name: "replace", changes: []change{{"arakoon_0", "new_0"}, {"arakoon_1", "new_1"}, {"arakoon_2", "new_2"}}},
	{name: "grow", layout: localcluster.Options{Nodes: 1},
		changes: []change{{in: "new_0"}, {in: "new_1"}, {in: "new_2"}, {in: "new_3"}, {out: "new_1"}, {out: theMaster}}},
	{name: "move", datacentre: "north", changes: []change{{"arakoon_2", "new_0"}, {"arakoon_3", "new_1"}},
		layout: localcluster.Options{Nodes: 4, Datacentres: []string{"east", "east", "west", "west"},
			Settings: []localcluster.Setting{{Key: "quorum_rule", Value: "locality"}}}},
}

// changing is one run of Members.
type changing struct {
	*torture // of the plan that is played
	o        options

	gaps                                 []time.Duration
	acked, refused, lost, stale, unknown int64
	found                                error
}

// Members is the verb that changes the members of clusters under load.
func Members(ctx context.Context, args []string) error {
	var c changing
	f := flag.NewFlagSet("members", flag.ContinueOnError)
	c.o.flags(f, 16)
	only := f.String("only", "", "play one `part`: replace (all three machines), grow (1, 3, 5, 3 voters) or move (a datacentre)")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(plans), func(p plan) bool { return *only != "" && p.name != *only })
	if len(chosen) == 0 {
		return fmt.Errorf("there is no part %q: %w", *only, harness.ErrUsage)
	}
	return c.o.play(ctx, func() error { return c.run(ctx, chosen) })
}

func (c *changing) run(ctx context.Context, chosen []plan) error {
	for _, p := range chosen {
		if err := c.play(ctx, p); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		cs := c.load.counters
		c.acked, c.lost, c.stale = c.acked+cs.acks, c.lost+cs.lost, c.stale+cs.stale
		c.refused, c.unknown = c.refused+c.load.refused.Load(), c.unknown+c.load.unknown.Load()
		c.found = errors.Join(c.found, c.findings(judge(c.histories, c.o.Dir)), c.load.unserved())
	}
	median, longest := spread(c.gaps)
	fmt.Printf("changes=%d refused=%d lost=%d gap_median_ms=%d gap_max_ms=%d stale=%d unknown=%d acked=%d aims=%s\n", len(c.gaps), c.refused,
		c.lost, median.Milliseconds(), longest.Milliseconds(), c.stale, c.unknown, c.acked, aims(median <= aimGap && longest <= c.lease))
	return c.found
}

// play founds a cluster and changes it. Its clients are told of the founders only.
func (c *changing) play(ctx context.Context, p plan) (err error) {
	if c.torture, err = prepare(&c.o, p.name, c.o.Binary, p.layout); err != nil {
		return err
	}
	c.planned, c.load.timeout, c.load.cfg = len(p.changes), patience, c.cluster.ClientConfig()
	if err := c.all(func() error { return c.disturb(ctx, p) }); err != nil {
		return err
	}
	if p.datacentre != "" {
		if err := c.prove(ctx, p.datacentre); err != nil {
			return err
		}
	}
	return c.verify(ctx)
}

func (c *changing) disturb(ctx context.Context, p plan) error {
	page, err := c.cluster.Brief(ctx, c.cluster.Names()[0])
	if err != nil {
		return err
	}
	if err := c.cluster.Set(localcluster.Setting{Key: "cluster_incarnation", Value: page.Cluster}); err != nil {
		return err
	}
	for _, ch := range p.changes {
		if err := c.round(p.name, func(ctx context.Context) (string, error) { return c.change(ctx, ch, p.datacentre) }); err != nil {
			return err
		}
	}
	return nil
}

// change gives one command, and kills the old machine the moment that it is done.
func (c *changing) change(ctx context.Context, ch change, datacentre string) (said string, err error) {
	if ch.out == theMaster {
		if ch.out, err = c.cluster.WaitMaster(ctx); err != nil {
			return "", err
		}
	}
	c.load.acks.longestGap()
	if err := c.switchOn(ctx, ch.in, datacentre); err != nil {
		return "", err
	}
	if _, err := c.command(ctx, ch.args()...); err != nil {
		return "", err
	}
	if err := c.switchOff(ch.out); err != nil {
		return "", err
	}
	if _, err := since(ctx, time.Now(), c.load.acks.watch()); err != nil {
		return "", err
	}
	gap := c.load.acks.longestGap()
	c.gaps = append(c.gaps, gap)
	return fmt.Sprintf("%s; gap %d ms", strings.Join(ch.args(), " "), gap.Milliseconds()), c.allVote(ctx)
}

func (ch change) args() []string {
	switch {
	case ch.out == "":
		return []string{"member", "add", ch.in}
	case ch.in == "":
		return []string{"member", "remove", ch.out}
	default:
		return []string{"member", "replace", ch.out, ch.in}
	}
}

// switchOn starts a new machine, if there is one, and waits until it answers.
func (c *changing) switchOn(ctx context.Context, name, datacentre string) error {
	if name == "" {
		return nil
	}
	if err := errors.Join(c.cluster.Add(name, datacentre), c.cluster.Start(name)); err != nil {
		return err
	}
	return c.until(ctx, func() error {
		_, err := c.cluster.Brief(ctx, name)
		return err
	})
}

func (c *changing) switchOff(name string) error {
	if name == "" {
		return nil
	}
	c.load.killed.Store(name, true)
	return errors.Join(c.cluster.Kill(name), c.cluster.Drop(name))
}

// allVote wants the machines that run to be the voters, and healthy.
func (c *changing) allVote(ctx context.Context) error {
	ids, err := c.memberIDs(ctx)
	if err != nil {
		return err
	}
	got, want := slices.Sorted(maps.Keys(ids)), slices.Sorted(slices.Values(c.cluster.Names()))
	if !slices.Equal(got, want) {
		return fmt.Errorf("the command is done, and the voters are %v instead of %v", got, want)
	}
	return c.healthy(ctx)
}
