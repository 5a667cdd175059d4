package h2

import (
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/goleak"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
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

func TestFrames_OversizedMetadataIsRefusedWithAStatusOfGRPC(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw := newRawPeer(p)
	for i, size := range []int{9_000, 20_000} {
		id := uint32(2*i + 1)
		raw.beginCall(id, pb.KV_Put_FullMethodName, hpack.HeaderField{Name: "large", Value: strings.Repeat("~", size)})
		require.Equal(t, "8", raw.awaitStatus(id), "RESOURCE_EXHAUSTED")
	}
	p.AwaitAllReleased()
}

func TestFrames_DataAfterTheEndOfARequestIsAnErrorUnlessTheServerHasResetIt(t *testing.T) {
	t.Parallel()
	raw := newRawPeer(newPort(t))
	raw.Send(callHeaders(1, pb.KV_Put_FullMethodName, [2]string{"grpc-timeout", "malformed"}))
	require.Equal(t, http2.ErrCodeNo, await[*http2.RSTStreamFrame](raw).ErrCode)
	raw.Call(3, pb.KV_Range_FullMethodName, &pb.RangeRequest{})
	require.Equal(t, "0", raw.awaitStatus(3))
	raw.Send(frame(dataFrame, 0, 1, []byte("late")), frame(dataFrame, 0, 3, []byte("late")))
	reset := await[*http2.RSTStreamFrame](raw)
	require.EqualValues(t, 3, reset.StreamID)
	require.Equal(t, http2.ErrCodeStreamClosed, reset.ErrCode)
}

func TestFrames_APartOfARequestThatTheClientHasResetIsAnError(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	for _, late := range [][]byte{frame(dataFrame, endStreamFlag, 1, nil), frame(headersFrame, endStreamFlag|endHeadersFlag, 1, nil)} {
		raw := newRawPeer(p)
		raw.Send(callHeaders(1, pb.KV_Put_FullMethodName), appendFrame(nil, http2.FrameRSTStream, 1, uint32(http2.ErrCodeCancel)), late)
		require.Equal(t, http2.ErrCodeStreamClosed, await[*http2.RSTStreamFrame](raw).ErrCode)
	}
}

func TestFrames_AViolationIsReportedWithGOAWAY(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	for code, violation := range map[http2.ErrCode][]byte{
		http2.ErrCodeProtocol:    frame(dataFrame, 0, 3, nil),
		http2.ErrCodeFrameSize:   frame(dataFrame, 0, 1, make([]byte, maxFrameBytes+1)),
		http2.ErrCodeFlowControl: appendFrame(nil, http2.FrameWindowUpdate, 0, math.MaxInt32),
	} {
		raw := newRawPeer(p)
		raw.Send(callHeaders(1, pb.KV_Put_FullMethodName), violation)
		goAway := await[*http2.GoAwayFrame](raw)
		require.Equal(t, code, goAway.ErrCode)
		require.EqualValues(t, 1, goAway.LastStreamID)
		requireClosed(t, raw)
		require.NoError(t, raw.Close())
	}
	p.AwaitAllReleased()
}

func TestFrames_AnOverflowOfTheWindowOfAStreamResetsIt(t *testing.T) {
	t.Parallel()
	raw := newRawPeer(newPort(t))
	raw.Send(callHeaders(1, pb.KV_Put_FullMethodName), appendFrame(nil, http2.FrameWindowUpdate, 1, math.MaxInt32))
	require.Equal(t, http2.ErrCodeFlowControl, await[*http2.RSTStreamFrame](raw).ErrCode)
}

func TestDrain_ServesTheCallsInFlightAndRefusesLaterOnes(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw := newRawPeer(p)
	raw.Send(callHeaders(1, pb.KV_Range_FullMethodName), frame(pingFrame, 0, 0, make([]byte, 8)))
	await[*http2.PingFrame](raw)
	raw.server.server.Drain()
	require.EqualValues(t, maxStreamID, await[*http2.GoAwayFrame](raw).LastStreamID)
	require.NoError(t, raw.framer.WritePing(true, await[*http2.PingFrame](raw).Data))
	require.EqualValues(t, 1, await[*http2.GoAwayFrame](raw).LastStreamID)

	raw.Call(3, pb.KV_Range_FullMethodName, &pb.RangeRequest{})
	require.Equal(t, http2.ErrCodeRefusedStream, await[*http2.RSTStreamFrame](raw).ErrCode)
	raw.Send(frame(dataFrame, endStreamFlag, 1, raw.Message(&pb.RangeRequest{})))
	require.Equal(t, "0", raw.awaitStatus(1))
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
