package peer

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// Connected reports whether messages can be sent to the named node.
func (t *Transport) Connected(name string) bool {
	p := t.Peer(name)
	return p != nil && p.Connected()
}

// PortStats returns connection statistics for the messaging port.
func (t *Transport) PortStats() guard.PortStats { return t.slots.Stats() }

// transportStats holds traffic and error counters, which are cumulative since startup.
type transportStats struct {
	framesIn, framesOut, bytesIn, bytesOut atomic.Uint64
	messagesIn, messagesOut, dropped       atomic.Uint64
	badLength, badCRC, badVersion          atomic.Uint64
	badMessage                             atomic.Uint64
	badHandshake, refused, foreign         atomic.Uint64
}

// Counters returns the traffic and error counts since startup, keyed by name.
func (t *Transport) Counters() map[string]uint64 {
	s := &t.stats
	return map[string]uint64{
		"frames_in": s.framesIn.Load(), "frames_out": s.framesOut.Load(),
		"bytes_in": s.bytesIn.Load(), "bytes_out": s.bytesOut.Load(),
		"messages_in": s.messagesIn.Load(), "messages_out": s.messagesOut.Load(),
		"dropped": s.dropped.Load(), "bad_length": s.badLength.Load(), "bad_crc": s.badCRC.Load(),
		"bad_version": s.badVersion.Load(), "bad_message": s.badMessage.Load(),
		"bad_handshake": s.badHandshake.Load(),
		"refused":       s.refused.Load(), "foreign_protocol": s.foreign.Load(),
	}
}

// countFrameError increments the matching counter and returns true if err was caused by malformed
// input. It returns false for other errors, such as a closed connection.
func (s *transportStats) countFrameError(err error) bool {
	for _, c := range []struct {
		err   error
		count *atomic.Uint64
	}{
		{frame.ErrLength, &s.badLength}, {frame.ErrCRC, &s.badCRC}, {frame.ErrVersion, &s.badVersion},
		{frame.ErrMessage, &s.badMessage}, {core.ErrEnvelope, &s.badMessage},
	} {
		if errors.Is(err, c.err) {
			c.count.Add(1)
			return true
		}
	}
	return false
}

// Name returns the peer's node name.
func (p *Peer) Name() string { return p.name }

// Expected reports whether the peer should be running. This is the case for members, for learners
// in the configuration file, and for all configured nodes before the cluster is bootstrapped.
func (p *Peer) Expected() bool { return p.expected.Load() }

// Dialled returns the address of the outgoing connection, or "" if there is none.
func (p *Peer) Dialled() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link == nil {
		return ""
	}
	return p.link.Dialled
}

// Outdated returns the peer's explanation if it refused this node's protocol version as too old,
// and "" otherwise.
func (p *Peer) Outdated() string {
	if why := p.outdated.Load(); why != nil {
		return *why
	}
	return ""
}

// DuplicateWarning returns a warning for operators if two processes are using the peer's name, and
// "" otherwise.
func (p *Peer) DuplicateWarning() string {
	if both := p.duplicates(); both != "" {
		return fmt.Sprintf("%s: %s", p.duplicateCause, both)
	}
	return ""
}

// Connected reports whether there is an outgoing connection to the peer.
func (p *Peer) Connected() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conn != nil
}

// LastDisconnect returns the time at which the last outgoing connection to the peer closed, or the
// zero time if none has closed.
func (p *Peer) LastDisconnect() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.detachedAt
}

// RoundTrip returns the TCP round-trip time of the outgoing connection. ok is false if no
// measurement is available.
func (p *Peer) RoundTrip() (d time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	d = guard.RoundTrip(p.conn)
	return d, d > 0
}

// Traffic describes the traffic with one peer since it was added to the peer table.
type Traffic struct {
	BytesIn, BytesOut uint64
	Dropped           uint64            // number of messages that could not be sent
	RoundTrips        metrics.Histogram // periodic samples of Peer.RoundTrip
}

// Traffic returns the statistics of the traffic with this peer.
func (p *Peer) Traffic() Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Traffic{BytesIn: p.bytesIn.Load(), BytesOut: p.bytesOut.Load(), Dropped: p.dropped.Load(), RoundTrips: p.roundTrips}
}

func (p *Peer) countSent(bytes int) {
	p.t.stats.bytesOut.Add(uint64(bytes))
	p.bytesOut.Add(uint64(bytes))
}

func (p *Peer) countDropped() {
	p.t.stats.dropped.Add(1)
	p.dropped.Add(1)
}

func (p *Peer) sampleRoundTrip() {
	d, ok := p.RoundTrip()
	if !ok {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.roundTrips.Observe(d)
}

// LastRefusal returns the reason why the peer recently refused this node's connection, or nil if
// there was no recent refusal.
func (p *Peer) LastRefusal() *Refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal == nil || time.Since(p.refusal.receivedAt) > refusalLasts {
		return nil
	}
	return p.refusal
}

// TLSTrouble returns a warning for operators if a TLS misconfiguration is preventing connections to
// the peer, and "" otherwise.
func (p *Peer) TLSTrouble() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tlsError == nil || time.Since(p.tlsErrorAt) > refusalLasts || !p.expected.Load() {
		return nil
	}
	return fmt.Errorf("no connection to %s: %w", p.name, p.tlsError)
}
