package guard

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/admission"
)

func newTestGate() (*Gate, *bytes.Buffer) {
	var log bytes.Buffer
	return NewGate(admission.Limits{Memory: admission.MinMemory, Processors: 1}, slog.New(slog.NewTextHandler(&log, nil))), &log
}

func openAs(g *Gate, user string) *Account {
	return g.Open(user, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, func() bool { return true })
}

func requireNothingHeld(t *testing.T, g *Gate) {
	for _, pool := range g.Stats() {
		require.Zero(t, pool.Held, pool.Name)
		require.Zero(t, pool.Waiting, pool.Name)
	}
}

// scanEntries reports a read of the given number of entries to m, and returns how many it visited.
func scanEntries(m *Meter, entries int, bytes int64) (visited int) {
	for visited < entries && m.Work(admission.EntryWork+bytes) && m.Hold(bytes) {
		visited++
	}
	return visited
}

func TestGate_AStalledTransferIsEndedAndLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, log := newTestGate()
		all := g.MaxClaim(admission.Responses)
		stalled := openAs(g, "slow").NewClaim(admission.Responses)
		require.NoError(t, stalled.Acquire(t.Context(), all))
		stalled.BeginTransfer(stalled.Release)
		time.Sleep(time.Hour)
		require.Equal(t, all, stalled.Size(), "nobody is waiting")

		began := time.Now()
		other := openAs(g, "other").NewClaim(admission.Responses)
		require.NoError(t, other.Acquire(t.Context(), all))
		require.Equal(t, admission.StallTime, time.Since(began))
		other.Release()
		time.Sleep(stallCheckInterval)
		require.Contains(t, log.String(), `client="user slow"`)
		requireNothingHeld(t, g)
	})
}

func TestRead_ConcurrentReadsThatOutgrowTheMemoryAllComplete(t *testing.T) {
	g, _ := newTestGate()
	const entries, entryBytes = 2000, 10_000 // two results fit at a time
	var visited atomic.Int64
	var wg sync.WaitGroup
	const reads = 40
	for k := range reads {
		wg.Go(func() {
			last := 0
			claim, err := openAs(g, string(rune('a'+k%3))).Read(t.Context(), 0, func(m *Meter) {
				last = scanEntries(m, entries, entryBytes)
				visited.Add(int64(last))
			})
			if assert.NoError(t, err) {
				assert.Equal(t, entries, last)
				assert.EqualValues(t, entries*entryBytes, claim.Size())
			}
			claim.Release()
		})
	}
	wg.Wait()
	require.Less(t, visited.Load(), int64(4*reads*entries), "repeated attempts waste a bounded amount of work")
	requireNothingHeld(t, g)
}

func TestRead_StopsWhenTheCallerLeaves(t *testing.T) {
	g, _ := newTestGate()
	ctx, cancel := context.WithCancel(t.Context())
	visited := 0
	_, err := openAs(g, "a").Read(ctx, 0, func(m *Meter) {
		scanEntries(m, 100_000, 1)
		cancel()
		visited = scanEntries(m, 1_000_000, 1)
	})
	require.ErrorIs(t, err, context.Canceled)
	require.LessOrEqual(t, visited, admission.Quantum/admission.EntryWork)
	requireNothingHeld(t, g)
}

func TestRead_AResultThatCanNeverFitIsRefusedAndLogged(t *testing.T) {
	g, log := newTestGate()
	_, err := openAs(g, "a").Read(t.Context(), 0, func(m *Meter) { scanEntries(m, 1000, 1<<20) })
	require.ErrorIs(t, err, admission.ErrTooLarge)
	require.Contains(t, log.String(), "does not fit")
	requireNothingHeld(t, g)
}

func TestRead_AShortScanPassesEndlessScansOfTheSameConnection(t *testing.T) {
	g, _ := newTestGate()
	account := openAs(g, "kubernetes")
	ctx, cancel := context.WithCancel(t.Context())
	var begun, wg sync.WaitGroup
	for range 100 {
		begun.Add(1)
		begin := sync.OnceFunc(begun.Done)
		wg.Go(func() {
			_, _ = account.Read(ctx, 0, func(m *Meter) {
				defer begin()
				for k := 0; m.Work(admission.EntryWork); k++ {
					if k == 2*admission.ShortScanWork/admission.EntryWork {
						begin()
					}
				}
			})
		})
	}
	begun.Wait()
	claim, err := account.Read(t.Context(), 0, func(m *Meter) { scanEntries(m, 5000, 100) })
	require.NoError(t, err)
	claim.Release()
	cancel()
	wg.Wait()
	requireNothingHeld(t, g)
}

func TestRead_OneHugeStepTakesNoTurnOfTheShortScans(t *testing.T) {
	for name, step := range map[string]func(*Meter, int64) bool{"Work": (*Meter).Work, "Expect": (*Meter).Expect} {
		t.Run(name, func(t *testing.T) {
			g, _ := newTestGate()
			_, err := openAs(g, "a").Read(t.Context(), 0, func(m *Meter) {
				require.True(t, step(m, admission.ShortScanWork+1))
				require.Equal(t, admission.LongScans, m.needs)
			})
			require.NoError(t, err)
			requireNothingHeld(t, g)
		})
	}
}

func TestClaim_ItsPartsStayInItsPoolAndAreReleasedSeparately(t *testing.T) {
	g, _ := newTestGate()
	all := g.MaxClaim(admission.Responses)
	whole := openAs(g, "alice").NewClaim(admission.Responses)
	other := openAs(g, "bob").NewClaim(admission.Responses)
	require.True(t, whole.Resize(all))
	first := whole.Split(100)
	rest := whole.Split(all)
	require.Equal(t, []int64{100, all - 100, 0}, []int64{first.Size(), rest.Size(), whole.Size()})
	rest.Release()
	require.False(t, other.Resize(all))
	first.Release()
	require.True(t, other.Resize(all))
	other.Release()
	requireNothingHeld(t, g)
}
