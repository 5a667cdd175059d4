package frame

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// Errors that Queue.Add returns when it drops a message.
var (
	ErrQueueFull = errors.New("the send queue is full")
	ErrTooLarge  = errors.New("the message exceeds the maximum frame size")
)

const (
	// forwardShare is the number of consensus bytes after which a waiting forward lane gets one
	// turn, so that it is not starved.
	forwardShare = 7 * FragmentSize
	// keepBuffer is the capacity in bytes of the largest buffer that is kept for reuse. It holds a few chunks of a
	// snapshot.
	keepBuffer = 4 << 20
)

// Queue is the send queue of one connection. It collects messages into frames, and decides in which
// order the lanes use the connection. A Queue is not safe for concurrent use.
type Queue struct {
	version byte
	lanes   [core.Lanes]laneQueue
	// overtaken is the number of consensus bytes that were sent while the forward lane was waiting.
	overtaken int
	frames    int // number of frames completed since the last Flush
}

// laneQueue holds the frames of one lane in two buffers, so that adding a message never copies a
// large frame that is being sent.
type laneQueue struct {
	limit   int
	filling []byte // frames that follow those in sending
	open    int    // size of the unfinished frame at the end of filling, or 0 if there is none
	sending []byte
	sent    int // number of bytes of sending that have been sent
	offset  int // offset of the next fragment within the messages of the frame at sending[sent:]
}

// NewQueue returns an empty queue for a connection with the given protocol version. The consensus
// lane drops new messages while more than limit bytes wait behind those that it is sending. The
// forward lane has half of that capacity, and the urgent lane a sixteenth.
func NewQueue(version byte, limit int) *Queue {
	q := &Queue{version: version}
	q.lanes[core.LaneUrgent].limit = limit / 16
	q.lanes[core.LaneConsensus].limit = limit
	q.lanes[core.LaneForward].limit = limit / 2
	return q
}

// Add encodes a message into the unfinished frame of its lane. The message may not be available to
// Next until Flush is called. Add returns ErrQueueFull or ErrTooLarge if it drops the message.
func (q *Queue) Add(e *core.Envelope) error {
	l := &q.lanes[e.Msg.Kind().Lane()]
	at := len(l.filling)
	if at > l.limit {
		return ErrQueueFull
	}
	if l.open == 0 {
		l.filling = Begin(l.filling, q.version)
	}
	l.filling = AppendEnvelope(l.filling, e)
	if l.open > 0 && len(l.filling)-at > FragmentSize {
		// A large message gets a new frame, because a frame is delivered only when all of it has
		// arrived. Otherwise a new master's first heartbeat would wait for the values behind it.
		q.endFrame(l, at)
		l.filling = slices.Insert(l.filling, at, Begin(nil, q.version)...)
	}
	if len(l.filling)-at-HeaderSize > MaxBody {
		l.filling = l.filling[:at]
		return ErrTooLarge
	}
	l.open += len(l.filling) - at
	if l.open > SoftLimit {
		q.endFrame(l, len(l.filling))
	}
	return nil
}

// endFrame completes the unfinished frame of a lane, which ends at l.filling[end]. A frame that
// will be fragmented only needs its length, because each fragment has its own checksums.
func (q *Queue) endFrame(l *laneQueue, end int) {
	f := l.filling[end-l.open : end]
	if len(f) > FragmentSize {
		binary.LittleEndian.PutUint32(f, uint32(len(f)-HeaderSize))
	} else {
		End(f, 0)
	}
	l.open = 0
	q.frames++
}

// Flush completes the unfinished frames. It returns the number of frames that were completed since
// the previous call.
func (q *Queue) Flush() (frames int) {
	for i := range q.lanes {
		if l := &q.lanes[i]; l.open > 0 {
			q.endFrame(l, len(l.filling))
		}
	}
	frames = q.frames
	q.frames = 0
	return frames
}

// Len returns the number of queued bytes in all lanes.
func (q *Queue) Len() int {
	n := 0
	for i := range q.lanes {
		l := &q.lanes[i]
		n += len(l.filling) + len(l.sending) - l.sent - l.offset
	}
	return n
}

// Next removes the bytes that should be sent next and appends them to dst, until dst holds at least
// FragmentSize bytes or nothing is ready. It never appends as much as twice that size. The caller
// must write all of the bytes before those of a later call.
func (q *Queue) Next(dst []byte) []byte {
	for len(dst) < FragmentSize {
		lane, ok := q.pick()
		if !ok {
			break
		}
		before := len(dst)
		dst = q.take(dst, lane)
		if lane == core.LaneForward {
			q.overtaken = 0
		} else if lane == core.LaneConsensus && q.lanes[core.LaneForward].ready() {
			q.overtaken += len(dst) - before
		}
	}
	return dst
}

// pick returns the lane that sends next. ok is false if no lane has anything to send.
func (q *Queue) pick() (lane core.Lane, ok bool) {
	switch {
	case q.lanes[core.LaneUrgent].ready():
		return core.LaneUrgent, true
	case q.lanes[core.LaneForward].ready() && (q.overtaken >= forwardShare || !q.lanes[core.LaneConsensus].ready()):
		return core.LaneForward, true
	default:
		return core.LaneConsensus, q.lanes[core.LaneConsensus].ready()
	}
}

func (l *laneQueue) ready() bool { return len(l.sending) > 0 || len(l.filling) > 0 && l.open == 0 }

// take moves at most FragmentSize bytes from a ready lane to dst.
func (q *Queue) take(dst []byte, lane core.Lane) []byte {
	l := &q.lanes[lane]
	if len(l.sending) == 0 {
		l.sending, l.filling = l.filling, l.sending
	}
	rest := l.sending[l.sent:]
	size := HeaderSize + int(binary.LittleEndian.Uint32(rest))
	if size <= FragmentSize {
		dst = append(dst, rest[:size]...)
	} else {
		msgs := rest[HeaderSize+1 : size]
		dst, l.offset = appendFragment(dst, q.version, lane, msgs, l.offset)
		if l.offset < len(msgs) {
			return dst
		}
	}
	l.advance(size)
	return dst
}

// advance records that the next n bytes of l.sending have been sent.
func (l *laneQueue) advance(n int) {
	l.offset = 0
	l.sent += n
	if l.sent < len(l.sending) {
		return
	}
	l.sent = 0
	l.sending = l.sending[:0]
	if cap(l.sending) > keepBuffer {
		l.sending = nil
	}
}
