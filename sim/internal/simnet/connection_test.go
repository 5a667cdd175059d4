package simnet

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The test sends four messages, resets the connection after the fourth, and sends more. The side
// that notices the reset determines which messages still arrive.
func TestResetLosesASuffix(t *testing.T) {
	const everything = 8
	for _, c := range []struct {
		seen   detection
		suffix int
		heard  []int // those of the four messages in flight that arrive
	}{
		{seenByBoth, 0, []int{1, 2, 3, 4}},
		{seenByBoth, 2, []int{1, 2}},
		{seenByBoth, 4, []int{1}},
		{seenByBoth, everything, nil},
		{seenBySender, everything, []int{1, 2, 3, 4}}, // until the next connection takes over
		{seenByReceiver, 0, nil},
		{seenByNeither, 0, []int{1, 2, 3, 4}},
		{seenByNeither, everything, nil},
	} {
		t.Run(fmt.Sprintf("%v %d", c.seen, c.suffix), func(t *testing.T) {
			w := newWires(ruled(func(id choice.Identity, _ choice.Odds) int {
				switch {
				case id.Kind == choice.DecideReset && id.N == 4:
					return int(c.seen)
				case id.Kind == choice.DecideResetLoss:
					return c.suffix
				}
				return 0
			}), func(o *config.Options) { o.Reset, o.FIFO = 1, true })
			for k := 1; k <= 4; k++ {
				w.net.Extra[0][1] = int64(k) * hop / 2
				w.send(k)
			}
			w.net.Extra[0][1] = 0
			l := &w.net.Links[0][1]
			require.Greater(t, l.deadUntil, w.now)
			require.Equal(t, c.seen == seenByNeither, l.deadUntil > w.net.times.Redial[0]+2*hop)
			w.send(5)
			w.until(l.deadUntil - 1)
			require.Equal(t, c.heard, w.received())
			w.until(l.deadUntil)
			w.send(6)
			w.until(l.deadUntil + hop)
			require.Equal(t, []int{6}, w.received(), "the next connection is whole")
			require.EqualValues(t, 1, w.counts[config.FaultReset])
			require.EqualValues(t, 1, w.counts[config.FaultUnconnected])
		})
	}
}

// Messages in flight on an old connection are lost once the next connection is established.
func TestANewConnectionReplacesTheOldOne(t *testing.T) {
	w := newWires(always(map[choice.DecisionKind]int{}), func(o *config.Options) { o.FIFO = true })
	l := &w.net.Links[0][1]
	w.net.Extra[0][1] = 100 * w.net.times.Redial[0]
	w.send(1)
	l.reset(seenBySender)
	w.until(int64(w.opts.Lease))
	require.Empty(t, w.received())
	w.net.Extra[0][1] = 0
	w.send(2)
	l.reset(seenByBoth)
	l.reset(seenByBoth)
	w.until(2 * int64(w.opts.Lease))
	require.Empty(t, w.received(), "of the connection before the last nothing arrives")
}

// A damaged frame never yields a message. The connection ends, and the next connection works. In a
// stream, the missing part of a truncated frame is read from the next frame.
func TestDamagedFramesAreNeverDelivered(t *testing.T) {
	for _, fifo := range []bool{true, false} {
		for c := 1; c <= len(damages)*damagePositions; c += 7 {
			w := newWires(ruled(func(id choice.Identity, _ choice.Odds) int {
				if id.Kind == choice.DecideFrameDamage && id.N == 2 {
					return c
				}
				return 0
			}), func(o *config.Options) { o.Corrupt, o.FIFO = 1, fifo })
			w.send(1)
			w.send(2)
			w.until(hop)
			w.send(3) // may be read as the rest of the second frame
			w.until(int64(w.opts.Lease))
			w.send(4)
			w.until(int64(w.opts.Lease) + hop)
			heard := w.received()
			require.NotContains(t, heard, 2, "damage %d", c)
			require.Subset(t, []int{1, 3, 4}, heard, "damage %d", c)
			require.Subset(t, heard, []int{1, 4}, "damage %d", c)
			require.EqualValues(t, 1, w.counts[config.FaultReject], "damage %d", c)
			require.EqualValues(t, 1, w.counts[config.FaultCorrupt]+w.counts[config.FaultTruncate])
			require.Empty(t, w.failure, "damage %d", c)
		}
	}
}

