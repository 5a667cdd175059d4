package h2

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// The input of FuzzFrames is a script, whose steps are separated by stepSeparator. A step consists of one byte each
// for the type of a frame, its flags, its stream and a number of KiB of filler, followed by the payload to which the
// filler is appended. A script contains no lengths, so a mutation that inserts or deletes bytes changes only one frame.
const (
	stepSeparator   = "\xfe\xfd"
	stepHeaderBytes = 4
	maxFillerKiB    = 17 // exceeds the largest frame
	maxScriptSteps  = 64
)

// These types of step have a further effect. Their frames are also sent, and have a type that HTTP/2 does not define.
const (
	drainStep   = 0xd0 + iota // the server begins to stop
	exhaustStep               // other clients take all memory for windows, or release it again
	idleStep                  // the client is idle for a minute
)

// lastPing is the payload of the PING that follows the script.
const lastPing = "the last"

// FuzzFrames sends a script of frames over an in-memory connection, in virtual time. Bit i of pauses lets the
// server finish its work after step i. The server must:
//
//   - keep reading, and acknowledge a final PING unless it ends the connection
//   - send a valid sequence of frames that respects the client's windows
//   - end the connection when the client does
//   - open and close each admitted call exactly once, and release all claims
func FuzzFrames(f *testing.F) {
	for _, steps := range seedScripts(f) {
		script := bytes.Join(steps, []byte(stepSeparator))
		f.Add(script, uint64(0))
		f.Add(script, ^uint64(0))
	}
	f.Fuzz(func(t *testing.T, script []byte, pauses uint64) {
		synctest.Test(t, func(t *testing.T) {
			sent := parseScript(script)
			output, closed := runScript(t, sent, pauses)
			check := newOutputCheck(t, sent)
			check.run(output)
			require.True(t, closed || check.ending || check.pinged, "the connection is open, but ignores a PING")
		})
	})
}

func parseScript(script []byte) (frames []transporttest.Frame) {
	for step := range bytes.SplitSeq(script, []byte(stepSeparator)) {
		if len(step) >= stepHeaderBytes && len(frames) < maxScriptSteps {
			filler := bytes.Repeat([]byte("x"), int(step[3]%(maxFillerKiB+1))<<10)
			frames = append(frames, transporttest.Frame{Kind: step[0], Flags: step[1], Stream: uint32(step[2]),
				Payload: slices.Concat(step[stepHeaderBytes:], filler)})
		}
	}
	return frames
}

// runScript serves one connection, and checks that it leaves nothing behind. It returns the server's output, and
// whether the server has closed the connection before the client.
func runScript(t *testing.T, frames []transporttest.Frame, pauses uint64) (output []byte, closed bool) {
	cfg := testConfig
	cfg.MaxStreams = 4
	cfg.Warnings = guard.NewWarnings(slog.New(slog.DiscardHandler))
	cfg.Methods = func(name string) grpc.StreamDesc {
		streaming := name == pb.Watch_Watch_FullMethodName
		return grpc.StreamDesc{ClientStreams: streaming, ServerStreams: streaming}
	}
	server := NewServer(cfg)
	p := transporttest.NewPort(t)
	near, far := net.Pipe()
	defer near.Close()
	client := &countingClient{Client: p.Client(far), t: t}
	var served, received atomic.Bool
	go func() {
		defer server.Close()
		server.Serve(far, nil, client)
		served.Store(true)
	}()
	go func() {
		output, _ = io.ReadAll(near) // ends when either side closes the connection
		received.Store(true)
	}()

	pending := slices.Concat([]byte(http2.ClientPreface), frame(settingsFrame, 0, 0, nil))
	flush := func() {
		_ = near.SetWriteDeadline(time.Now().Add(time.Minute)) // any error also makes the write fail
		_, err := near.Write(pending)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the server has stopped reading")
		pending = nil
		time.Sleep(100 * time.Millisecond) // long enough for the frames that the server delays
	}
	var release func()
	for i, f := range frames {
		switch {
		case f.Kind == drainStep:
			server.Drain()
		case f.Kind == exhaustStep && release == nil:
			release = p.Exhaust(admission.Windows, 64<<10)
		case f.Kind == exhaustStep:
			release()
			release = nil
		case f.Kind == idleStep:
			flush()
			time.Sleep(time.Minute)
		}
		pending = append(pending, frame(f.Kind, f.Flags, f.Stream, f.Payload)...)
		if pauses&(1<<i) != 0 {
			flush()
		}
	}
	pending = append(pending, frame(pingFrame, 0, 0, []byte(lastPing))...)
	flush()

	closed = received.Load()
	require.NoError(t, near.Close())
	time.Sleep(time.Second)
	require.True(t, served.Load() && received.Load(), "the connection has not ended")
	for _, call := range client.calls {
		require.EqualValues(t, 1, call.opened.Load(), "calls of Open")
		require.EqualValues(t, 1, call.closed.Load(), "calls of Close")
	}
	if release != nil {
		release()
	}
	p.AwaitAllReleased()
	return output, closed
}

