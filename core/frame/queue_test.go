package frame

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
)

func accept(size int) core.Message {
	return &core.Accept{Values: []core.Value{bytes.Repeat([]byte("abcdefg"), size/7+1)}}
}

func forward(size int) core.Message {
	return &core.Forward{Updates: [][]byte{bytes.Repeat([]byte("hijklmn"), size/7+1)}, Demands: make([]core.Demand, 1)}
}

// pipe connects a Queue to a Reader.
type pipe struct {
	t require.TestingT
	*Queue
	wire   bytes.Buffer
	reader *Reader
}

func newPipe(t require.TestingT, version byte, limit int) *pipe {
	p := &pipe{t: t, Queue: NewQueue(version, limit)}
	p.reader = NewReader(&p.wire, MaxBody)
	return p
}

func (p *pipe) add(msg core.Message) error {
	return p.Add(&core.Envelope{Version: p.version, Msg: msg})
}

func (p *pipe) send(msgs ...core.Message) {
	for _, msg := range msgs {
		require.NoError(p.t, p.add(msg))
	}
	p.Flush()
}

// step transmits the result of one call of Next, and returns the messages that it completes.
func (p *pipe) step() (msgs []core.Message) {
	b := p.Next(nil)
	require.Less(p.t, len(b), 2*FragmentSize)
	p.wire.Write(b)
	for {
		b, err := p.reader.Next(p.version)
		if err == io.EOF {
			return msgs
		}
		require.NoError(p.t, err)
		envs, err := Envelopes(nil, b, 0, 1)
		require.NoError(p.t, err)
		for _, e := range envs {
			msgs = append(msgs, e.Msg)
		}
	}
}

// stepsUntil returns the number of steps after which a message of the given kind has arrived.
func (p *pipe) stepsUntil(kind core.MessageKind) int {
	for steps := 1; ; steps++ {
		require.NotZero(p.t, p.Len(), "the message was lost")
		for _, msg := range p.step() {
			if msg.Kind() == kind {
				return steps
			}
		}
	}
}

func TestQueue_AnUrgentMessageOvertakesLargeOnes(t *testing.T) {
	p := newPipe(t, core.Version, MaxBody)
	p.send(accept(4<<20), forward(4<<20))
	for round := range uint64(20) {
		require.Empty(t, p.step())
		p.send(&core.Renew{Round: round})
		require.Equal(t, []core.Message{&core.Renew{Round: round}}, p.step())
	}
}

func TestQueue_AVoteOvertakesALargeForward(t *testing.T) {
	p := newPipe(t, core.Version, MaxBody)
	p.send(forward(2 << 20))
	p.step()
	p.send(&core.Accepted{})
	require.Equal(t, 1, p.stepsUntil(core.KindAccepted))
}

func TestQueue_ForwardsGetAnEighthOfABusyConnection(t *testing.T) {
	p := newPipe(t, core.Version, MaxBody)
	p.send(forward(10*fragmentData-1000), accept(8<<20))
	require.Equal(t, 80, p.stepsUntil(core.KindForward))
}

func TestQueue_AHeartbeatDoesNotWaitForTheValuesBehindIt(t *testing.T) {
	p := newPipe(t, core.Version, MaxBody)
	p.send(&core.Heartbeat{}, accept(2<<20))
	require.Equal(t, 1, p.stepsUntil(core.KindHeartbeat))
}

// Limit: Send queue to one peer
func TestQueue_AFullLaneDoesNotAffectTheOthers(t *testing.T) {
	msgs := [core.Lanes]core.Message{&core.Renew{}, accept(1000), forward(1000)}
	const limit = 160_000
	for full, capacity := range [core.Lanes]int{limit / 16, limit, limit / 2} {
		p := newPipe(t, core.Version, limit)
		for p.Len() <= capacity {
			p.send(msgs[full])
		}
		for lane, msg := range msgs {
			if lane == full {
				require.ErrorIs(t, p.add(msg), ErrQueueFull)
			} else {
				require.NoError(t, p.add(msg))
			}
		}
	}
}

func TestQueue_AnOversizedMessageIsDroppedAlone(t *testing.T) {
	p := newPipe(t, core.Version, MaxBody)
	require.NoError(t, p.add(&core.Chosen{Commit: 1}))
	require.ErrorIs(t, p.add(&core.Accept{Values: []core.Value{make(core.Value, MaxBody)}}), ErrTooLarge)
	p.send(&core.Chosen{Commit: 2})
	require.Equal(t, []core.Message{&core.Chosen{Commit: 1}, &core.Chosen{Commit: 2}}, p.step())
}

func TestQueue_EachLaneDeliversEverythingInOrder(t *testing.T) {
	sizes := rapid.OneOf(rapid.IntRange(0, 100), rapid.IntRange(FragmentSize-200, FragmentSize), rapid.IntRange(0, 3*FragmentSize))
	rapid.Check(t, func(t *rapid.T) {
		p := newPipe(t, core.Version, MaxBody)
		var sent, received [core.Lanes][]core.Message
		add := func(msg core.Message) {
			require.NoError(t, p.add(msg))
			sent[msg.Kind().Lane()] = append(sent[msg.Kind().Lane()], msg)
		}
		step := func(*rapid.T) {
			for _, msg := range p.step() {
				received[msg.Kind().Lane()] = append(received[msg.Kind().Lane()], msg)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"renew":   func(t *rapid.T) { add(&core.Renew{Round: rapid.Uint64().Draw(t, "round")}) },
			"accept":  func(t *rapid.T) { add(accept(sizes.Draw(t, "size"))) },
			"forward": func(t *rapid.T) { add(forward(sizes.Draw(t, "size"))) },
			"flush":   func(*rapid.T) { p.Flush() },
			"step":    step,
		})
		p.Flush()
		for p.Len() > 0 {
			step(t)
		}
		require.Equal(t, sent, received)
	})
}
