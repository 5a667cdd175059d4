package rawload

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// failurePause is how long a client of Calls waits after a failed request.
const failurePause = 20 * time.Millisecond

// Calls is a closed-loop load whose requests are made by a function of the caller.
type Calls struct {
	Clients int
	// Rate limits the requests per second of all clients together. Zero means no limit. Clients
	// that have fallen behind this rate send without a pause until they have caught up.
	Rate float64
	// Request sends one request of a client, and waits for the response. An error that wraps
	// ErrWrong ends the Run. Other errors are counted as failures.
	Request func(ctx context.Context, client int) error
}

// Start starts the clients and returns immediately. They run until [load.Run.Stop] is called or ctx ends.
func (c Calls) Start(ctx context.Context) *load.Run {
	start := time.Now()
	var sent atomic.Int64
	clients := make([]load.Requester, c.Clients)
	for i := range clients {
		clients[i] = &caller{calls: c, id: i, start: start, sent: &sent}
	}
	return load.Start(ctx, load.NewRecorder(), clients)
}

// caller is one client of Calls.
type caller struct {
	calls  Calls
	id     int
	start  time.Time
	sent   *atomic.Int64 // the requests of all clients
	failed bool          // whether the last request failed
}

// Prepare implements load.Requester.
func (c *caller) Prepare(ctx context.Context) error {
	var pause time.Duration
	if c.calls.Rate > 0 {
		due := float64(c.sent.Add(1)-1) / c.calls.Rate * float64(time.Second)
		pause = time.Duration(due) - time.Since(c.start)
	}
	if c.failed {
		pause = max(pause, failurePause)
	}
	if pause <= 0 {
		return nil
	}
	return Wait(ctx, pause, nil)
}

// Request implements load.Requester.
func (c *caller) Request(ctx context.Context) error {
	err := c.calls.Request(ctx, c.id)
	c.failed = err != nil
	return err
}

// Tolerates implements load.Requester.
func (c *caller) Tolerates(err error) bool { return !errors.Is(err, load.ErrWrong) }

// Close implements load.Requester.
func (c *caller) Close() {}
