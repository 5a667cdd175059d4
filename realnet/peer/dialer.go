package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// link is an outgoing connection whose handshake has succeeded.
type link struct {
	route.Link
	conn    net.Conn
	version byte // that both ends speak
}

// start dials the peer until it leaves the table. Each source of addresses has its own goroutine, so
// that a dead address doesn't delay a live one.
func (p *Peer) start() {
	for source := range route.NumOrigins {
		p.t.wg.Go(func() { p.dialLoop(source) })
	}
}

// dialLoop dials the addresses of a source in turn, whenever they may give a better link.
func (p *Peer) dialLoop(source route.Origin) {
	wait := reconnectFirst
	for attempt := 0; p.ctx.Err() == nil; {
		addrs := p.candidates(source)
		if len(addrs) == 0 {
			wait = reconnectFirst
			p.backOff(source, reconnectCap)
			continue
		}
		p.tryAddress(source, addrs[attempt%len(addrs)])
		attempt++
		p.backOff(source, wait)
		wait = min(2*wait, reconnectCap)
	}
}

// candidates lists what is worth dialling. A node that isn't expected, such as a removed one, is
// dialled only while it calls or while there is something to tell it.
func (p *Peer) candidates(source route.Origin) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.expected.Load() && len(p.callers) == 0 && time.Since(p.unsentAt) > reconnectCap {
		return nil
	}
	return p.routes.Candidates(source, time.Now())
}

// tryAddress dials an address, and keeps the connection if there is no better one.
func (p *Peer) tryAddress(source route.Origin, addr string) {
	l, err := p.dial(addr)
	switch {
	case err != nil:
		if linked := p.dialFailed(addr, err); !linked {
			p.logFailure(causeOf(err), err)
		}
	case p.adoptLink(l, source):
		p.t.wg.Go(func() { p.runLink(l, source) })
	default:
		_ = l.conn.Close()
	}
}

// causeOf gives refusals their own cause, so that an earlier failure to connect doesn't suppress their
// warning.
func causeOf(err error) guard.Cause {
	if r, ok := errors.AsType[*Refusal](err); ok && !r.Temporary() {
		return "a peer doesn't let this node in"
	}
	if e, ok := errors.AsType[*certs.Error](err); ok {
		return "can't connect to a peer: " + guard.Cause(e.Mistake.String())
	}
	return "can't connect to a peer"
}

// dialFailed records a failed attempt, and reports whether another link exists.
func (p *Peer) dialFailed(addr string, err error) (linked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var r *Refusal
	if errors.As(err, &r) && p.link == nil {
		p.refusal = r
	}
	if e, ok := errors.AsType[*certs.Error](err); ok && p.link == nil {
		p.tlsError = e
		p.tlsErrorAt = time.Now()
	}
	if r == nil || !p.voter.IsZero() && r.disk != handshake.FingerprintOf(p.voter) { // a refusal from the voter's own disk shows that the address is right
		p.routes.Miss(addr)
	}
	return p.link != nil
}

// adoptLink makes l the link if it is better than the present one, which then ends.
func (p *Peer) adoptLink(l *link, source route.Origin) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.routes.Offer(&l.Link, source, time.Now()) {
		return false
	}
	if p.link != nil {
		_ = p.link.conn.Close()
	}
	p.link = l
	p.refusal = nil
	p.tlsError = nil
	p.dismissCallers()
	return true
}

// runLink serves a link until it ends.
func (p *Peer) runLink(l *link, source route.Origin) {
	p.writerMu.Lock() // until the writer of the link before has ended
	defer p.writerMu.Unlock()
	if p.failureLogged.Swap(false) || p.loggedSource != source {
		p.t.log.Info("connected to a peer", "peer", p.name, "address", l.conn.RemoteAddr().String(), "address_from", source.String(), "version", l.version)
	}
	p.loggedSource = source
	since := time.Now()
	err := p.serveWatched(l)
	if p.dropLink(l) {
		p.logFailure("lost the connection to a peer", err)
	}
	if time.Since(since) > reconnectFirst { // else it may be dropped again and again: no hurry
		p.dialNow()
	}
}

// dropLink records the end of a link. It returns false if a better link has replaced it.
func (p *Peer) dropLink(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.routes.Lose(&l.Link, time.Now()) {
		return false
	}
	p.link = nil
	return true
}

// logFailure logs trouble with a peer that should be there.
func (p *Peer) logFailure(c guard.Cause, err error) {
	args := []any{"reason", err}
	if e, ok := errors.AsType[*certs.Error](err); ok {
		args = []any{"detail", e.Detail, "next", e.Mistake.Next()}
	}
	if p.ctx.Err() == nil && p.expected.Load() && p.warnings.Warn(c, args...) {
		p.failureLogged.Store(true)
	}
}

// backOff waits about d, or until dialNow. A stranger can trigger dialNow, so a minimum wait always
// applies.
func (p *Peer) backOff(source route.Origin, d time.Duration) {
	if !p.t.sleep(reconnectFirst / 2) {
		return
	}
	timer := time.NewTimer(d/2 + rand.N(d/2+1))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.kicks[source]:
	case <-p.ctx.Done():
	}
}

