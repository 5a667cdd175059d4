package scale

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// Times that no healthy cluster needs.
const (
	patience  = time.Minute
	stopGrace = 3 * time.Minute
)

// bench is what every trial has.
type bench struct {
	harness.Lab
	figures
	progress io.Writer
	seed     uint64
	start    time.Time
	more     string // figures for the last line, each with a blank behind it
}

// say prints progress.
func (b *bench) say(format string, args ...any) {
	fmt.Fprintf(b.progress, "%8.1fs  %s\n", time.Since(b.start).Seconds(), fmt.Sprintf(format, args...))
}

// open makes a cluster in a subfolder, without starting it.
func (b *bench) open(name string, o localcluster.Options) (*localcluster.Cluster, error) {
	o.StopGrace = stopGrace
	return b.Open(name, o)
}

// down stops every node cleanly, all at once.
func down(c *localcluster.Cluster) error {
	errs := make([]error, len(c.Names()))
	var wg sync.WaitGroup
	for i, name := range c.Names() {
		wg.Go(func() { errs[i] = c.Stop(name) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// router finds a cluster's master for the load.
func (b *bench) router(c *localcluster.Cluster) *load.Router {
	r := load.NewRouter(func(ctx context.Context) (string, error) {
		name, err := harness.WaitMaster(ctx, c)
		if err != nil {
			return "", err
		}
		return c.Address(name), nil
	})
	r.Dialer = c.Dialer()
	return r
}

// closed measures clients that wait for their answers, after a warm-up.
func (b *bench) closed(ctx context.Context, c *localcluster.Cluster, clients int, source load.Source, warm, d time.Duration) (load.Window, error) {
	return b.closedAt(ctx, b.router(c), c.Config().ClusterID, clients, source, warm, d)
}

func (b *bench) closedAt(ctx context.Context, router *load.Router, cluster string, clients int, source load.Source, warm, d time.Duration) (load.Window, error) {
	w := load.Closed{Router: router, Cluster: cluster, Clients: clients, Source: source, Seed: b.seed}
	return w.Measure(ctx, warm, d, nil)
}

// until looks every few milliseconds whether something has become true.
func until(ctx context.Context, limit time.Duration, what string, done func(ctx context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	const every = 5 * time.Millisecond
	for {
		ok, err := done(ctx)
		if ok {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("%s: not within %v", what, limit), err)
		case <-time.After(every):
		}
	}
}

// rng is a fresh stream of the seed.
func (b *bench) rng() *rand.Rand { return rand.New(rand.NewPCG(b.seed, 99)) }

// failures says how many requests of a window failed and why, if any did.
func failures(w *load.Window) string {
	if w.Failed == 0 {
		return ""
	}
	return fmt.Sprintf("  %d failed: %v", w.Failed, w.Why)
}
