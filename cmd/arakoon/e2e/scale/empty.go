package scale

import (
	"context"
	"errors"
	"flag"
	"os"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// empty fills a cluster that keeps its whole log, and measures how long a follower takes to catch up
// after it has lost its disk.
func empty(f *flag.FlagSet) func(ctx context.Context, b *bench) error {
	keys := load.Keys{Value: 100}
	f.IntVar(&keys.Count, "keys", 2_000_000, "keys in the store, each written once")
	rounds := f.Int("rounds", 3, "how often the disk is lost")
	return func(ctx context.Context, b *bench) (err error) {
		t := catchupTrial{bench: b, keys: keys}
		if t.c, err = b.open("cluster", localcluster.Options{}); err != nil {
			return err
		}
		err = t.fillAndCheckpoint(ctx)
		for round := 0; round < *rounds && err == nil; round++ {
			err = t.fromNothing(ctx)
		}
		return err
	}
}

// fillAndCheckpoint writes all keys, and waits until the checkpoints of all nodes have them.
func (t *catchupTrial) fillAndCheckpoint(ctx context.Context) error {
	if _, err := harness.Up(ctx, t.c); err != nil {
		return err
	}
	if err := t.fill(ctx, t.c, t.keys); err != nil {
		return err
	}
	if err := harness.WaitHealthy(ctx, t.c); err != nil {
		return err
	}
	if err := down(t.c); err != nil { // a clean stop writes a checkpoint
		return err
	}
	_, err := harness.Up(ctx, t.c)
	return err
}

// fromNothing starts a follower on an empty disk.
func (t *catchupTrial) fromNothing(ctx context.Context) error {
	name, err := t.follower(ctx)
	if err != nil {
		return err
	}
	before, err := t.c.Brief(ctx, name)
	if err != nil {
		return err
	}
	home := t.c.Config().Node(name).Home
	if err := errors.Join(t.c.Kill(name), os.RemoveAll(home), os.Mkdir(home, 0o755), t.c.Start(name)); err != nil {
		return err
	}
	start := time.Now()
	return until(ctx, 15*time.Minute, name+" catches up", func(ctx context.Context) (bool, error) {
		p, err := t.c.Brief(ctx, name)
		if err != nil || p.Applied < before.Applied {
			return false, err
		}
		t.line("from_nothing keys=%d snapshots=%d seconds=%s", t.keys.Count, p.Snapshots.Installed, text(time.Since(start)))
		return true, nil
	})
}
