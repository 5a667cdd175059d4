package h2

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
)

// Each test in this file states one assumption that the package makes about undocumented behaviour of
// gRPC. It checks the assumption against a gRPC server that has the package's options, but no conn
// beneath it. A failure therefore means that gRPC has changed, and not this package.

// gRPC reads a connection on one goroutine, and handles each frame before it reads the next. In
// particular, it calls the tap handle on that goroutine, right after the headers of a call. The tap
// handle is not told the ID of the stream, so conn.openStream takes it from the last HEADERS frame.
func TestGRPC_HandlesEachFrameBeforeItReadsTheNext(t *testing.T) {
	const broken = "gRPC reads ahead, or runs the tap handle on another goroutine. " +
		"conn.openStream would give a call the requests of another call."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		admitting := false
		g.admit = func(context.Context) {
			admitting = true
			<-t.Context().Done()
		}
		g.send(callHeaders(1, anyMethod))
		require.True(t, admitting, "the tap handle has not been called")
		require.Zero(t, g.socket.reading.Load(), "a read is in progress while the tap handle runs")
	})
}

// The peer in the context of the tap handle holds the very value that LocalAddr has returned, and not
// a copy or a normalized address.
func TestGRPC_PassesTheLocalAddressOnUnchanged(t *testing.T) {
	const broken = "gRPC hides or replaces the local address of a connection. " +
		"connOf needs another way to find the conn of a call."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		var got net.Addr
		g.admit = func(ctx context.Context) {
			if p, ok := peer.FromContext(ctx); ok {
				got = p.LocalAddr
			}
		}
		g.send(callHeaders(1, anyMethod))
		require.True(t, got == g.socket.LocalAddr(), "the address is a %T", got)
	})
}

// gRPC starts the handler for unknown services right after the headers, and lets it respond and
// succeed although no request has passed through gRPC.
func TestGRPC_ServesACallWithoutSeeingItsRequest(t *testing.T) {
	const broken = "gRPC waits for a request, or checks that there was one. " +
		"It never gets one, because conn.Read keeps the DATA frames."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.serve = respondWith([]byte("response"))
		g.send(callHeaders(1, anyMethod))
		require.Subset(t, g.written(), []string{"HEADERS 1", "DATA 1", "TRAILERS 1"})
	})
}

// gRPC resets a stream after its trailers if the client may still be sending. An empty DATA frame with
// END_STREAM prevents that, although gRPC has received no message.
func TestGRPC_TakesAnEmptyDataFrameAsTheEndOfTheRequests(t *testing.T) {
	const broken = "gRPC does not accept the frame that conn.beginData composes at the end of the requests. " +
		"Calls that succeed would be reset."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.serve = func(out grpc.ServerStream) error {
			time.Sleep(time.Second)
			return out.SendMsg(response([]byte("response")))
		}
		g.send(callHeaders(1, anyMethod), frame(dataFrame, endStreamFlag, 1, nil))
		time.Sleep(time.Second)
		require.Equal(t, []string{"HEADERS 1", "DATA 1", "TRAILERS 1"}, g.written())
	})
}

// The first frame of gRPC is its SETTINGS, which leave the initial window and the frame size at their
// defaults. It sends no other settings and no window updates. It also ignores the acknowledgement of
// the SETTINGS frame that conn inserts.
func TestGRPC_LeavesTheReceiveWindowsAlone(t *testing.T) {
	const broken = "gRPC takes part in the flow control of requests, or objects to settings that are not its own. " +
		"Clients would exceed the windows of appendInitialWindows and stream.refillWindowLocked, and be disconnected."
	const maxFrameSetting = 5
	assume(t, broken, func(t *testing.T, g *bareServer) {
		require.Equal(t, []string{"SETTINGS 0", "SETTINGS 0"}, describe(g.greeting))
		require.EqualValues(t, ackFlag, g.greeting[1].Flags)
		defaults := map[uint16]uint32{initialWindowSetting: defaultWindowBytes, maxFrameSetting: maxFrameBytes}
		for setting := range slices.Chunk(g.greeting[0].Payload, 6) {
			id := binary.BigEndian.Uint16(setting)
			if want, matters := defaults[id]; matters {
				require.Equal(t, want, binary.BigEndian.Uint32(setting[2:]), "setting %d", id)
			}
		}
		ack := frame(settingsFrame, ackFlag, 0, nil)
		g.send(ack, ack, callHeaders(1, anyMethod), frame(dataFrame, endStreamFlag, 1, nil))
		time.Sleep(time.Minute)
		require.Empty(t, g.written())
		require.False(t, g.socket.closed.Load())
	})
}

