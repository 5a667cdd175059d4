package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Any message, including a dropped one, can be replayed much later. By then, the sender and the
// receiver may have restarted or lost their disks.

// maxReplays is the maximum number of pending replays in the network.
const maxReplays = 256

// maxLeaseReplays is the maximum number of times that Options.LeaseReplay replays one message.
const maxLeaseReplays = 8

// heartbeatReplayDivisor reduces the replay rate of heartbeats relative to messages that release a
// lease.
const heartbeatReplayDivisor = 16

// maybeReplay randomly schedules a replay of a message that is being sent.
func (l *Link) maybeReplay(id choice.Identity, env *core.Envelope) {
	net := l.net
	if net.replays == maxReplays || !l.faultsEnabled() {
		return
	}
	c := net.run.Choose(id, choice.DecideReplay, choice.Odds{PPM: net.opts.Replay, Outcomes: len(net.times.Replay)})
	if c == 0 {
		return
	}
	l.scheduleReplay(env, net.times.Replay[c-1])
}

// replayLeaseMessage randomly schedules several replays of a lease message. A late lease message
// can only do harm if it arrives within a very short window, and multiple copies make that more
// likely.
func (l *Link) replayLeaseMessage(id choice.Identity, env *core.Envelope) {
	net := l.net
	if net.opts.LeaseReplay == 0 || !l.faultsEnabled() || !config.GroupLeases.Has(env.Msg) {
		return
	}
	odds := choice.Odds{PPM: net.opts.LeaseReplay, Outcomes: len(net.times.Replay)}
	if config.GroupHeartbeats.Has(env.Msg) {
		// Heartbeats are so frequent that they would otherwise use up maxReplays.
		odds.PPM /= heartbeatReplayDivisor
	}
	for id.M = 1; id.M <= maxLeaseReplays && net.replays < maxReplays; id.M++ {
		if c := net.run.Choose(id, choice.DecideLeaseReplay, odds); c != 0 {
			l.scheduleReplay(env, net.times.Replay[c-1])
		}
	}
}

// scheduleReplay schedules the delivery of a copy of env after the given number of nanoseconds.
func (l *Link) scheduleReplay(env *core.Envelope, after int64) {
	net := l.net
	l.net.replays++
	f := frame.AppendEnvelope(frame.Begin(nil, env.Version), env)
	frame.End(f, 0)
	net.run.Schedule(net.run.Now()+after, l.packet(Replayed, 0, f))
}
