package h2

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	frame       = transporttest.EncodeFrame
	callHeaders = transporttest.CallHeaders
)

var testConfig = Config{
	Methods:          transporttest.Methods,
	MaxStreams:       100,
	HandshakeTimeout: nettest.Timeout,
	Warnings:         guard.NewWarnings(slog.New(slog.DiscardHandler)),
}

// port is a Server with stubs for the services.
type port struct {
	t *testing.T
	*transporttest.Port
}

func newPort(t *testing.T) port {
	s := NewServer(testConfig)
	p := port{t, transporttest.Listen(t, s.NewConn)}
	go func() { _ = s.Serve(p) }() // returns when the server is stopped
	t.Cleanup(s.Stop)
	return p
}

// dial returns both ends of a new connection.
func (p port) dial() (transporttest.RawClient, *conn) {
	client, server := p.Dial()
	return transporttest.Begin(p.t, client), server.(*conn)
}

func requireClosed(t *testing.T, client net.Conn) {
	t.Helper()
	_, err := io.Copy(io.Discard, client)
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the server has kept the connection")
}

func TestFrames_ARequestIsReassembledFromSplitAndPaddedFrames(t *testing.T) {
	t.Parallel()
	raw, _ := newPort(t).dial()
	for size := 1; size < 24; size++ {
		stream, value := uint32(2*size+1), fmt.Sprint("a value in pieces of ", size)
		frames := callHeaders(stream, pb.KV_Put_FullMethodName)
		for piece := range slices.Chunk(raw.Message(&pb.PutRequest{Key: []byte("k"), Value: []byte(value)}), size) {
			frames = append(frames, frame(dataFrame, paddedFlag, stream, slices.Concat([]byte{byte(size - 1)}, piece, make([]byte, size-1)))...)
		}
		for piece := range slices.Chunk(append(frames, frame(dataFrame, endStreamFlag, stream, nil)...), size) {
			raw.Send(piece)
		}
		var echo pb.PutResponse
		require.NoError(t, proto.Unmarshal(raw.Await(dataFrame, stream)[messagePrefixBytes:], &echo))
		require.Equal(t, value, string(echo.PrevKv.Value))
	}
}

func TestFrames_OnlyTheFirst64KiBMayExceedTheStreamWindow(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw, _ := p.dial()
	put := func(stream uint32, size int) (frames []byte) {
		frames = callHeaders(stream, pb.KV_Put_FullMethodName)
		for piece := range slices.Chunk(raw.Message(&pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)}), maxFrameBytes) {
			frames = append(frames, frame(dataFrame, 0, stream, piece)...)
		}
		return append(frames, frame(dataFrame, endStreamFlag, stream, nil)...)
	}
	raw.Send(put(1, 60_000))
	raw.Await(dataFrame, 1)
	_, _ = raw.Write(put(3, 60_000)) // the server may close the connection before the end
	requireClosed(t, raw)
	p.AwaitAllReleased()
}

func TestFrames_APingIsAcknowledgedOnAnIdleConnection(t *testing.T) {
	t.Parallel()
	r, _ := newPort(t).dial()
	for _, payload := range []string{"ping one", "ping two"} {
		r.Send(frame(pingFrame, 0, 0, []byte(payload)))
		require.Equal(t, payload, string(r.Await(pingFrame, 0)))
	}
}

// recordedConn records the argument of each call of Write.
type recordedConn struct {
	net.Conn
	writes [][]byte
}

func (c *recordedConn) Write(b []byte) (int, error) {
	c.writes = append(c.writes, slices.Clone(b))
	return len(b), nil
}

func TestFrames_ThePingAcknowledgementSharesTheNextWriteThatEndsAFrame(t *testing.T) {
	socket := &recordedConn{}
	c := &conn{Conn: socket}
	c.writer.started = true
	c.writer.configured = true
	c.writer.ackTimer = time.AfterFunc(time.Hour, func() {})
	first := frame(pingFrame, ackFlag, 0, []byte("ping one"))
	second := frame(pingFrame, ackFlag, 0, []byte("ping two"))
	data := frame(dataFrame, 0, 1, slices.Concat(second, []byte("rest")))
	header, lookalike, rest := data[:frameHeaderBytes], second, []byte("rest")

	for _, b := range [][]byte{first, header, lookalike, rest, header, lookalike, rest, first, second} {
		n, err := c.Write(b)
		require.NoError(t, err)
		require.Len(t, b, n)
	}
	want := [][]byte{header, lookalike, slices.Concat(rest, first), header, lookalike, rest, slices.Concat(second, first)}
	require.Equal(t, want, socket.writes)
}

func TestFrames_AStreamCannotBeResetBeforeItsCall(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	for _, reset := range [][]byte{appendReset(nil, 1), frame(headersFrame, endHeadersFlag, 1, []byte("\x00\x01A\x01a"))} {
		raw, _ := p.dial()
		raw.Send(reset, callHeaders(1, pb.KV_Range_FullMethodName))
		requireClosed(t, raw)
	}
}
