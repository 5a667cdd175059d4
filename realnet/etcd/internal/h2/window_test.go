package h2

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// rawPeer is a client that decodes the server's frames, and keeps track of the server's windows.
type rawPeer struct {
	transporttest.RawClient
	t      *testing.T
	server *conn
	framer *http2.Framer

	window, perStream int
	ignoresSettings   bool
}

func newRawPeer(p port) *rawPeer {
	raw, server := p.dial()
	r := &rawPeer{RawClient: raw, t: p.t, server: server, framer: http2.NewFramer(raw, raw), window: defaultWindowBytes}
	r.framer.ReadMetaHeaders = hpack.NewDecoder(headerTableBytes, nil)
	r.Send(appendFrame(nil, http2.FrameWindowUpdate, 0, 1<<30), frame(settingsFrame, 0, 0, []byte{0, 4, 1, 0, 0, 0}))
	r.sync()
	return r
}

// await reads frames until one of type F arrives.
func await[F http2.Frame](r *rawPeer) F {
	r.t.Helper()
	for {
		f, err := r.framer.ReadFrame()
		require.NoError(r.t, err)
		switch f := f.(type) {
		case *http2.WindowUpdateFrame:
			if f.StreamID == 0 {
				r.window += int(f.Increment)
			}
		case *http2.SettingsFrame:
			if size, changed := f.Value(http2.SettingInitialWindowSize); changed && !r.ignoresSettings {
				r.perStream = int(size)
				require.NoError(r.t, r.framer.WriteSettingsAck())
			}
		}
		if wanted, ok := f.(F); ok {
			return wanted
		}
	}
}

// sync returns when both sides have handled all earlier frames.
func (r *rawPeer) sync() {
	for range 2 {
		require.NoError(r.t, r.framer.WritePing(false, [8]byte{}))
		r.server.mu.Lock()
		r.server.writer.wake.raise()
		r.server.mu.Unlock()
		await[*http2.PingFrame](r)
	}
}

func (r *rawPeer) awaitStatus(id uint32) string {
	for {
		if f := await[*http2.MetaHeadersFrame](r); f.StreamID == id && f.StreamEnded() {
			return field(f, "grpc-status")
		}
	}
}

func (r *rawPeer) beginCall(id uint32, method string, extra hpack.HeaderField) {
	block := bytes.NewBuffer(callHeaders(id, method)[frameHeaderBytes:])
	require.NoError(r.t, hpack.NewEncoder(block).WriteField(extra))
	first := block.Next(maxFrameBytes)
	require.NoError(r.t, r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: first,
		EndHeaders: block.Len() == 0}))
	if block.Len() > 0 {
		require.NoError(r.t, r.framer.WriteContinuation(id, true, block.Bytes()))
	}
}

// put returns the frames of a put, and charges them to the window of the connection.
func (r *rawPeer) put(id uint32, size int) []byte {
	message := r.Message(&pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)})
	r.window -= len(message)
	frames := callHeaders(id, pb.KV_Put_FullMethodName)
	for piece := range slices.Chunk(message, maxFrameBytes) {
		frames = append(frames, frame(dataFrame, 0, id, piece)...)
	}
	return append(frames, frame(dataFrame, endStreamFlag, id, nil)...)
}

// sendPut sends a whole put, and requires that the windows allow that without a further round trip.
func (r *rawPeer) sendPut(id uint32, size int) {
	r.t.Helper()
	frames := r.put(id, size)
	require.GreaterOrEqual(r.t, r.window, 0, "the window of the connection")
	require.Greater(r.t, r.perStream, size+100, "the window of the stream")
	r.Send(frames)
}

func TestWindows_ARequestOf64KiBTakesOneRoundTrip(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw := newRawPeer(p)
	for i, size := range []int{64 << 10, 100, 3000, 3000, 64 << 10, 20_000, 64 << 10} {
		id := uint32(2*i + 1)
		raw.sendPut(id, size)
		require.Equal(t, "0", raw.awaitStatus(id))
	}
	require.LessOrEqual(t, p.Held("windows"), int64(minWindowBytes), "one call at a time needs the smallest claim")
}

// fillWindows sends puts that cannot be admitted until the server makes the windows narrow. It returns the next stream.
func (r *rawPeer) fillWindows(size int) (id uint32) {
	for id = 1; r.perStream == wideWindowBytes; id += 2 {
		r.sendPut(id, size)
		r.sync()
	}
	return id
}

