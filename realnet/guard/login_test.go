package guard

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Limit: Wrong passwords
func TestCheckPassword_AFloodIsLimitedAndOthersOvertakeIt(t *testing.T) {
	for _, c := range []struct{ cost, interval time.Duration }{{20 * time.Millisecond, 100 * time.Millisecond}, {300 * time.Millisecond, 600 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			g, _ := newTestGate()
			from := func(host byte) *Account {
				return g.Open(command.Anonymous, &net.TCPAddr{IP: net.IPv4(192, 0, 2, host)}, func() bool { return false })
			}
			ctx, stop := context.WithCancel(context.Background())
			var flood sync.WaitGroup
			var guesses atomic.Int64
			for i := range 200 {
				flood.Go(func() {
					for ctx.Err() == nil {
						account := from(byte(1 + i%2))
						_, _ = account.CheckPassword(ctx, func() bool { guesses.Add(1); time.Sleep(c.cost); return false }) // fails after stop
						account.Close()
					}
				})
			}
			time.Sleep(100*c.interval - time.Millisecond)
			require.EqualValues(t, 100, guesses.Load())

			began := time.Now()
			var logins sync.WaitGroup
			for range 1000 {
				logins.Go(func() {
					correct, err := from(3).CheckPassword(ctx, func() bool { time.Sleep(10 * time.Microsecond); return true })
					assert.NoError(t, err)
					assert.True(t, correct)
				})
			}
			logins.Wait()
			require.Less(t, time.Since(began), 3*c.interval)

			stop()
			flood.Wait()
			time.Sleep(c.interval)
			requireNothingHeld(t, g)
		})
	}
}