// The DATA frames of a stream hold each response as a prefix of five bytes and the bytes from the codec,
// in order and without padding. gRPC would compress them only at the client's request, and only if the
// program had registered a compressor.
func TestGRPC_WritesEachResponseAsItsPrefixAndItsBytes(t *testing.T) {
	const broken = "gRPC pads, compresses or reorders responses. " +
		"stream.wroteLocked counts their bytes, and would release their claims at the wrong time."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		bodies := [][]byte{[]byte("small"), {}, bytes.Repeat([]byte("large"), maxFrameBytes/2)}
		g.serve = respondWith(bodies...)
		g.send(callHeaders(1, anyMethod))
		var want []byte
		for _, body := range bodies {
			want = append(binary.BigEndian.AppendUint32(append(want, 0), uint32(len(body))), body...)
		}
		require.True(t, bytes.Equal(want, dataOf(g.frames())), "the DATA frames differ from the responses")
	})
}

// gRPC keeps the buffers that the codec returns until the client's window lets it write them.
func TestGRPC_QueuesResponsesWithoutCopyingThem(t *testing.T) {
	const broken = "gRPC copies a response that it queues. encodedResponse.memory does not pay for that copy."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		body := []byte("old")
		g.serve = respondWith(body)
		g.send(setWindow(0), callHeaders(1, anyMethod))
		copy(body, "new")
		g.send(setWindow(defaultWindowBytes))
		require.Equal(t, "\x00\x00\x00\x00\x03new", string(dataOf(g.frames())))
	})
}

// A queued response of one part occupies at most QueuedBytes in addition to its bytes.
func TestGRPC_NeedsAtMostQueuedBytesForAQueuedResponse(t *testing.T) {
	const broken = "gRPC needs more memory for a queued response than the claims pay for. Raise QueuedBytes."
	const responses = 10_000 // their prefixes and bytes fit in the 64 KiB that gRPC queues for a stream
	heapBytes := func() int64 {
		var stats runtime.MemStats
		collectGarbage()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.serve = respondWith(slices.Repeat([][]byte{{0}}, responses)...)
		before := heapBytes()
		g.send(setWindow(0), callHeaders(1, anyMethod))
		require.EqualValues(t, 1, g.returned.Load(), "gRPC has not queued all responses")
		require.LessOrEqual(t, (heapBytes()-before)/responses, int64(QueuedBytes))
	})
}

// A WINDOW_UPDATE without an increment makes gRPC cancel the call, drop its queued responses and then
// write an RST_STREAM, even if the client's window is closed or the handler has already returned. The
// connection stays open.
func TestGRPC_DropsResponsesAndResetsTheStreamAfterAnEmptyWindowUpdate(t *testing.T) {
	const broken = "The frame of appendReset does not make gRPC drop the responses of one stream and reset it. " +
		"A client that does not read would keep memory for which no claim pays, or lose its other calls."
	for _, handlerWaits := range []bool{true, false} {
		assume(t, broken, func(t *testing.T, g *bareServer) {
			var queued weak.Pointer[byte]
			g.serve = func(out grpc.ServerStream) error {
				body := make([]byte, 1<<10)
				queued = weak.Make(&body[0])
				err := out.SendMsg(response(body))
				if handlerWaits {
					<-out.Context().Done()
				}
				return err
			}
			g.send(setWindow(0), callHeaders(1, anyMethod))
			require.NotContains(t, g.written(), "RST_STREAM 1")
			g.send(appendReset(nil, 1))
			require.Equal(t, []string{"RST_STREAM 1"}, g.written())
			require.EqualValues(t, 1, g.returned.Load(), "the call has not been cancelled")
			collectGarbage()
			require.Nil(t, queued.Value(), "gRPC still refers to the response")
			require.False(t, g.socket.closed.Load())
		})
	}
}

// An RST_STREAM from the client cancels the call. gRPC writes nothing on the stream afterwards, even if
// the handler still sends a response.
func TestGRPC_CancelsACallSilentlyWhenTheClientResetsIt(t *testing.T) {
	const broken = "gRPC goes on with a stream that the client has reset. " +
		"conn.closeIfFlushed has already released its claims."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.serve = func(out grpc.ServerStream) error {
			<-out.Context().Done()
			return out.SendMsg(response([]byte("late")))
		}
		g.send(callHeaders(1, anyMethod), frame(resetFrame, 0, 1, make([]byte, 4)))
		require.EqualValues(t, 1, g.returned.Load(), "the call has not been cancelled")
		require.Empty(t, g.written())
	})
}