// countingClient records the calls that it has admitted.
type countingClient struct {
	transport.Client
	t     *testing.T
	calls []*countingCall
}

func (c *countingClient) Admit(ctx context.Context, method string) (transport.Call, error) {
	admitted, err := c.Client.Admit(ctx, method)
	if err != nil {
		return nil, err
	}
	call := &countingCall{Call: admitted, t: c.t}
	c.calls = append(c.calls, call)
	return call, nil
}

// countingCall checks the order of the steps of a call.
type countingCall struct {
	transport.Call
	t              *testing.T
	opened, closed atomic.Int64
}

func (c *countingCall) Open() {
	c.opened.Add(1)
	c.Call.Open()
}

func (c *countingCall) Close() {
	assert.EqualValues(c.t, 1, c.opened.Load(), "calls of Open before Close")
	c.closed.Add(1)
	c.Call.Close()
}

// Serve runs the stub once for each request.
func (c *countingCall) Serve(ctx context.Context, stream transport.Stream, desc grpc.StreamDesc) error {
	defer func() { assert.Zero(c.t, c.closed.Load(), "calls of Close before Serve has returned") }()
	defer stream.Finish()
	for {
		err := c.Call.Serve(ctx, boundedStream{stream}, desc)
		if err == io.EOF {
			return nil
		}
		if err != nil || !desc.ClientStreams {
			return err
		}
	}
}

// boundedStream limits the size of the response that a request demands from the stub. It leaves Finish to its owner.
type boundedStream struct{ transport.Stream }

func (boundedStream) Finish() {}

func (s boundedStream) Receive(ctx context.Context, account *guard.Account, m proto.Message) error {
	const mask = 128<<10 - 1
	err := s.Stream.Receive(ctx, account, m)
	switch r := m.(type) {
	case *pb.RangeRequest:
		r.Limit &= mask
	case *pb.WatchRequest:
		if create := r.GetCreateRequest(); create != nil {
			create.StartRevision &= mask
		}
	}
	return err
}

// responseState is the progress of the response on one stream. The states follow each other in this order, but any
// of them can be followed by responseEnded.
type responseState int

const (
	notRequested responseState = iota
	awaitingHeader
	inHTTPBody
	inGRPCBody
	responseEnded
)

// anyStream is the last stream in a GOAWAY that still allows requests.
const anyStream = 1<<31 - 1

// outputCheck checks the frames of the server. It credits all window updates of the client from the start, because
// it does not know when the server has received them.
type outputCheck struct {
	t             *testing.T
	states        map[uint32]responseState
	credit        map[uint32]int64 // window updates minus data, where stream 0 is the connection
	initialWindow int64            // the highest value that the client has set
	lastStream    uint32           // from the latest GOAWAY
	ending        bool             // whether a GOAWAY has reported an error or a last stream
	pinged        bool             // whether lastPing has been acknowledged
}

func newOutputCheck(t *testing.T, sent []transporttest.Frame) *outputCheck {
	const initialWindow = 65535
	c := &outputCheck{t: t, states: map[uint32]responseState{}, credit: map[uint32]int64{0: initialWindow},
		initialWindow: initialWindow, lastStream: anyStream}
	for _, f := range sent {
		switch kind := http2.FrameType(f.Kind); {
		case kind == http2.FrameHeaders && f.Stream%2 == 1:
			c.states[f.Stream] = awaitingHeader
		case kind == http2.FrameWindowUpdate && len(f.Payload) == 4:
			c.credit[f.Stream] += int64(binary.BigEndian.Uint32(f.Payload) &^ (1 << 31))
		case kind == http2.FrameSettings && len(f.Payload)%6 == 0:
			for setting := range slices.Chunk(f.Payload, 6) {
				if http2.SettingID(binary.BigEndian.Uint16(setting)) == http2.SettingInitialWindowSize {
					c.initialWindow = max(c.initialWindow, int64(binary.BigEndian.Uint32(setting[2:])))
				}
			}
		}
	}
	return c
}

func (c *outputCheck) run(output []byte) {
	framer := http2.NewFramer(nil, bytes.NewReader(output))
	framer.SetMaxReadFrameSize(16 << 10)
	framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	for first := true; ; first = false {
		f, err := framer.ReadFrame()
		if err == io.EOF || err == io.ErrUnexpectedEOF { // closing the connection may interrupt a write
			return
		}
		require.NoError(c.t, err, "%v", framer.ErrorDetail())
		if first {
			require.Equal(c.t, http2.FrameSettings, f.Header().Type, "the first frame")
		}
		c.frame(f)
	}
}

