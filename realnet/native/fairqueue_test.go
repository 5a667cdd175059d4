package native

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Connections that ask for little go before all that ask for much, however many they are.
//
// Limit: Total size of updates in flight
func TestFairQueue_SmallUpdatesGoFirst(t *testing.T) {
	const large, small = 7 << 20, 300
	v := &Server{}
	q := &v.fairQueue
	require.NoError(t, q.enter(newSession(v, nil), large), "it is larger than the bound, and alone")
	for range 40 {
		require.NotNil(t, q.join(newSession(v, nil), large))
	}
	regular := newSession(v, nil)
	for range 10 {
		turn := q.join(regular, small)
		q.leave(large)
		requireCome(t, turn)
		require.Equal(t, large+small, q.inFlight)
		q.leave(small)
	}
}

// A client that connects for each update could else keep all others waiting for ever.
func TestFairQueue_LargeUpdatesDoNotStarve(t *testing.T) {
	v := &Server{}
	q := &v.fairQueue
	require.NoError(t, q.enter(newSession(v, nil), maxCostInFlight))
	much := q.join(newSession(v, nil), 10*maxCostInFlight)
	for range 30 {
		if q.inFlight > maxCostInFlight {
			break
		}
		q.join(newSession(v, nil), maxCostInFlight)
		q.leave(maxCostInFlight)
	}
	requireCome(t, much)
}

func requireCome(t *testing.T, turn *waiter) {
	t.Helper()
	select {
	case <-turn.ready:
	default:
		t.Fatal("its turn hasn't come")
	}
}

func TestFairQueue_AClosedSessionLeavesTheQueue(t *testing.T) {
	v := &Server{}
	q := &v.fairQueue
	require.NoError(t, q.enter(newSession(v, nil), maxCostInFlight))
	gone := newSession(v, anyConn())
	gone.kill()
	require.ErrorIs(t, q.enter(gone, 1), replica.ErrBusy)
	q.leave(maxCostInFlight)
	require.Zero(t, q.inFlight)
	require.Empty(t, q.waiting)
}

// flood is a connection whose client sends without end.
type flood struct {
	net.Conn
	read int
}

func (f *flood) Read(b []byte) (int, error) {
	f.read += len(b)
	return len(b), nil
}

func (f *flood) CloseWrite() error { return nil }

// A connection that is refused, and goes on sending, takes the processors from nobody: one at a time is
// read out.
func TestServer_DrainsOneClientAtATime(t *testing.T) {
	v := &Server{}
	first := &flood{Conn: anyConn()}
	v.linger(first)
	require.Greater(t, first.read, 32<<20, "its last request may be as large as that")
	v.drainMu.Lock()
	began := time.Now()
	second := &flood{Conn: anyConn()}
	v.linger(second)
	require.LessOrEqual(t, second.read, 2*lingerBytes)
	require.GreaterOrEqual(t, time.Since(began), lingerTime*9/10, "it has a moment to take its response")
}

// Sequences of many steps go one at a time, though their bytes are few.
func TestFairQueue_GuessesWhatALargeSequenceCosts(t *testing.T) {
	long := wire.AppendUpdate(nil, command.Sequence{Updates: slices.Repeat([]command.Update{command.Delete{Key: "k"}}, command.MaxSteps-1)})
	require.Less(t, len(long), maxCostInFlight/4)
	require.Greater(t, maxCost(long), maxCostInFlight)
	require.Less(t, maxCost(wire.AppendUpdate(nil, command.Set{Key: "k", Value: make([]byte, 1<<20)})), maxCostInFlight/2)
}