// Unless the client resets it, every stream that the tap handle has accepted ends with a HEADERS frame
// with END_STREAM or with an RST_STREAM, after its last response. That also holds if gRPC never starts
// the handler.
func TestGRPC_EndsEveryAdmittedStreamWithTrailersOrAReset(t *testing.T) {
	const broken = "gRPC ends a stream without a frame that conn.observeFrameLocked recognizes. " +
		"Each such call would count against the limit on streams until its connection closes."
	for name, test := range map[string]struct {
		headers []byte
		serve   func(grpc.ServerStream) error
	}{
		"success":            {callHeaders(1, anyMethod), respondWith([]byte("response"))},
		"failure":            {callHeaders(1, anyMethod), func(grpc.ServerStream) error { return errTruncated }},
		"timeout":            {callHeaders(1, anyMethod, [2]string{"grpc-timeout", "1S"}), awaitCancellation},
		"expired on arrival": {callHeaders(1, anyMethod, [2]string{"grpc-timeout", "0n"}), awaitCancellation},
		"unknown encoding":   {callHeaders(1, anyMethod, [2]string{"grpc-encoding", "unknown"}), awaitCancellation},
		"malformed method":   {callHeaders(1, "/malformed"), awaitCancellation},
	} {
		assume(t, broken, func(t *testing.T, g *bareServer) {
			g.serve = test.serve
			g.send(test.headers)
			time.Sleep(time.Minute)
			got := g.written()
			end := slices.IndexFunc(got, func(f string) bool { return f == "TRAILERS 1" || f == "RST_STREAM 1" })
			require.GreaterOrEqual(t, end, 0, "%s: %v", name, got)
			require.NotContains(t, got[end:], "DATA 1", name)
		})
	}
}

// gRPC may reset a stream that has no call yet, and then still accept a call on it. conn.parse prevents
// that for HEADERS and WINDOW_UPDATE frames, and keeps the DATA frames. gRPC ignores any other frame on
// such a stream, or closes the connection.
func TestGRPC_ResetsAFutureStreamOnlyForHeadersAndWindowUpdates(t *testing.T) {
	const broken = "Another type of frame makes gRPC reset a stream before its call, and conn.parse must reject it too. " +
		"Otherwise a client can release the claims of a call while gRPC holds its responses."
	const lastKnownFrame = 16 // PRIORITY_UPDATE of RFC 9218
	assume(t, broken, func(t *testing.T, g *bareServer) {
		for kind := byte(0); kind <= lastKnownFrame+1; kind++ {
			if kind == dataFrame || kind == headersFrame || kind == windowUpdateFrame {
				continue
			}
			// The payloads are too short, zero, or refer to the stream itself.
			for _, payload := range [][]byte{{}, {0, 0, 0, 0}, {0, 0, 0, 1}, {0, 0, 0, 1, 0}, make([]byte, 8)} {
				g.connect()
				_, _ = g.client.Write(frame(kind, 0, 1, payload)) // gRPC may close the connection before the end
				require.NotContains(t, g.written(), "RST_STREAM 1", "type %d, payload %v", kind, payload)
			}
		}
	})
}

// gRPC may split a frame across writes, but it writes the rest without waiting for anything else.
func TestGRPC_NeverPausesInTheMiddleOfAFrame(t *testing.T) {
	const broken = "gRPC holds back the end of a frame. " +
		"The window updates of conn.openWindowLocked would wait for it, and so would the requests."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.serve = respondWith(make([]byte, 2*defaultWindowBytes))
		g.send(callHeaders(1, anyMethod))
		require.Len(t, dataOf(g.frames()), defaultWindowBytes)
	})
}

// If gRPC has nothing else to send, it writes the acknowledgement of a PING whole and alone.
func TestGRPC_WritesALonePingAcknowledgementInOneWrite(t *testing.T) {
	const broken = "conn.holdPingAck does not recognize the acknowledgement of a PING. " +
		"Calls still work, but each may cost one more system call on both sides."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.send(frame(pingFrame, 0, 0, []byte("any ping")))
		require.Equal(t, [][]byte{frame(pingFrame, ackFlag, 0, []byte("any ping"))}, g.socket.takeWrites())
	})
}

// After the handshake, gRPC neither sets nor clears the read deadline of a connection.
func TestGRPC_SetsNoDeadlineAfterTheHandshake(t *testing.T) {
	const broken = "gRPC uses the read deadline, with which stream.abortResponse wakes conn.Read. " +
		"A stalled response would close its whole connection, and conn.Read may clear a deadline of gRPC."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		before := g.socket.deadlines.Load()
		g.serve = respondWith([]byte("response"))
		g.send(callHeaders(1, anyMethod), frame(pingFrame, 0, 0, []byte("any ping")))
		time.Sleep(time.Minute)
		require.Equal(t, before, g.socket.deadlines.Load())
	})
}

// When a read fails, gRPC cancels the calls of the connection and closes it.
func TestGRPC_ClosesAConnectionThatFails(t *testing.T) {
	const broken = "gRPC keeps a connection after a failed read. " +
		"Only conn.Close releases the slot of a client that has left or has been evicted."
	assume(t, broken, func(t *testing.T, g *bareServer) {
		g.send(callHeaders(1, anyMethod))
		require.NoError(t, g.client.Close())
		synctest.Wait()
		require.True(t, g.socket.closed.Load())
		require.EqualValues(t, 1, g.returned.Load(), "the call has not been cancelled")
	})
}
