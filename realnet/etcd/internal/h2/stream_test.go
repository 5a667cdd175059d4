package h2

import (
	"bytes"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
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
	t.Parallel()
	p := newPort(t)
	raw, conn := p.dial()
	raw.Call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Limit: 1 << 20})
	raw.Send(callHeaders(3, pb.KV_Put_FullMethodName), frame(dataFrame, 0, 3, []byte{0, 0, 0x10, 0, 0}))
	p.transferring(conn, 1).abortResponse()
	raw.Await(resetFrame, 1)
	p.transferring(conn, 3).abortRequest()
	raw.Await(resetFrame, 3)
	p.AwaitAllReleased()

	raw.Send(appendFrame(nil, http2.FrameWindowUpdate, 0, 1<<20))
	raw.Call(5, pb.KV_Range_FullMethodName, &pb.RangeRequest{})
	raw.Await(dataFrame, 5)
}

func TestResponse_ItsHeaderDoesNotWaitForTheConnectionsWindow(t *testing.T) {
	t.Parallel()
	raw, _ := newPort(t).dial()
	raw.Call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Limit: 1 << 20})
	for received := 0; received < defaultWindowBytes; {
		received += len(raw.Await(dataFrame, 1))
	}
	raw.Call(3, pb.KV_Range_FullMethodName, &pb.RangeRequest{})
	raw.Await(headersFrame, 3)
}

func TestResponse_FollowsTheClientsWindowsAndKeepsItsMemoryUntilTheReset(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw, conn := p.dial()
	initialWindow := func(n byte) []byte { return frame(settingsFrame, 0, 0, []byte{0, 4, 0, 0, 0, n}) }
	raw.Send(initialWindow(0))
	raw.Call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Limit: 16 << 20})
	raw.Await(headersFrame, 1)
	raw.Send(initialWindow(7))
	require.Len(t, raw.Await(dataFrame, 1), 7)
	raw.Send(initialWindow(2), appendFrame(nil, http2.FrameWindowUpdate, 1, 8))
	require.Len(t, raw.Await(dataFrame, 1), 3)
	raw.Send(appendFrame(nil, http2.FrameWindowUpdate, 1, 1<<30))
	for received := 10; received < defaultWindowBytes; {
		received += len(raw.Await(dataFrame, 1))
	}
	raw.Send(appendFrame(nil, http2.FrameWindowUpdate, 0, 5))
	require.Len(t, raw.Await(dataFrame, 1), 5)

	require.Greater(t, p.Held("large_responses"), int64(16<<20))
	raw.Send(appendFrame(nil, http2.FrameRSTStream, 1, 0))
	p.AwaitAllReleased()
	conn.mu.Lock()
	defer conn.mu.Unlock()
	require.Zero(t, conn.writer.withData.Len())
}

func TestStreams_AreLimitedAndRapidResetsLeaveNothingBehind(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw, _ := p.dial()
	id := uint32(1)
	for ; id < 4000; id += 4 {
		raw.Send(callHeaders(id, pb.KV_Put_FullMethodName), appendFrame(nil, http2.FrameRSTStream, id, 0),
			postHeaders(id+2, ""), appendFrame(nil, http2.FrameRSTStream, id+2, 0))
	}
	for range testConfig.MaxStreams + 1 {
		id += 2
		raw.Send(postHeaders(id, ""))
	}
	require.EqualValues(t, http2.ErrCodeRefusedStream, raw.Await(resetFrame, id)[3])
	require.NoError(t, raw.Close())
	p.AwaitAllReleased()
}

func TestReader_PausesWhileTheClientDoesNotRead(t *testing.T) {
	t.Parallel()
	raw, conn := newPort(t).dial()
	go func() {
		pings := bytes.Repeat(frame(pingFrame, 0, 0, make([]byte, 8)), 1000)
		for err := error(nil); err == nil; {
			_, err = raw.Write(pings)
		}
	}()
	nettest.Eventually(t, "the reader has paused", func() bool {
		conn.mu.Lock()
		defer conn.mu.Unlock()
		require.Less(t, len(conn.writer.control), 2*maxControlBytes)
		return conn.writer.drained.c != nil
	})
}

// echoBody responds with the body of the request, or with the error of reading it.
func echoBody(e transport.Exchange, r *http.Request) {
	if r.Header.Get("Hurry") != "" {
		_ = e.SetReadDeadline(time.Now().Add(time.Millisecond))
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		body = []byte(err.Error())
	}
	_, _ = e.Write(body)
}

// postHeaders returns the frame that begins "POST /", with further fields in the encoding of RFC 7541.
func postHeaders(stream uint32, fields string) []byte {
	return frame(headersFrame, endHeadersFlag, stream, []byte("\x83\x87\x84"+fields))
}

func TestHTTP_ABodyMustHaveItsLengthAndArriveInTime(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw, _ := p.dial()
	raw.Send(postHeaders(1, "\x00\x05hurry\x011"))
	require.Contains(t, string(raw.Await(dataFrame, 1)), "timeout")
	id := uint32(1)
	for body, want := range map[string]string{"a": errBodyLength.Error(), "ab": "ab", "abc": errBodyLength.Error()} {
		id += 2
		trailer := frame(headersFrame, endHeadersFlag|endStreamFlag, id, []byte("\x00\x01a\x01b"))
		raw.Send(postHeaders(id, "\x00\x0econtent-length\x012"), frame(dataFrame, 0, id, []byte(body)), trailer)
		require.Equal(t, want, string(raw.Await(dataFrame, id)))
	}
	p.AwaitAllReleased()
}

func TestStream_CountsUntilItsHandlerHasReturned(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	cfg := testConfig
	cfg.HTTP = func(e transport.Exchange, _ *http.Request) {
		e.Flush()
		<-finish
	}
	p := newPortWith(t, cfg)
	raw, _ := p.dial()
	raw.Send(postHeaders(1, ""))
	raw.Await(headersFrame, 1)
	raw.Send(appendFrame(nil, http2.FrameRSTStream, 1, 0), frame(pingFrame, 0, 0, make([]byte, 8)))
	raw.Await(pingFrame, 0)
	open := p.Calls()
	close(finish)
	require.EqualValues(t, 1, open)
	p.AwaitAllReleased()
}

func TestHTTP_AnUnreadResponseIsReset(t *testing.T) {
	t.Parallel()
	cfg := testConfig
	cfg.StallTime = time.Millisecond
	p := newPortWith(t, cfg)
	raw, _ := p.dial()
	noWindow := frame(settingsFrame, 0, 0, []byte{0, 4, 0, 0, 0, 0})
	raw.Send(noWindow, postHeaders(1, ""), frame(dataFrame, endStreamFlag, 1, []byte("a")))
	raw.Await(resetFrame, 1)
	p.AwaitAllReleased()
}

func initialWindow(n byte) []byte { return frame(settingsFrame, 0, 0, []byte{0, 4, 0, 0, 0, n}) }

func TestSettings_DoNotMakeTheReaderVisitAllStreams(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw, conn := p.dial()
	raw.Send(initialWindow(0))
	raw.Call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Limit: 100})
	raw.Await(headersFrame, 1)
	settings, err := http2.NewFramer(nil, bytes.NewReader(initialWindow(7))).ReadFrame()
	require.NoError(t, err)

	conn.mu.Lock()
	_, err = conn.handleLocked(settings)
	scheduled := conn.writer.withData.Len()
	conn.mu.Unlock()
	require.NoError(t, err)
	require.Zero(t, scheduled)
	require.Len(t, raw.Await(dataFrame, 1), 7)
}