// dialNow ends the pauses: there is news of the peer. Claimed addresses keep their pace, or a
// stranger could have this node dial any machine a hundred times a second.
func (p *Peer) dialNow() {
	for _, kick := range p.kicks[:route.Claimed] {
		select {
		case kick <- struct{}{}:
		default:
		}
	}
}

// dial connects and shakes hands.
func (p *Peer) dial(addr string) (*link, error) {
	conn, err := p.connect(addr)
	if err != nil {
		return nil, err
	}
	defer closeOnDone(p.ctx, conn)()
	setSocketOptions(conn)
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	l := &link{Link: route.Link{Dialled: addr}, conn: conn}
	h := handshake.Hello{Oldest: p.t.version.oldest(), Newest: core.Version, Cluster: p.t.cfg.ClusterID, From: p.t.cfg.Name, To: p.name}
	if l.version, err = p.sendHello(conn, h); err == nil {
		l.Identity, err = p.introduce(conn, h)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	_ = conn.SetDeadline(time.Time{}) // an error means that it is closed: the first write says so
	return l, nil
}

// connect makes a connection, with TLS if the node speaks it: then the other side has shown the peer's
// certificate before this node says anything.
func (p *Peer) connect(addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout+handshakeTimeout)
	defer cancel()
	d := p.t.cfg.Dialer
	d.Connect = p.t.resolver.Dial(net.Dialer{Timeout: dialTimeout})
	return d.Dial(ctx, p.name, addr)
}

// sendHello says hello and returns the version that both ends speak.
func (p *Peer) sendHello(conn net.Conn, h handshake.Hello) (version byte, err error) {
	if _, err := conn.Write(handshake.AppendHello(nil, h)); err != nil {
		return 0, err
	}
	msg, first, err := handshake.Read(conn)
	if err != nil {
		if what := handshake.ForeignProtocol(first); what != "" {
			return 0, fmt.Errorf("%w: %s speaks %s: is it the messaging port?", handshake.ErrMalformed, conn.RemoteAddr(), what)
		}
		return 0, fmt.Errorf("handshake: %w", certs.Explain(err))
	}
	version, reason, err := handshake.DecodeWelcome(msg)
	switch {
	case err != nil:
		return 0, err
	case version == 0 && reason == reasonTLS:
		return 0, &certs.Error{Mistake: certs.SpeaksTLS}
	case version == 0 && reason == reasonCertificate:
		return 0, &certs.Error{Mistake: certs.OwnRefused, Detail: "it is not that of node " + h.From}
	case version == 0:
		p.recordOutdated(reason)
		return 0, fmt.Errorf("refused by the peer: %s", reason)
	case version < h.Oldest || version > h.Newest:
		return 0, fmt.Errorf("%w: it chose version %d", handshake.ErrMalformed, version)
	}
	return version, nil
}

// introduce says which process this is, and returns which one has answered.
func (p *Peer) introduce(conn net.Conn, h handshake.Hello) (handshake.Identity, error) {
	own := handshake.Introduction{Identity: p.t.identity}
	known := p.t.table.Load()
	own.Sign(h, known.Cluster, p.incarnation())
	if _, err := conn.Write(handshake.AppendIntroduction(nil, own)); err != nil {
		return handshake.Identity{}, err
	}
	answer, err := handshake.ReadIntroduction(conn)
	if err == nil && answer.Refusal != handshake.Accepted {
		err = &Refusal{reason: answer.Refusal, node: h.From, peer: h.To, member: known.Seats[p.t.self].Member, disk: answer.Disk, receivedAt: time.Now()}
	}
	return answer.Identity, err
}

// incarnation is the peer's as far as it is known: the voter's, else the one last spoken to.
func (p *Peer) incarnation() core.Incarnation {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.voter.IsZero() {
		return p.header.ToInc
	}
	return p.voter
}

// Refusal is a peer's negative answer to this node's introduction.
type Refusal struct {
	reason     handshake.Refusal
	node, peer string
	member     bool                  // this node is a member according to its own log
	disk       handshake.Fingerprint // of the peer
	receivedAt time.Time
}

// refusalLasts is how long a refusal is reported. If it still applies, the next dial renews it within
// that time.
const refusalLasts = 3 * reconnectCap

// Temporary reports whether the refusal ends by itself once both nodes know the same members.
func (r *Refusal) Temporary() bool { return r.reason == handshake.UnknownName && r.member }

// Error explains the refusal to an operator.
func (r *Refusal) Error() string {
	if r.Temporary() {
		return r.peer + " doesn't know this node: one of the two has yet to learn of a change of members"
	}
	switch r.reason {
	case handshake.UnknownName:
		return fmt.Sprintf("%s knows no member %s. Next, if this node is new to the cluster: arakoon member add %[2]s", r.peer, r.node)
	case handshake.NameInUse:
		return fmt.Sprintf("%s is connected to another process called %s: this one waits until that one is gone. Next: end the one that should not run", r.peer, r.node)
	case handshake.Replaced:
		return fmt.Sprintf("%s says that this disk was replaced: another machine is %s now. Next: switch this one off", r.peer, r.node)
	default:
		return fmt.Sprintf("refused by %s: its own log says why", r.peer)
	}
}
