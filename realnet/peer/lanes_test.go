package peer

import (
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func addressed(to core.Incarnation, msg core.Message) core.Envelope {
	return core.Envelope{To: 1, ToInc: to, Version: core.Version, Msg: msg}
}

func largeAccept(size int) *core.Accept {
	return &core.Accept{Values: []core.Value{make(core.Value, size)}}
}

// bytesBeforeRenew starts to send a large Accept on near, and sends a Renew when a part of it has
// been read from far. It returns the number of bytes that arrive between that time and the Renew.
func bytesBeforeRenew(t *testing.T, near, far net.Conn) int64 {
	e := oneEndpoint(t)
	p := e.Peer("n1")
	e.wg.Go(func() { _ = p.serve(near, core.Version) })
	defer func() { _ = far.Close() }()
	require.NoError(t, far.SetDeadline(time.Now().Add(nettest.Timeout)))
	nettest.Eventually(t, "connection", p.Connected)
	e.Send([]core.Envelope{addressed(ownIncarnation, largeAccept(16<<20))})

	const limit = 1 << 30
	counted := &io.LimitedReader{R: far, N: limit}
	r := frame.NewReader(counted, frame.MaxBody)
	for limit-counted.N < 4<<20 {
		_, err := r.Next(core.Version)
		require.NoError(t, err)
	}
	time.Sleep(20 * time.Millisecond) // lets the writer fill the buffers, and cannot cause a failure
	before := counted.N
	e.Send([]core.Envelope{addressed(ownIncarnation, &core.Renew{})})
	for {
		msgs, err := r.Next(core.Version)
		require.NoError(t, err)
		envs, err := frame.Envelopes(nil, msgs, 0, 1)
		require.NoError(t, err)
		if len(envs) > 0 && envs[0].Msg.Kind() == core.KindRenew {
			return before - counted.N
		}
	}
}

// A net.Pipe has no buffer. Like a TLS connection, it is written only by the writer goroutine.
func TestLanes_ARenewDoesNotWaitInTheQueue(t *testing.T) {
	near, far := net.Pipe()
	require.Less(t, bytesBeforeRenew(t, near, far), int64(3*frame.FragmentSize))
}

func TestLanes_ARenewDoesNotWaitInTheSocket(t *testing.T) {
	l := nettest.Listen(t, "127.0.0.1:0")
	near, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	far, err := l.Accept()
	require.NoError(t, err)
	require.NoError(t, far.(*net.TCPConn).SetReadBuffer(128<<10))
	require.Less(t, bytesBeforeRenew(t, near, far), int64(1<<20))
}

// queued adds messages to q and returns q.
func queued(t *testing.T, q *frame.Queue, envs ...core.Envelope) *frame.Queue {
	for i := range envs {
		require.NoError(t, q.Add(&envs[i]))
	}
	q.Flush()
	return q
}

func writeAll(t *testing.T, conn net.Conn, q *frame.Queue) {
	for q.Len() > 0 {
		_, err := conn.Write(q.Next(nil))
		require.NoError(t, err)
	}
}

func (e *endpoint) awaitKinds(t *testing.T, want ...core.MessageKind) {
	t.Helper()
	nettest.Eventually(t, "delivery", func() bool {
		return slices.EqualFunc(e.received(), want, func(e core.Envelope, k core.MessageKind) bool { return e.Msg.Kind() == k })
	})
}

func TestLanes_ARenewDoesNotWaitInTheReader(t *testing.T) {
	e := oneEndpoint(t)
	conn := connectAs(t, e)
	q := queued(t, frame.NewQueue(core.Version, frame.MaxBody), addressed(ownIncarnation, largeAccept(1<<20)))
	first := q.Next(nil)
	queued(t, q, addressed(ownIncarnation, &core.Renew{}))
	_, err := conn.Write(append(first, q.Next(nil)...))
	require.NoError(t, err)
	e.awaitKinds(t, core.KindRenew)
	writeAll(t, conn, q)
	e.awaitKinds(t, core.KindRenew, core.KindAccept)
}

// The Renew proves the connection in the middle of a frame whose start was discarded.
func TestLanes_FragmentsOfUnprovenConnectionsAreDiscarded(t *testing.T) {
	e := oneEndpoint(t)
	conn := connectAs(t, e)
	unproven := addressed(core.Incarnation{}, largeAccept(3*frame.FragmentSize))
	q := frame.NewQueue(core.Version, frame.MaxBody)
	writeAll(t, conn, queued(t, q, unproven))
	_, err := conn.Write(queued(t, q, unproven).Next(nil))
	require.NoError(t, err)
	writeAll(t, conn, queued(t, q, addressed(ownIncarnation, &core.Renew{})))
	writeAll(t, conn, queued(t, q, chosen(1, 0, 1)))
	e.awaitKinds(t, core.KindRenew, core.KindChosen)
}