// Limit: Input of etcd calls that have not been admitted
func TestWindows_BecomeNarrowBeforeUnadmittedInputExceedsItsMemory(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	releaseRequests := p.Exhaust(admission.Requests, admission.SmallBytes)
	raw := newRawPeer(p)
	const size = 60_000
	next := raw.fillWindows(size)
	puts := int64(next / 2)
	require.Greater(t, puts, int64(4))
	require.GreaterOrEqual(t, p.Held("windows"), puts*(size-narrowWindowBytes))

	releaseRequests()
	for range puts {
		for !await[*http2.MetaHeadersFrame](raw).StreamEnded() {
		}
	}
	raw.server.reclaimWindow()
	raw.Call(next, pb.KV_Range_FullMethodName, &pb.RangeRequest{})
	raw.sync()
	require.Equal(t, wideWindowBytes, raw.perStream, "the memory is free again")
	require.NoError(t, raw.Close())
	nettest.Eventually(t, "the claim ends with the connection", func() bool { return p.Held("windows") == 0 })
}

func TestWindows_AClientThatIgnoresThemIsDisconnected(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	releaseRequests := p.Exhaust(admission.Requests, admission.SmallBytes)
	releaseWindows := p.Exhaust(admission.Windows, claimUnitBytes)
	raw := newRawPeer(p)
	raw.ignoresSettings = true
	raw.Send(raw.put(1, 60_000), raw.put(3, 60_000))
	require.Equal(t, http2.ErrCodeFlowControl, await[*http2.GoAwayFrame](raw).ErrCode)
	require.NoError(t, raw.Close())
	releaseRequests()
	releaseWindows()
	p.AwaitAllReleased()
}

func TestWindows_AnIdleConnectionReturnsItsClaimOnlyIfMemoryIsShort(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	raw := newRawPeer(p)
	reclaim := func() {
		raw.server.reclaimWindow()
		raw.sync()
	}
	reclaim()
	require.Equal(t, wideWindowBytes, raw.perStream)
	release := p.Exhaust(admission.Windows, claimUnitBytes)
	reclaim()
	require.Equal(t, narrowWindowBytes, raw.perStream)
	release()
	reclaim()
	require.Zero(t, p.Held("windows"))
}

func TestWindows_ANarrowConnectionKeepsItsClaimForLateInput(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	c := newRawPeer(p).server
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setStreamWindowsLocked(narrowWindowBytes)
	c.settingsAcknowledgedLocked()
	require.EqualValues(t, minWindowBytes, p.Held("windows"))
}

func TestWindows_AStreamWhoseWindowHasBecomeNegativeCanStillEnd(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	releaseRequests := p.Exhaust(admission.Requests, admission.SmallBytes)
	raw := newRawPeer(p)
	frames := raw.put(1, 60_000)
	end := len(frames) - frameHeaderBytes
	raw.Send(frames[:end])
	raw.sync()
	p.Exhaust(admission.Windows, claimUnitBytes)
	raw.server.reclaimWindow()
	releaseRequests()
	for await[*http2.WindowUpdateFrame](raw).StreamID != 1 {
	}
	raw.Send(frames[end:])
	require.Equal(t, "0", raw.awaitStatus(1))
}

func TestWindows_AnExpectedBodyNeedsNoFurtherClaim(t *testing.T) {
	t.Parallel()
	const size = 20 * maxFrameBytes
	arrived := make(chan struct{})
	cfg := testConfig
	cfg.HTTP = func(e transport.Exchange, r *http.Request) {
		e.Expect(size)
		select {
		case <-arrived:
			echoBody(e, r)
		case <-r.Context().Done():
		}
	}
	p := newPortWith(t, cfg)
	p.Exhaust(admission.Windows, claimUnitBytes)
	raw := newRawPeer(p)
	raw.Send(postHeaders(1, ""))
	for raw.window < size {
		await[*http2.WindowUpdateFrame](raw)
	}
	raw.Send(bytes.Repeat(frame(dataFrame, 0, 1, make([]byte, maxFrameBytes)), size/maxFrameBytes),
		frame(dataFrame, endStreamFlag, 1, nil))
	raw.sync()
	close(arrived)
	require.Equal(t, "200", field(await[*http2.MetaHeadersFrame](raw), ":status"))
}

func TestWindows_ConcurrentRequestsOfAllSizesSucceedWhileTheWindowsChange(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	var callers errgroup.Group
	for range 4 {
		socket, _ := p.Dial()
		dial := grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return socket, nil })
		conn, err := grpc.NewClient("passthrough:port", dial, grpc.WithTransportCredentials(insecure.NewCredentials()))
		require.NoError(t, err)
		defer conn.Close()
		for i := range 40 {
			callers.Go(func() (err error) {
				for k := 0; k < 3 && err == nil; k++ {
					value := make([]byte, []int{100, 9000, 60_000, 70_000, 300_000}[(i+k)%5])
					_, err = pb.NewKVClient(conn).Put(t.Context(), &pb.PutRequest{Value: value})
				}
				return err
			})
		}
	}
	require.NoError(t, callers.Wait())
	nettest.Eventually(t, "all calls are closed", func() bool { return p.Calls() == 0 })
}
