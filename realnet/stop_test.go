package realnet

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// Masters stop cleanly under load, one after the other. Every update must have a known outcome.
func TestStop_LosesNoResponse(t *testing.T) {
	t.Parallel()
	rounds := 8
	if testing.Short() {
		rounds = 3
	}
	tr := newTrio(t, 3, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 8*nettest.Timeout) // an update that is cut off has an unknown outcome
	defer cancel()
	var over atomic.Bool
	var wg sync.WaitGroup
	acknowledged := make([]atomic.Int64, 16)
	defer wg.Wait()
	defer over.Store(true)
	for w := range acknowledged {
		c := tr.newClient()
		wg.Go(func() {
			for !over.Load() && assert.NoError(t, c.Set(ctx, "k", []byte("v"))) {
				acknowledged[w].Add(1)
			}
			_ = c.Close() // every response has been read
		})
	}
	for range rounds {
		tr.awaitReadyFollowers()
		m := tr.master()
		// Stop gives clients only stopGrace to find the new master, which a busy machine can exceed. The
		// test therefore takes the first step of Stop itself, and waits until every client has moved.
		require.NoError(t, tr.servers[m].Await(ctx, tr.servers[m].prepareStop))
		for w := range acknowledged {
			before := acknowledged[w].Load()
			tr.await("the new master serves the client", func() bool {
				return acknowledged[w].Load() > before+1 || t.Failed()
			})
		}
		began := time.Now()
		tr.halt(m)
		require.GreaterOrEqual(t, time.Since(began), stopGrace, "the node must keep responding to its clients")
		tr.start(m)
	}
}
