package peer

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// These limits apply to unproven connections, which may come from outside the cluster. A connection
// is proven once it delivers a message addressed to this node's incarnation, a random ID that
// outsiders do not know. A legitimate peer sends other messages first only if it has not joined a
// cluster or if this node's disk was replaced. Those messages are few and small.
const (
	unprovenFrame    = 64 << 10              // size in bytes of the largest frame that is decoded
	unprovenMessages = 16                    // maximum number of messages delivered per frame
	unprovenBurst    = 16                    // number of frames that are read without a pause
	unprovenPause    = 50 * time.Millisecond // pause after each frame beyond the initial burst
	// unprovenDelay is the delay before each frame from a connection that has not been shown to
	// come from a cluster node. The delays of all such connections are serialized, which limits
	// their combined rate.
	unprovenDelay = 2 * time.Millisecond
	unprovenPiece = 1 << 20 // bytes of an oversized frame that are discarded after each delay
)

// duplicateAfter is how long two connections with the same node name must coexist before they are
// attributed to different processes. A node closes its connection before opening a new one. If the
// close is lost, TCP keep-alive detects the dead connection in less than this time (see
// peerKeepIdle).
const duplicateAfter = 15 * time.Second

// processStart is the reference time for incoming.firstMessageAt.
var processStart = time.Now()

// incoming is a connection accepted on the messaging port. Several connections may use the same
// peer name at once. If a new connection closed the older ones, any client that knew a node name
// could partition the cluster. Dead connections are closed by TCP keep-alive instead.
type incoming struct {
	conn    net.Conn
	evicted chan struct{} // closed when the connection is evicted
	peer    *Peer         // peer named in the hello, or nil if not yet known
	version byte
	caller  route.Caller // guarded by peer.mu
	slot    *guard.Slot
	// firstMessageAt is the arrival time of the first message in nanoseconds since processStart, or
	// 0 if no message has arrived.
	firstMessageAt atomic.Int64
}

// recordMessage records the arrival time of the connection's first message.
func (in *incoming) recordMessage() {
	if in.firstMessageAt.Load() == 0 {
		in.firstMessageAt.Store(int64(time.Since(processStart)))
	}
}

// overlaps reports whether this connection and younger have been in use at the same time for longer
// than duplicateAfter. A connection is in use from its first message. The result is false unless
// younger started after this connection.
func (in *incoming) overlaps(younger *incoming) bool {
	first := in.firstMessageAt.Load()
	second := younger.firstMessageAt.Load()
	return first != 0 && first < second && int64(time.Since(processStart))-second > int64(duplicateAfter)
}

// readUnproven reads from a connection that has not yet been shown to come from a cluster node,
// subject to strict rate and size limits. It returns when the next frame starts with a message
// addressed to this node's incarnation, a random ID that outsiders do not know.
func (t *Transport) readUnproven(in *incoming, fr *frame.Reader) error {
	for frames := 0; ; {
		next, err := fr.Peek()
		if err != nil || next.To == t.incarnation {
			return err
		}
		if !t.waitTurn(in) {
			return net.ErrClosed
		}
		if next.Fragment || next.Size > unprovenFrame {
			err = fr.Discard(unprovenPiece, func() bool { return t.waitTurn(in) })
		} else {
			err = t.deliverFirst(in, fr)
		}
		if err != nil {
			return err
		}
		if next.Fragment {
			continue // like the pieces of an oversized frame, fragments only wait for their turn
		}
		frames++
		if frames > unprovenBurst && !sleep(t.ctx, unprovenPause) {
			return net.ErrClosed
		}
	}
}

// waitTurn blocks until the shared rate limit allows an unproven connection to proceed. It returns
// false if the connection was evicted or the transport was closed.
func (t *Transport) waitTurn(in *incoming) bool {
	select {
	case t.unprovenSem <- struct{}{}:
		defer func() { <-t.unprovenSem }()
		return sleep(t.ctx, unprovenDelay)
	case <-in.evicted:
	case <-t.ctx.Done():
	}
	return false
}

// deliverFirst reads one frame and delivers at most unprovenMessages of its messages.
func (t *Transport) deliverFirst(in *incoming, fr *frame.Reader) error {
	envs, size, err := t.nextFrame(nil, fr, in)
	if err != nil {
		return err
	}
	in.recordMessage()
	if len(envs) > 0 && !t.deliver(in.peer.name, envs[:min(len(envs), unprovenMessages)], size) {
		return net.ErrClosed
	}
	return nil
}

// sleep waits for d. It returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