func (c *outputCheck) frame(f http2.Frame) {
	id := f.Header().StreamID
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		c.header(f)
	case *http2.DataFrame:
		require.Contains(c.t, []responseState{inHTTPBody, inGRPCBody}, c.states[id], "the state before %v", f)
		c.credit[0] -= int64(f.Length)
		c.credit[id] -= int64(f.Length)
		require.True(c.t, c.credit[0] >= 0, "%v exceeds the window of the connection", f)
		require.True(c.t, c.initialWindow+c.credit[id] >= 0, "%v exceeds the window of its stream", f)
		if f.StreamEnded() {
			require.Equal(c.t, inHTTPBody, c.states[id], "%v ends a gRPC call without a status", f)
			c.states[id] = responseEnded
		}
	case *http2.RSTStreamFrame:
		c.states[id] = responseEnded
	case *http2.GoAwayFrame:
		require.LessOrEqual(c.t, f.LastStreamID, c.lastStream, "GOAWAY has raised the last stream")
		c.lastStream = f.LastStreamID
		c.ending = c.ending || f.ErrCode != http2.ErrCodeNo || f.LastStreamID < anyStream
	case *http2.PingFrame:
		c.pinged = c.pinged || f.IsAck() && string(f.Data[:]) == lastPing
	case *http2.SettingsFrame, *http2.WindowUpdateFrame:
	default:
		require.Fail(c.t, "unexpected frame", "%v", f)
	}
}

func (c *outputCheck) header(f *http2.MetaHeadersFrame) {
	fields := map[string]string{}
	for _, one := range f.Fields {
		fields[one.Name] = one.Value
	}
	state := c.states[f.StreamID]
	require.LessOrEqual(c.t, f.StreamID, c.lastStream, "a response to a request that GOAWAY has declared unprocessed")
	switch {
	case state == inGRPCBody:
		require.True(c.t, f.StreamEnded() && fields[":status"] == "", "invalid trailer %v", fields)
	case state != awaitingHeader || fields[":status"] == "":
		require.Fail(c.t, "unexpected header", "%v in state %d of stream %d", fields, state, f.StreamID)
	case strings.HasPrefix(fields[":status"], "1"):
		require.False(c.t, f.StreamEnded(), "an interim response ends its stream")
	case fields["content-type"] == "application/grpc":
		state = inGRPCBody
	default:
		state = inHTTPBody
	}
	if f.StreamEnded() {
		require.True(c.t, state != inGRPCBody || fields["grpc-status"] != "", "a gRPC call ends without a status")
		state = responseEnded
	}
	c.states[f.StreamID] = state
}

