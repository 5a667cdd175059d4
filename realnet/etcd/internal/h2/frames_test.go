package h2

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/goleak"
	"golang.org/x/net/http2"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	dataFrame     = 0
	headersFrame  = 1
	resetFrame    = 3
	settingsFrame = 4
	pingFrame     = 6

	endStreamFlag  = 1
	endHeadersFlag = 4
	paddedFlag     = 8
)

var (
	frame       = transporttest.EncodeFrame
	callHeaders = transporttest.CallHeaders
)

var testConfig = Config{
	Methods:          transporttest.Methods,
	HTTP:             echoBody,
	StallTime:        nettest.Timeout,
	MaxStreams:       100,
	HandshakeTimeout: nettest.Timeout,
	Warnings:         guard.NewWarnings(slog.New(slog.DiscardHandler)),
}

// port is a Server with stubs for the services.
type port struct {
	t *testing.T
	*transporttest.Port
}

func newPort(t *testing.T) port { return newPortWith(t, testConfig) }

func newPortWith(t *testing.T, cfg Config) port {
	s := NewServer(cfg)
	var conns sync.WaitGroup
	t.Cleanup(func() {
		conns.Wait()
		s.Close()
	})
	p := port{t, transporttest.Listen(t, func(socket net.Conn, first []byte, client transport.Client) net.Conn {
		c := s.newConn(socket, first, client)
		conns.Go(c.serve)
		return servedConn{socket, c}
	})}
	t.Cleanup(func() { _ = p.Close() })
	go func() {
		for err := error(nil); err == nil; {
			_, err = p.Accept()
		}
	}()
	return p
}

type servedConn struct {
	net.Conn
	conn *conn
}

// dial returns both ends of a new connection.
func (p port) dial() (transporttest.RawClient, *conn) {
	client, server := p.Dial()
	return transporttest.Begin(p.t, client), server.(servedConn).conn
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

func TestFrames_AStreamCannotBeResetBeforeItsCall(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	for _, reset := range [][]byte{appendFrame(nil, http2.FrameWindowUpdate, 1, 0), frame(headersFrame, endHeadersFlag, 1, []byte("\x00\x01A\x01a"))} {
		raw, _ := p.dial()
		raw.Send(reset, callHeaders(1, pb.KV_Range_FullMethodName))
		requireClosed(t, raw)
	}
}
