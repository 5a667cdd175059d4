package host

import (
	"crypto/rand"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// alone is the Network and the Handler of a node without peers or clients.
type alone struct{ afterFlush func(now core.Time) }

func (alone) SetVersion(byte, core.Instance) {}
func (alone) SetPeers([]core.Peer)           {}
func (alone) Send([]core.Envelope)           { panic("a single node has no peer to send to") }
func (alone) BeforeFlush(core.Time)          {}
func (alone) Respond([]replica.Response)     {}

func (a alone) AfterFlush(now core.Time) core.Time {
	a.afterFlush(now)
	return core.Never
}

// newSingleHost returns the Host of a one-node cluster, which is not running yet.
func newSingleHost(t *testing.T, clock func() core.Time) *Host {
	t.Helper()
	d, err := osdisk.New(t.TempDir()) // a simulated disk is not safe for concurrent jobs
	require.NoError(t, err)
	protocol := core.Config{
		ClusterID: "c", Seats: []core.SeatConfig{{Name: "n0"}}, Seed: 1,
		LeasePeriod: core.DefaultLease, DiskTimeout: core.DefaultDiskTimeout, Alpha: core.DefaultAlpha,
	}
	cfg := replica.Config{Core: protocol, Dir: ".", Rand: func(b []byte) { _, _ = rand.Read(b) }}
	r, err := replica.Open(cfg, d, kvstore.New(kvstore.Options{}), clock())
	require.NoError(t, err)
	h := New(r, Config{Clock: clock, Yield: runtime.Gosched, MaxCalls: 10, MaxMessageBytes: 1000})
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}

// A clock reading must not be used for an input that arrived after it was taken. Otherwise a lease
// request that waits in the mailbox while the process is paused would be granted from the time
// before the pause.
func TestLoop_ReadsTheClockAfterTheDrain(t *testing.T) {
	var h *Host
	iterations, waiting := 0, 0
	h = newSingleHost(t, func() core.Time {
		if h != nil {
			iterations++
			h.mail.mu.Lock()
			waiting += len(h.mail.in.tasks)
			h.mail.mu.Unlock()
		}
		return sys.BootClock()
	})
	var sampled core.Time
	put := sys.BootClock()
	require.NoError(t, h.Do(func(_ *replica.Replica, now core.Time) {
		sampled = now
		h.Stop()
	}))
	require.NoError(t, h.Run(alone{}, alone{func(core.Time) {}}))
	require.Equal(t, 1, iterations, "one sample per drain")
	require.Zero(t, waiting, "the clock was read while an input still waited")
	require.Greater(t, sampled, put)
}

func TestLoop_DoesNotSeemStalledBeforeItsFirstIteration(t *testing.T) {
	const uptime = core.Time(time.Hour)
	require.Equal(t, uptime, newSingleHost(t, func() core.Time { return uptime }).LastIteration())
}

func TestLoop_ASingleNodeBecomesMasterWithoutAnyInput(t *testing.T) {
	h := newSingleHost(t, sys.BootClock)
	served := false
	stopOnceServing := func(now core.Time) {
		if h.replica.Status(now).Serving {
			served = true
			h.Stop()
		}
	}
	require.NoError(t, h.Run(alone{}, alone{stopOnceServing}))
	require.True(t, served)
	require.ErrorIs(t, h.Do(nil), ErrStopped)
}
