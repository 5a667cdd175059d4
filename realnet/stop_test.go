package realnet

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// Masters stop cleanly under load, one after the other. Every update must have a known outcome.
func TestStop_LosesNoResponse(t *testing.T) {
	tr := newTrio(t, 3, nil)
	tr.master()
	ctx, cancel := context.WithTimeout(context.Background(), 8*nettest.Timeout) // an update that is cut off has an unknown outcome
	defer cancel()
	var over atomic.Bool
	var wg sync.WaitGroup
	errs := make([]error, 16)
	for w := range errs {
		c := tr.newClient()
		wg.Go(func() {
			for errs[w] == nil && !over.Load() {
				errs[w] = c.Set(ctx, "k", []byte("v"))
			}
			_ = c.Close() // every response has been read
		})
	}
	for range 8 {
		m := tr.master()
		tr.halt(m)
		tr.start(m)
	}
	over.Store(true)
	wg.Wait()
	for _, err := range errs {
		require.NotErrorIs(t, err, client.ErrOutcomeUnknown)
	}
}
