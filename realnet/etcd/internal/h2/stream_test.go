package h2

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// transferring waits until a stream has begun a transfer.
func (p port) transferring(conn *conn, id uint32) (st *stream) {
	nettest.Eventually(p.t, "the transfer begins", func() bool {
		conn.mu.Lock()
		defer conn.mu.Unlock()
		st = conn.streams[id]
		return st != nil && (st.receiving != nil || len(st.unsent) > 0)
	})
	return st
}

func TestStalledTransfers_AreResetAndTheirConnectionStaysOpen(t *testing.T) {
	// The test does not run in parallel, because another one waits for resetTime to expire.
	usual := resetTime
	t.Cleanup(func() { resetTime = usual })
	resetTime = nettest.Timeout

	p := newPort(t)
	raw, conn := p.dial()
	raw.Call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Limit: 1 << 20})
	raw.Send(callHeaders(3, pb.KV_Put_FullMethodName), frame(dataFrame, 0, 3, []byte{0, 0, 0x10, 0, 0}))
	p.transferring(conn, 1).abortResponse()
	raw.Await(resetFrame, 1)
	p.transferring(conn, 3).abortRequest()
	raw.Await(resetFrame, 3)
	p.AwaitAllReleased()

	raw.Send(appendWindowUpdate(nil, 0, 1<<20))
	raw.Call(5, pb.KV_Range_FullMethodName, &pb.RangeRequest{})
	raw.Await(dataFrame, 5)
}

func TestStalledResponse_KeepsItsMemoryUntilGRPCHasDroppedIt(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw, conn := p.dial()
	raw.Call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Limit: 16 << 20})
	st := p.transferring(conn, 1)
	conn.writer.writing.Lock() // as if the socket were full
	defer conn.writer.writing.Unlock()
	raw.Send(frame(resetFrame, 0, 1, make([]byte, 4)),
		callHeaders(3, pb.KV_Put_FullMethodName), frame(dataFrame, 0, 3, []byte{0, 0, 0x10, 0, 0}))
	p.transferring(conn, 3)
	require.Greater(t, p.Held("large_responses"), int64(16<<20))
	st.abortResponse()
	p.AwaitAllReleased()
}
