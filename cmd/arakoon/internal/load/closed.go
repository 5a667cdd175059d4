package load

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// Closed describes a closed-loop load of raw clients, each with its own connection to the master.
// A client that loses the master reconnects to the next one. Failed requests are counted, and do
// not end the load.
type Closed struct {
	Router   *Router
	Cluster  string // the cluster ID
	Clients  int
	Source   Source
	Seed     uint64 // seeds the random numbers that Source receives
	Recorder *Recorder
}

// Start starts the clients and returns immediately. They run until [Run.Stop] is called, ctx ends,
// or the Router fails to find a master.
func (w *Closed) Start(ctx context.Context) *Run {
	clients := make([]requester, w.Clients)
	for i := range clients {
		clients[i] = &rawClient{
			session: session{router: w.Router, cluster: w.Cluster},
			source:  w.Source,
			rng:     rand.New(rand.NewPCG(w.Seed, uint64(i))),
		}
	}
	return startRun(ctx, w.Recorder, clients)
}

// Run runs the clients until ctx ends, and then returns nil. It returns an error earlier if the
// Router fails to find a master.
func (w *Closed) Run(ctx context.Context) error {
	run := w.Start(ctx)
	<-run.ctx.Done()
	return run.Stop()
}

// Measure runs the clients for the duration warmUp and then for the duration d, and returns the
// window of the second period. It replaces w.Recorder. If during is not nil, Measure calls it in
// another goroutine at the start of the second period, and waits for it to return.
func (w *Closed) Measure(ctx context.Context, warmUp, d time.Duration, during func()) (Window, error) {
	w.Recorder = NewRecorder()
	run := w.Start(ctx)
	var window Window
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
	run.cancel()
	background.Wait()
	err := run.Stop()
	if !complete {
		return Window{}, cmp.Or(err, ctx.Err())
	}
	return window, err
}

// Wait waits for the duration d while a load runs in another goroutine, which sends its result to
// ended. It returns an error if the load or ctx ends first. The channel may be nil.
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

// rawClient is the requester of a Closed load.
type rawClient struct {
	session
	source Source
	rng    *rand.Rand

	frame []byte // the next request
	shape Shape  // the shape of its response
}

func (c *rawClient) prepare(ctx context.Context) error {
	if err := c.connect(ctx); err != nil {
		return err
	}
	c.frame, c.shape = c.source(c.frame[:0], c.rng)
	return nil
}

func (c *rawClient) request(ctx context.Context) error {
	err := c.conn.Send(c.frame)
	if err == nil {
		err = c.conn.Receive(c.shape)
	}
	if err != nil && ctx.Err() == nil && needsReconnect(err) {
		c.lose()
	}
	return err
}

func (c *rawClient) tolerates(error) bool { return true }