// exact-recovery fires when the codec lets a damaged frame pass, and when it rejects a good one.
func TestExactRecoveryChecksTheCodec(t *testing.T) {
	f := frame.AppendEnvelope(frame.Begin(nil, core.Version), &core.Envelope{From: 0, To: 1, Version: core.Version, Msg: &core.Probe{}})
	frame.End(f, 0)
	for name, change := range map[string]func(*Packet){
		"that was corrupted in transit":                    func(p *Packet) { p.Mark = damaged },
		"rejected an intact frame from n0: frame checksum": func(p *Packet) { p.Frame[len(f)-1] ^= 1 },
		"differs from the message that was sent":           func(p *Packet) { p.From = 2 },
	} {
		w := newWires(choice.Schedule(nil), nil)
		p := &Packet{To: 1, FromLife: 1, ToLife: 1, Frame: bytes.Clone(f)}
		change(p)
		w.net.Arrive(p)
		require.Contains(t, w.failure, "exact-recovery", name)
		require.Contains(t, w.failure, name)
		require.Empty(t, w.inbox)
	}
}

// exact-recovery also fails if an intact frame decodes to a different message. Here the
// decoder treats any non-zero byte as "granted", so encoding the result gives different bytes.
func TestExactRecoveryComparesDeliveredMessages(t *testing.T) {
	body := core.AppendEnvelope(nil, &core.Envelope{From: 0, To: 1, Version: core.Version, Msg: &core.HeartbeatReply{Granted: true}})
	at := bytes.LastIndexByte(body, 1)
	for _, granted := range []byte{1, 7} {
		body[at] = granted
		f := frame.AppendMessage(frame.Begin(nil, core.Version), func(b []byte) []byte { return append(b, body...) })
		frame.End(f, 0)
		w := newWires(choice.Schedule(nil), nil)
		w.net.Arrive(&Packet{To: 1, FromLife: 1, ToLife: 1, Frame: f})
		require.Equal(t, granted == 7, strings.HasPrefix(w.failure, "exact-recovery"), w.failure)
	}
}

// A partial frame is lost with the process that was reading it.
func TestAPartialFrameIsDiscardedWhenItsReaderExits(t *testing.T) {
	w := newWires(ruled(func(id choice.Identity, _ choice.Odds) int {
		if id.Kind == choice.DecideFrameDamage && id.N == 1 {
			return 2 + len(damages)*damagePositions/2 // truncated in its middle
		}
		return 0
	}), func(o *config.Options) { o.Corrupt, o.FIFO = 1, true })
	w.send(1)
	w.until(hop)
	require.EqualValues(t, 1, w.counts[config.FaultTruncate])
	require.NotEmpty(t, w.net.Links[0][1].partial)
	w.ends[1].Life++
	w.send(2)
	w.until(2 * hop)
	require.Equal(t, []int{2}, w.received())
	require.Zero(t, w.counts[config.FaultReject])
}

// The missing part of a large frame delays the small frames after it until TCP abandons the
// connection. In the liveness phase, that happens soon.
func TestAPartialFrameDoesNotBlockTheLinkForever(t *testing.T) {
	w := newWires(ruled(func(id choice.Identity, _ choice.Odds) int {
		if id.Kind == choice.DecideFrameDamage && id.N == 1 && id.Msg == core.KindSnapshotChunk {
			return 2 + len(damages)*damagePositions/2
		}
		return 0
	}), func(o *config.Options) { o.Corrupt, o.FIFO = 1, true })
	lease := int64(w.opts.Lease)
	for _, healed := range []bool{false, true} {
		w.net.Links[0][1].counts = [maxKinds]uint32{}
		w.sendMessage(&core.SnapshotChunk{Bytes: make([]byte, 1<<20)})
		w.until(w.now + hop)
		began, held := w.now, lease*5/4
		if healed {
			w.healed, held = true, lease/HealedDelay
			w.net.Heal()
		}
		w.send(1)
		w.until(began + held - 1)
		require.Empty(t, w.received())
		w.send(2)
		w.until(began + held + hop)
		require.Equal(t, []int{2}, w.received())
	}
	require.EqualValues(t, 2, w.counts[config.FaultTruncate])
}

// A frame begins with its length. If fewer than five bytes were missing, the start of the next
// frame could equal them and repair the damage.
func TestDamages_CannotBeRepairedByTheNextFrame(t *testing.T) {
	f := bytes.Repeat([]byte{1, 2, 3}, 7)
	for _, d := range damages {
		for at := range len(f) {
			if d.fault == config.FaultTruncate {
				require.LessOrEqual(t, len(d.to(bytes.Clone(f), at)), len(f)-minMissing)
			}
		}
	}
}
