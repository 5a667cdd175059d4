package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Any message that was ever sent, also one that got lost, may come again, however
// much later: by then sender and addressee may have restarted, or lost their disks.

// maxReplays bounds the messages that are kept to come again.
const maxReplays = 256

// maxLeaseReplays is how often one message may come again by the option echo.
const maxLeaseReplays = 8

// heartbeatReplayDivisor is how many times rarer heartbeats come again than what ends a lease.
const heartbeatReplayDivisor = 16

// archive decides whether a message that is being sent will come again.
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

// echo lets a message about who leads, and for how long, come again several times: each
// is of use for the blink of an eye only, and what a late one could do depends on
// meeting the other moment that matters.
func (l *Link) replayLeaseMessage(id choice.Identity, env *core.Envelope) {
	net := l.net
	if net.opts.LeaseReplay == 0 || !l.faultsEnabled() || !config.GroupLeases.Has(env.Msg) {
		return
	}
	odds := choice.Odds{PPM: net.opts.LeaseReplay, Outcomes: len(net.times.Replay)}
	if config.GroupHeartbeats.Has(env.Msg) {
		odds.PPM /= heartbeatReplayDivisor // or they fill the archive
	}
	for id.M = 1; id.M <= maxLeaseReplays && net.replays < maxReplays; id.M++ {
		if c := net.run.Choose(id, choice.DecideLeaseReplay, odds); c != 0 {
			l.scheduleReplay(env, net.times.Replay[c-1])
		}
	}
}

// keep lets a message come again after a time.
func (l *Link) scheduleReplay(env *core.Envelope, after int64) {
	net := l.net
	l.net.replays++
	f := frame.AppendEnvelope(frame.Begin(nil, env.Version), env)
	frame.End(f, 0)
	net.run.Schedule(net.run.Now()+after, l.packet(Replayed, 0, f))
}
