package bucket

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStalledOperationsAreAbandonedButLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(time.Second)
		release := make(chan struct{})
		var started atomic.Int32
		for range 3 * maxOperations {
			err := c.do(c.context(), func(context.Context) error {
				started.Add(1)
				<-release
				return nil
			})
			require.ErrorContains(t, err, "has not responded for 1s")
		}
		require.EqualValues(t, maxOperations, started.Load())
		close(release)
		require.NoError(t, c.do(c.context(), func(context.Context) error { return nil }))
	})
}

func TestSlowOperationThatMakesProgressIsNotAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(time.Second)
		require.NoError(t, c.do(c.context(), func(ctx context.Context) error {
			for range 100 {
				time.Sleep(900 * time.Millisecond)
				reportProgress(ctx, 0, 0)
			}
			return nil
		}))
	})
}
