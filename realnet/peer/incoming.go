package peer

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// Limits of an unproven connection: one that has not yet sent a message for this node's present
// incarnation, which strangers don't know. Only blank nodes and the peers of a replaced disk have
// a reason to send other messages first, and those are few and short.
const (
	unprovenFrame    = 64 << 10              // bytes of a frame that is looked into
	unprovenMessages = 16                    // of such a frame that are delivered
	unprovenAtOnce   = 16                    // frames that are read without a pause
	unprovenPause    = 50 * time.Millisecond // behind each further one
	unprovenTurn     = 2 * time.Millisecond  // before each: all such connections take turns, for they may be many
	unprovenPiece    = 1 << 20               // bytes of a longer frame that are passed over in a turn
)

// duplicateAfter is how long two connections in the name of one node must be open side by side
// before they count as two processes. A node ends its connection before it makes the next;
// where that can't be heard, TCP finds it dead in less time (see peerKeepIdle).
const duplicateAfter = 15 * time.Second

// processStart is the origin of incoming.firstMessageAt.
var processStart = time.Now()

// incoming is a connection to the messaging port. Several may use one peer's name at a time: if the
// newest closed the others, any stranger that knows a name could cut nodes apart. TCP keep-alive ends
// the dead ones.
type incoming struct {
	conn           net.Conn
	evicted        chan struct{} // closed when the connection is evicted
	peer           *Peer         // as its hello says; nil before that
	version        byte
	caller         route.Caller // guarded by the peer's mu
	slot           *guard.Slot
	firstMessageAt atomic.Int64 // when it brought its first message, in ns since the process started; 0: none yet
}

// recordMessage notes that the connection brought messages.
func (in *incoming) recordMessage() {
	if in.firstMessageAt.Load() == 0 {
		in.firstMessageAt.Store(int64(time.Since(processStart)))
	}
}

// overlaps reports whether a younger connection has been in use beside this one for duplicateAfter.
func (in *incoming) overlaps(younger *incoming) bool {
	first := in.firstMessageAt.Load()
	second := younger.firstMessageAt.Load()
	return first != 0 && first < second && int64(time.Since(processStart))-second > int64(duplicateAfter)
}

// readUnproven reads a connection until the next frame begins with a message for this node's present
// incarnation. What comes before is delivered as far as the limits above allow.
func (t *Transport) readUnproven(in *incoming, fr *frame.Reader) error {
	for n := 0; ; n++ {
		size, to, err := fr.Addressee()
		if err != nil || to == t.incarnation {
			return err
		}
		if !t.waitTurn(in) {
			return net.ErrClosed
		}
		if size > unprovenFrame {
			err = fr.Discard(unprovenPiece, func() bool { return t.waitTurn(in) })
		} else {
			err = t.deliverFirst(in, fr)
		}
		if err != nil {
			return err
		}
		if n >= unprovenAtOnce && !t.sleep(unprovenPause) {
			return net.ErrClosed
		}
	}
}

// waitTurn waits until an unproven connection may be read again. It returns false if the connection
// has ended.
func (t *Transport) waitTurn(in *incoming) bool {
	select {
	case t.unprovenTurns <- struct{}{}:
		defer func() { <-t.unprovenTurns }()
		return t.sleep(unprovenTurn)
	case <-in.evicted:
	case <-t.ctx.Done():
	}
	return false
}

// deliverFirst delivers the first messages of a frame.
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

// sleep waits; false if the transport closes.
func (t *Transport) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-t.ctx.Done():
		return false
	}
}
