package realnet

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/route"
)

// What a connection may ask of this node before it has brought a message for its present
// incarnation, which strangers don't know. Only blank nodes, and peers of a disk that was
// replaced, have anything to say until then: a few short messages, now and then.
const (
	unprovenFrame    = 64 << 10              // bytes of a frame that is looked into
	unprovenMessages = 16                    // of such a frame that are delivered
	unprovenAtOnce   = 16                    // frames that are read without a pause
	unprovenPause    = 50 * time.Millisecond // behind each further one
	unprovenTurn     = 2 * time.Millisecond  // before each: all such connections take turns, for they may be many
	unprovenPiece    = 1 << 20               // bytes of a longer frame that are passed over in a turn
)

// bothOpen is how long two connections in the name of one node must be open side by side
// before they count as two processes. A node ends its connection before it makes the next;
// where that can't be heard, TCP finds it dead in less time (see peerKeepIdle).
const bothOpen = 15 * time.Second

// incoming is a connection to the messaging port. Several in the name of one peer live side by
// side: were the newest to end the others, anybody who knows a name could cut nodes apart. One
// that leads nowhere any more is ended by TCP.
type incoming struct {
	conn    net.Conn
	over    chan struct{} // closed when the connection has to make way
	peer    *peer         // as its hello says; nil before that
	version byte
	caller  route.Caller // guarded by the peer's mu
	place   *place
	spoke   atomic.Int64 // when it brought its first message, in ns since the process started; 0: none yet
}

// heard notes that the connection brought messages.
func (in *incoming) heard() {
	if in.spoke.Load() == 0 {
		in.spoke.Store(int64(time.Since(started)))
	}
}

// beside reports whether a younger connection has been open beside in for long.
func (in *incoming) beside(younger *incoming) bool {
	first, second := in.spoke.Load(), younger.spoke.Load()
	return first != 0 && first < second && int64(time.Since(started))-second > int64(bothOpen)
}

// prove reads a connection until the next frame begins with a message for this node's present
// incarnation. What comes before is delivered as far as the limits above allow.
func (t *transport) prove(in *incoming, fr *frame.Reader) error {
	for n := 0; ; n++ {
		size, to, err := fr.Addressee()
		if err != nil || to == t.own {
			return err
		}
		if !t.turn(in) {
			return net.ErrClosed
		}
		if size > unprovenFrame {
			err = fr.PassOver(unprovenPiece, func() bool { return t.turn(in) })
		} else {
			err = t.deliverFirst(in, fr)
		}
		if err != nil {
			return err
		}
		if n >= unprovenAtOnce && !t.pause(unprovenPause) {
			return net.ErrClosed
		}
	}
}

// turn waits until a connection may say more; false if it has ended.
func (t *transport) turn(in *incoming) bool {
	select {
	case t.turns <- struct{}{}:
		defer func() { <-t.turns }()
		return t.pause(unprovenTurn)
	case <-in.over:
	case <-t.ctx.Done():
	}
	return false
}

// deliverFirst delivers the first messages of a frame.
func (t *transport) deliverFirst(in *incoming, fr *frame.Reader) error {
	envs, size, err := t.nextFrame(nil, fr, in)
	if err != nil {
		return err
	}
	in.heard()
	if len(envs) > 0 && !t.deliver(in.peer.name, envs[:min(len(envs), unprovenMessages)], size) {
		return net.ErrClosed
	}
	return nil
}

// pause waits; false if the transport closes.
func (t *transport) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-t.ctx.Done():
		return false
	}
}
