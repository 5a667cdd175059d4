package simnet

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Any message, including a dropped one, can be replayed much later. By then, the sender and the
// receiver may have restarted or lost their disks. A replay happens either after a random delay, or
// at the moment at which the message does the most harm: while the receiver waits for the response
// to a newer request. A random delay hits that window only once in thousands of runs.
//
// The network has no list of requests and responses, so a new kind of message cannot be left out.
// It treats every message as a response to the last message that arrived in the other direction,
// and replays it when a request of that kind is sent again.

// maxReplays is the maximum number of pending replays in the network.
const maxReplays = 256

// maxLeaseReplays is the maximum number of times that Options.LeaseReplay replays one message.
const maxLeaseReplays = 8

// heartbeatReplayDivisor reduces the replay rate of heartbeats relative to messages that release a
// lease.
const heartbeatReplayDivisor = 16

// numberedRequests is the number of requests of each kind, counted from the start of a process,
// whose responses are kept for the next process.
const numberedRequests = 16

// staleAgeDivisor determines the age at which the latest response may be replayed, as a fraction of
// the lease period. A busy stream of requests thus causes replays only after an interruption, such
// as an election.
const staleAgeDivisor = 10

// requestHistory records the responses to the messages that are sent on a link.
type requestHistory struct {
	lastDelivered core.MessageKind
	byKind        [maxKinds]*pastRequests // nil until a message of the kind is sent
}

// pastRequests holds the responses to one kind of request.
type pastRequests struct {
	life   uint32 // start count of the process that sent the latest request
	count  int    // number of requests that this process has sent
	latest pastResponses
	// numbered holds the responses to the first requests of a process. The next process numbers its
	// requests from the start again, so these responses are likely to match them.
	numbered [numberedRequests]pastResponses
}

// pastResponses holds at most one response of each kind.
type pastResponses []pastResponse

type pastResponse struct {
	kind   core.MessageKind
	sentAt int64
	packet *Packet // nil once the response has been replayed
}

// injectReplays makes all random decisions about replays for a message that is being sent.
func (l *Link) injectReplays(id choice.Identity, env *core.Envelope) {
	if !l.faultsEnabled() {
		return
	}
	l.replayLater(id, env)
	if l.net.opts.StaleResponse > 0 {
		l.keepAsResponse(env)
		l.replayResponses(id)
	}
}

// replayLater randomly schedules copies of a message after random delays. A lease message may get
// several, because it can only do harm if it arrives within a very short window.
func (l *Link) replayLater(id choice.Identity, env *core.Envelope) {
	net := l.net
	if delay, ok := net.drawReplay(id, choice.DecideReplay, net.opts.Replay, net.times.Replay); ok {
		net.scheduleReplay(l.copyOf(env, nil), delay)
	}
	if net.opts.LeaseReplay == 0 || !config.GroupLeases.Has(env.Msg) {
		return
	}
	ppm := net.opts.LeaseReplay
	if config.GroupHeartbeats.Has(env.Msg) {
		// Heartbeats are so frequent that they would otherwise use up maxReplays.
		ppm /= heartbeatReplayDivisor
	}
	for id.M = 1; id.M <= maxLeaseReplays; id.M++ {
		if delay, ok := net.drawReplay(id, choice.DecideLeaseReplay, ppm, net.times.Replay); ok {
			net.scheduleReplay(l.copyOf(env, nil), delay)
		}
	}
}

// keepAsResponse saves env as a response to the last message that its sender received from its
// receiver.
func (l *Link) keepAsResponse(env *core.Envelope) {
	history := &l.net.Links[l.to][l.from].requests
	past := history.byKind[history.lastDelivered]
	if past == nil {
		return
	}
	past.latest.keep(l, env)
	if past.count <= numberedRequests {
		past.numbered[past.count-1].keep(l, env)
	}
}

// keep replaces the response of the same kind with env, which is being sent on l.
func (r *pastResponses) keep(l *Link, env *core.Envelope) {
	kind := env.Msg.Kind()
	k := slices.IndexFunc(*r, func(old pastResponse) bool { return old.kind == kind })
	if k < 0 {
		k = len(*r)
		*r = append(*r, pastResponse{kind: kind})
	}
	response := &(*r)[k]
	var buffer []byte
	if response.packet != nil {
		buffer = response.packet.Frame[:0]
	}
	response.sentAt = l.net.run.Now()
	response.packet = l.copyOf(env, buffer)
}

// replayResponses randomly replays the responses to earlier requests of the kind that is being sent.
func (l *Link) replayResponses(id choice.Identity) {
	net := l.net
	if l.requests.byKind[id.Msg] == nil {
		l.requests.byKind[id.Msg] = &pastRequests{}
	}
	past := l.requests.byKind[id.Msg]
	if life := net.processes[l.from].Life; past.life != life {
		past.life = life
		past.count = 0
	}
	past.count++
	now := net.run.Now()
	past.latest.replay(net, id, choice.DecideStaleResponse, now-int64(net.opts.Lease)/staleAgeDivisor)
	if past.count <= numberedRequests {
		past.numbered[past.count-1].replay(net, id, choice.DecideInheritedResponse, now)
	}
}

// replay randomly replays each response that was sent by the given time. id identifies the request.
func (r pastResponses) replay(net *Network, id choice.Identity, decision choice.DecisionKind, sentBy int64) {
	for k := range r {
		response := &r[k]
		if response.packet == nil || response.sentAt > sentBy {
			continue
		}
		id.M = uint32(response.kind)
		if delay, ok := net.drawReplay(id, decision, net.opts.StaleResponse, net.times.StaleResponse); ok {
			net.run.Count(config.FaultStaleResponse)
			net.scheduleReplay(response.packet, delay)
			response.packet = nil
		}
	}
}

// drawReplay decides whether a replay happens, and returns its delay in nanoseconds.
func (net *Network) drawReplay(id choice.Identity, decision choice.DecisionKind, ppm int,
	delays choice.Distribution) (delay int64, ok bool) {
	if net.replays == maxReplays {
		return 0, false
	}
	c := net.run.Choose(id, decision, choice.Odds{PPM: ppm, Outcomes: len(delays)})
	if c == 0 {
		return 0, false
	}
	return delays[c-1], true
}

// copyOf returns a packet that replays env. It encodes the frame into buffer, which may be nil.
func (l *Link) copyOf(env *core.Envelope, buffer []byte) *Packet {
	f := frame.AppendEnvelope(frame.Begin(buffer, env.Version), env)
	frame.End(f, 0)
	return l.packet(Replayed, 0, f)
}

func (net *Network) scheduleReplay(p *Packet, delay int64) {
	net.replays++
	net.run.Schedule(net.run.Now()+delay, p)
}
