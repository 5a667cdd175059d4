package server

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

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
		tr.halt(m)
		for w := range acknowledged {
			before := acknowledged[w].Load()
			tr.await("the new master serves the client", func() bool {
				return acknowledged[w].Load() > before+1 || t.Failed()
			})
		}
		tr.start(m)
	}
}