// seedScripts returns the steps of scripts that use every type of frame and of request.
func seedScripts(f *testing.F) [][][]byte {
	step := func(kind http2.FrameType, flags, stream byte, payload string) []byte {
		return append([]byte{byte(kind), flags, stream, 0}, payload...)
	}
	withFiller := func(kib byte, step []byte) []byte {
		step[3] = kib
		return step
	}
	block := func(method string, extra ...[2]string) string {
		headers, err := transporttest.ReadFrame(bytes.NewReader(callHeaders(1, method, extra...)))
		require.NoError(f, err)
		return string(headers.Payload)
	}
	call := func(stream byte, method string, extra ...[2]string) []byte {
		return step(headersFrame, endHeadersFlag, stream, block(method, extra...))
	}
	number := func(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
	encode := func(m proto.Message) string {
		body, err := proto.Marshal(m)
		require.NoError(f, err)
		return string(body)
	}
	message := func(m proto.Message) string { return "\x00" + number(proto.Size(m)) + encode(m) }
	// beforeFiller returns the start of a put whose value consists of the filler that follows it.
	beforeFiller := func(kib int) string {
		whole := message(&pb.PutRequest{Value: make([]byte, kib<<10)})
		return whole[:len(whole)-kib<<10]
	}
	watch := func(responseBytes int64) string {
		create := &pb.WatchCreateRequest{StartRevision: responseBytes}
		return message(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	}
	var compressed strings.Builder
	w := gzip.NewWriter(&compressed)
	_, err := io.WriteString(w, encode(&pb.PutRequest{Value: make([]byte, 5000)}))
	require.NoError(f, err)
	require.NoError(f, w.Close())

	const (
		put, get, stream = pb.KV_Put_FullMethodName, pb.KV_Range_FullMethodName, pb.Watch_Watch_FullMethodName
		post             = "\x83\x87\x84" // POST https://.../ from the static table of RFC 7541
		initialWindow    = "\x00\x04"
		headerTableSize  = "\x00\x01"
	)
	small := message(&pb.PutRequest{Key: []byte("k"), Value: []byte("v")})
	large := message(&pb.RangeRequest{Limit: 100_000})
	return [][][]byte{
		{call(1, put), step(dataFrame, endStreamFlag, 1, small), step(settingsFrame, 1, 0, "")},
		{ // a split header, padding and a trailer
			step(headersFrame, 0, 1, block(put)[:9]), step(http2.FrameContinuation, endHeadersFlag, 1, block(put)[9:]),
			step(dataFrame, paddedFlag, 1, "\x02"+small[:3]+"\x00\x00"), step(dataFrame, 0, 1, small[3:]),
			step(headersFrame, endHeadersFlag|endStreamFlag, 1, "\x00\x01a\x01b"),
		},
		{ // requests with claims, of which one is reset and one stays incomplete
			call(1, put), withFiller(4, step(dataFrame, 0, 1, beforeFiller(20))),
			call(3, put), withFiller(4, step(dataFrame, 0, 3, beforeFiller(20))),
			call(5, put), withFiller(4, step(dataFrame, 0, 5, beforeFiller(100))),
			withFiller(16, step(dataFrame, endStreamFlag, 1, "")), step(resetFrame, 0, 3, number(8)),
		},
		{ // responses that exceed the windows
			call(1, get), step(dataFrame, endStreamFlag, 1, large), call(3, get), step(dataFrame, endStreamFlag, 3, large),
			step(http2.FrameWindowUpdate, 0, 0, number(80_000)), step(http2.FrameWindowUpdate, 0, 1, number(50_000)),
			step(resetFrame, 0, 3, number(8)),
		},
		{ // a stream of requests, while the settings change
			step(settingsFrame, 0, 0, initialWindow+number(10)+headerTableSize+number(0)),
			call(1, stream), step(dataFrame, 0, 1, watch(10)+watch(3000)), step(dataFrame, 0, 1, watch(70_000)),
			step(settingsFrame, 0, 0, initialWindow+number(1<<20)), step(http2.FrameWindowUpdate, 0, 0, number(1<<20)),
			step(dataFrame, endStreamFlag, 1, ""),
		},
		{ // compression and a deadline
			call(1, put, [2]string{"grpc-encoding", "gzip"}),
			step(dataFrame, endStreamFlag, 1, "\x01"+number(compressed.Len())+compressed.String()),
			call(3, put, [2]string{"grpc-timeout", "50m"}), withFiller(1, step(dataFrame, 0, 3, beforeFiller(4))),
		},
		{ // HTTP requests
			step(headersFrame, endHeadersFlag, 1, post+"\x00\x06expect\x0c100-continue\x00\x0econtent-length\x012"),
			step(dataFrame, endStreamFlag, 1, "{}"), step(headersFrame, endHeadersFlag|endStreamFlag, 3, "\x82\x87\x84"),
			step(headersFrame, endHeadersFlag, 5, post+"\x00\x05hurry\x011"), withFiller(4, step(dataFrame, 0, 5, "")),
		},
		{ // input that waits for its handler, while the memory for windows runs out and returns
			step(settingsFrame, 1, 0, ""), step(settingsFrame, 0, 0, initialWindow+number(0)),
			call(1, stream), step(dataFrame, 0, 1, watch(70_000)+watch(70_000)), call(3, put),
			withFiller(16, step(dataFrame, 0, 1, "")), withFiller(16, step(dataFrame, 0, 1, "")),
			step(exhaustStep, 0, 0, ""), step(idleStep, 0, 0, ""), withFiller(16, step(dataFrame, 0, 1, "")),
			step(settingsFrame, 1, 0, ""), withFiller(4, step(dataFrame, 0, 3, beforeFiller(20))),
			step(exhaustStep, 0, 0, ""), withFiller(16, step(dataFrame, endStreamFlag, 3, "")),
		},
		{ // too many streams
			call(1, put), call(3, put), call(5, stream), call(7, get), call(9, put), step(dataFrame, 0, 9, small),
			step(resetFrame, 0, 1, number(8)), call(11, put),
		},
		{ // a header of 9 KiB
			withFiller(9, step(headersFrame, endHeadersFlag, 1, block(put)+"\x00\x01a\x7f\x81\x47")),
			step(dataFrame, endStreamFlag, 1, small),
		},
		{ // draining
			call(1, put), step(drainStep, 0, 0, ""), call(3, stream), step(pingFrame, 1, 0, "draining"),
			call(5, put), step(dataFrame, endStreamFlag, 1, small), step(dataFrame, endStreamFlag, 5, small),
		},
		{ // other frames, and a violation during a call
			step(pingFrame, 0, 0, "any ping"), step(http2.FramePriority, 0, 1, number(0)+"\x10"), call(1, put),
			withFiller(1, step(dataFrame, 0, 1, beforeFiller(4))), step(http2.FrameGoAway, 0, 0, number(0)+number(0)),
			step(http2.FramePushPromise, endHeadersFlag, 1, number(2)), call(2, put), call(3, put),
		},
	}
}
