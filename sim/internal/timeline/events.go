package timeline

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file records trace events, sent messages and arriving frames.

// Record appends a trace event to the timeline.
func (t *Timeline) Record(e trace.Event) {
	t.Entries = append(t.Entries, e)
	if e.Kind == trace.Failure {
		t.AfterEvent()
		t.frozen = !t.w.ContinueOnFailure
	}
	if e.Exit == "" {
		return
	}
	if lives := t.Tracks[e.Node].Lives; len(lives) > 0 && lives[len(lives)-1].End < 0 {
		lives[len(lives)-1].Text = string(e.Exit)
	}
}

// Message records a network event for a message. what is "send", "recv", "lose" or "drop".
func (t *Timeline) Message(what string, env *core.Envelope) {
	a := Arrow{From: int(env.From), To: int(env.To), Sent: t.w.Now, End: -1, Kind: oracle.MessageNames[env.Msg.Kind()], Text: oracle.Describe(env.Msg), Fate: what}
	key := string(core.AppendEnvelope(nil, env))
	switch what {
	case "recv":
		if k, ok := t.last[key]; ok {
			t.Arrows[k].Fate = "received"
		}
		return
	case "send":
		a.Fate = "in flight"
		t.sent[key] = append(t.sent[key], len(t.Arrows))
	case "lose":
		a.Fate = "lost"
	case "drop":
		a.Fate = "cut"
	}
	t.last[key] = len(t.Arrows)
	t.Arrows = append(t.Arrows, a)
}

// BeforeEvent is called before the simulator executes e. If e delivers a frame, its messages are
// marked as arrived but not yet received, because the destination may be down.
func (t *Timeline) BeforeEvent(e *cluster.Event) {
	if e.Kind != cluster.EvDeliver || len(e.Packet.Frame) <= frame.HeaderSize {
		return
	}
	r := frame.NewReader(bytes.NewReader(e.Packet.Frame), frame.MaxBody)
	msgs, err := r.Next(e.Packet.Frame[frame.HeaderSize])
	if err != nil {
		return // the frame was corrupted in transit
	}
	envs, err := frame.Envelopes(nil, msgs, core.Seat(e.From), core.Seat(e.Node))
	if err != nil {
		return
	}
	for i := range envs {
		t.arrive(string(core.AppendEnvelope(nil, &envs[i])), e.Packet.Mark == simnet.Replayed)
	}
}

// arrive records the arrival of the message identified by key. It completes the oldest matching
// transmission in flight, or records a new transmission if the message is a duplicate or a replay.
func (t *Timeline) arrive(key string, copied bool) {
	k, known := t.last[key]
	switch flying := t.sent[key]; {
	case !known:
		return
	case !copied && len(flying) > 0:
		k = flying[0]
		t.sent[key] = flying[1:]
	default:
		t.Arrows = append(t.Arrows, t.Arrows[k])
		k = len(t.Arrows) - 1
		t.Arrows[k].Again = true
	}
	t.last[key] = k
	t.Arrows[k].End = t.w.Now
	t.Arrows[k].Fate = "undelivered"
}
