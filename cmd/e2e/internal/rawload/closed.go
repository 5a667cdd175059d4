package rawload

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// ClosedLoop describes a closed-loop workload, in which each client waits for a response before it
// sends its next request. Each client has its own connection to the master and reconnects after a
// failover. Failed requests are counted but do not stop the workload.
type ClosedLoop struct {
	Router   *Router
	Cluster  string // the cluster ID
	Clients  int
	Source   Source
	Seed     uint64 // seed of the random number generators passed to Source
	Recorder *load.Recorder
}

// Start starts the clients and returns immediately. They run until [load.Run.Stop] is called, ctx ends,
// or the Router fails to find a master.
func (w *ClosedLoop) Start(ctx context.Context) *load.Run {
	clients := make([]load.Requester, w.Clients)
	for i := range clients {
		clients[i] = &rawClient{
			session: session{router: w.Router, cluster: w.Cluster},
			source:  w.Source,
			rng:     rand.New(rand.NewPCG(w.Seed, uint64(i))),
		}
	}
	return load.Start(ctx, w.Recorder, clients)
}

// Run runs the clients until ctx ends, and then returns nil. It returns an error earlier if the
// Router fails to find a master.
func (w *ClosedLoop) Run(ctx context.Context) error {
	run := w.Start(ctx)
	run.Wait(ctx, math.MaxInt64)
	return run.Stop()
}

// Measure runs the clients for a warm-up period, and then returns the measurements of a further
// period of length d. It replaces w.Recorder. If the function during is not nil, Measure starts it
// in another goroutine after the warm-up, and waits for it to return.
func (w *ClosedLoop) Measure(ctx context.Context, warmUp, d time.Duration, during func()) (load.Window, error) {
	w.Recorder = load.NewRecorder()
	running, cancel := context.WithCancel(ctx)
	run := w.Start(running)
	var window load.Window
	var background sync.WaitGroup
	complete := run.Wait(ctx, warmUp)
	if complete {
		run.Take()
		if during != nil {
			background.Go(during)
		}
		complete = run.Wait(ctx, d)
		window = run.Take()
	}
	cancel()
	background.Wait()
	err := run.Stop()
	if !complete {
		return load.Window{}, cmp.Or(err, ctx.Err())
	}
	return window, err
}

// Wait sleeps for the duration d while a workload runs in another goroutine. It returns an error if
// ctx is done first, or if the workload stops early and sends its result on ended. The channel may
// be nil.
func Wait(ctx context.Context, d time.Duration, ended <-chan error) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case err := <-ended:
		return errors.Join(errors.New("the load ended too early"), err)
	}
}

// rawClient is one client of a ClosedLoop workload. It sends encoded requests directly, without the
// client library.
type rawClient struct {
	session
	source Source
	rng    *rand.Rand

	frame []byte // the encoded request to send next
	shape Shape  // layout of the expected response
}

// Prepare implements load.Requester.
func (c *rawClient) Prepare(ctx context.Context) error {
	if err := c.connect(ctx); err != nil {
		return err
	}
	c.frame, c.shape = c.source(c.frame[:0], c.rng)
	return nil
}

// Request implements load.Requester.
func (c *rawClient) Request(ctx context.Context) error {
	err := c.conn.Send(c.frame)
	if err == nil {
		err = c.conn.Receive(c.shape)
	}
	if err != nil && ctx.Err() == nil && needsReconnect(err) {
		c.lose()
	}
	return err
}

// Tolerates implements load.Requester.
func (c *rawClient) Tolerates(error) bool { return true }

// Close implements load.Requester.
func (c *rawClient) Close() { c.close() }
