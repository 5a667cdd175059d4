//go:build e2e

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// shortTimeout limits operations in tests that crash or pause nodes. It keeps a paused node
	// from blocking a client for the whole round.
	shortTimeout = time.Second
	// longTimeout limits operations in tests in which the cluster should stay available.
	longTimeout = 10 * time.Second
	// operationInterval is the average pause between two operations of a client.
	operationInterval = 8 * time.Millisecond
	// reconnectInterval is the additional pause of a client that reconnects for each operation.
	reconnectInterval = 40 * time.Millisecond
)

type workloadOptions struct {
	config  client.Config
	clients int
	// reconnecting is the number of clients that open a new connection for each operation.
	reconnecting int
	// timeout limits each operation, including the client's retries.
	timeout time.Duration
}

// workload is a set of clients that read and write continuously and record the results.
type workload struct {
	*consistency.Workload
	workloadOptions
	seed   uint64
	paused atomic.Bool

	// refused counts operations that certainly were not executed, although the client retried
	// until its timeout.
	refused atomic.Int64
	// unknown counts operations that may or may not have been executed.
	unknown atomic.Int64
	// stoppedNodes is the set of names of nodes that may cause unknown outcomes, because the test
	// has stopped them.
	stoppedNodes sync.Map

	mu sync.Mutex
	// failures holds the errors that stoppedNodes does not explain.
	failures []error

	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// start starts the clients. It may be called again after stop.
func (w *workload) start(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w.cancel = cancel
	t.Cleanup(w.stop)
	for id := range w.clients {
		c, err := client.New(w.config)
		require.NoError(t, err)
		w.wg.Go(func() { w.runClient(ctx, id, c) })
	}
}

// runClient performs operations until ctx ends, and then closes its client.
func (w *workload) runClient(ctx context.Context, id int, c *client.Client) {
	rng := rand.New(rand.NewPCG(w.seed, uint64(id)))
	for ctx.Err() == nil {
		if !w.paused.Load() {
			if _, err := w.Operate(consistency.Native{Client: c}, id, rng, w.timeout); err != nil {
				w.countFailure(err)
			}
		}
		if id < w.reconnecting {
			_ = c.Close()
			c, _ = client.New(w.config) // start has validated the configuration.
			time.Sleep(reconnectInterval)
		}
		time.Sleep(operationInterval/2 + time.Duration(rng.Int64N(int64(operationInterval))))
	}
	_ = c.Close()
}

// stop stops the clients and waits for their operations in flight.
func (w *workload) stop() {
	w.cancel()
	w.wg.Wait()
}

// countFailure counts an operation that got no response from the store.
func (w *workload) countFailure(err error) {
	if consistency.NotExecuted(err) {
		w.refused.Add(1)
	} else {
		w.unknown.Add(1)
		if w.causedByStoppedNode(err) {
			return
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures = append(w.failures, err)
}

// causedByStoppedNode reports whether err is a broken connection to one of stoppedNodes.
func (w *workload) causedByStoppedNode(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return false
	}
	for name := range w.stoppedNodes.Range {
		if strings.HasPrefix(fmt.Sprint(e.Cause), name.(string)) {
			return true
		}
	}
	return false
}

// checkAvailable returns the errors of the operations that were refused, and of those whose outcome
// a running node left unknown.
func (w *workload) checkAvailable() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.failures...)
}
