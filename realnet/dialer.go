package realnet

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
	"github.com/openvstorage/arakoon-go/realnet/route"
)

// link is a connection that this node has dialled, behind its handshake.
type link struct {
	route.Link
	conn    net.Conn
	version byte // that both ends speak
}

// start looks for the peer until it leaves the table. Each source of addresses has a goroutine: an
// address at which nothing answers any more must not delay the one at which the peer is.
func (p *peer) start() {
	for source := range route.Sources {
		p.t.wg.Go(func() { p.search(source) })
	}
}

// search dials the addresses of a source in turn, whenever they may give a better link.
func (p *peer) search(source route.Source) {
	wait := reconnectFirst
	for attempt := 0; p.ctx.Err() == nil; {
		addrs := p.candidates(source)
		if len(addrs) == 0 {
			wait = reconnectFirst
			p.pause(source, reconnectCap)
			continue
		}
		p.try(source, addrs[attempt%len(addrs)])
		attempt++
		p.pause(source, wait)
		wait = min(2*wait, reconnectCap)
	}
}

// candidates lists what is worth dialling. A node that isn't expected, such as a removed one, is
// dialled only while it calls or while there is something to tell it.
func (p *peer) candidates(source route.Source) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.expected.Load() && len(p.callers) == 0 && time.Since(p.unsentAt) > reconnectCap {
		return nil
	}
	return p.routes.Candidates(source, time.Now())
}

// try dials an address, and keeps the connection if there is no better one.
func (p *peer) try(source route.Source, addr string) {
	l, err := p.dial(addr)
	switch {
	case err != nil:
		if linked := p.miss(addr, err); !linked {
			p.complain(causeOf(err), err)
		}
	case p.offer(l, source):
		p.t.wg.Go(func() { p.keep(l, source) })
	default:
		_ = l.conn.Close()
	}
}

// causeOf gives a refusal a line of its own, which an earlier failure to connect doesn't hold back.
func causeOf(err error) cause {
	if r, ok := errors.AsType[*refusal](err); ok && !r.passes() {
		return "a peer doesn't let this node in"
	}
	return "can't connect to a peer"
}

// miss notes a failure, and reports whether there is a link all the same.
func (p *peer) miss(addr string, err error) (linked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var r *refusal
	if errors.As(err, &r) && p.link == nil {
		p.refusal = r
	}
	if r == nil || !p.voter.IsZero() && r.disk != handshake.FingerprintOf(p.voter) { // a voter that refuses lives
		p.routes.Miss(addr)
	}
	return p.link != nil
}

// offer makes l the link if it is better than the present one, which then ends.
func (p *peer) offer(l *link, source route.Source) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.routes.Offer(&l.Link, source, time.Now()) {
		return false
	}
	if p.link != nil {
		_ = p.link.conn.Close()
	}
	p.link, p.refusal = l, nil
	p.dismissCallers()
	return true
}

// keep serves a link until it ends.
func (p *peer) keep(l *link, source route.Source) {
	p.serving.Lock() // until the writer of the link before has ended
	defer p.serving.Unlock()
	if p.complained.Swap(false) || p.told != source {
		p.t.log.Info("connected to a peer", "peer", p.name, "address", l.conn.RemoteAddr().String(), "address_from", source.String(), "version", l.version)
	}
	p.told = source
	since := time.Now()
	err := p.serve(l.conn, l.version)
	if p.lose(l) {
		p.complain("lost the connection to a peer", err)
	}
	if time.Since(since) > reconnectFirst { // else it may be dropped again and again: no hurry
		p.dialNow()
	}
}

// lose notes the end of a connection; false if a better one has taken its place.
func (p *peer) lose(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.routes.Lose(&l.Link, time.Now()) {
		return false
	}
	p.link = nil
	return true
}

// complain logs trouble with a peer that should be there.
func (p *peer) complain(c cause, err error) {
	if p.ctx.Err() == nil && p.expected.Load() && p.warn.warn(c, "reason", err) {
		p.complained.Store(true)
	}
}

// pause waits about d, or until dialNow: a stranger can cause that, so there is always some time
// between two tries.
func (p *peer) pause(source route.Source, d time.Duration) {
	if !p.t.pause(reconnectFirst / 2) {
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
func (p *peer) dialNow() {
	for _, kick := range p.kicks[:route.Claimed] {
		select {
		case kick <- struct{}{}:
		default:
		}
	}
}

// dial connects and shakes hands.
func (p *peer) dial(addr string) (*link, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(p.ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer closeOnDone(p.ctx, conn)()
	setSocketOptions(conn)
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	l := &link{Link: route.Link{Dialled: addr}, conn: conn}
	h := handshake.Hello{Oldest: p.t.cluster.oldest(), Newest: core.Version, Cluster: p.t.cfg.ClusterID, From: p.t.cfg.Name, To: p.name}
	if l.version, err = p.greet(conn, h); err == nil && l.version >= handshake.IntroducedFrom {
		l.Identity, err = p.introduce(conn, h)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	_ = conn.SetDeadline(time.Time{}) // an error means that it is closed: the first write says so
	return l, nil
}

// greet says hello and returns the version that both ends speak.
func (p *peer) greet(conn net.Conn, h handshake.Hello) (version byte, err error) {
	if _, err := conn.Write(handshake.AppendHello(nil, h)); err != nil {
		return 0, err
	}
	msg, first, err := handshake.Read(conn)
	if err != nil {
		if what := handshake.ForeignProtocol(first); what != "" {
			return 0, fmt.Errorf("%w: %s speaks %s: is it the messaging port?", handshake.ErrMalformed, conn.RemoteAddr(), what)
		}
		return 0, fmt.Errorf("handshake: %w", err)
	}
	version, reason, err := handshake.DecodeWelcome(msg)
	switch {
	case err != nil:
		return 0, err
	case version == 0:
		p.refused(reason)
		return 0, fmt.Errorf("refused by the peer: %s", reason)
	case version < h.Oldest || version > h.Newest:
		return 0, fmt.Errorf("%w: it chose version %d", handshake.ErrMalformed, version)
	}
	return version, nil
}

// introduce says which process this is, and returns which one has answered.
func (p *peer) introduce(conn net.Conn, h handshake.Hello) (handshake.Identity, error) {
	own := handshake.Introduction{Identity: p.t.identity}
	known := p.t.table.Load()
	own.Sign(h, known.cluster, p.incarnation())
	if _, err := conn.Write(handshake.AppendIntroduction(nil, own)); err != nil {
		return handshake.Identity{}, err
	}
	answer, err := handshake.ReadIntroduction(conn)
	if err == nil && answer.Refusal != handshake.Accepted {
		err = &refusal{why: answer.Refusal, of: h.From, by: h.To, member: known.seats[p.t.self].Member, disk: answer.Disk, at: time.Now()}
	}
	return answer.Identity, err
}

// incarnation is the peer's as far as it is known: the voter's, else the one last spoken to.
func (p *peer) incarnation() core.Incarnation {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.voter.IsZero() {
		return p.header.ToInc
	}
	return p.voter
}

// refusal is a peer's answer to this node's introduction.
type refusal struct {
	why    handshake.Refusal
	of, by string
	member bool                  // this node is one, by its own log
	disk   handshake.Fingerprint // of the peer
	at     time.Time
}

// refusalLasts is how long a refusal is shown: one that still holds is repeated before.
const refusalLasts = 3 * reconnectCap

// passes reports whether the peer only has to catch up.
func (r *refusal) passes() bool { return r.why == handshake.UnknownName && r.member }

func (r *refusal) Error() string {
	if r.passes() {
		return r.by + " doesn't know this node: one of the two has yet to learn of a change of members"
	}
	switch r.why {
	case handshake.UnknownName:
		return fmt.Sprintf("%s knows no member %s. Next, if this node is new to the cluster: arakoon member add %[2]s", r.by, r.of)
	case handshake.NameInUse:
		return fmt.Sprintf("%s is connected to another process called %s: this one waits until that one is gone. Next: end the one that should not run", r.by, r.of)
	case handshake.Replaced:
		return fmt.Sprintf("%s says that this disk was replaced: another machine is %s now. Next: switch this one off", r.by, r.of)
	default:
		return fmt.Sprintf("refused by %s: its own log says why", r.by)
	}
}

// lastRefusal returns why the peer doesn't let this node in; nil if it does, or hasn't said.
func (p *peer) lastRefusal() *refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal == nil || time.Since(p.refusal.at) > refusalLasts {
		return nil
	}
	return p.refusal
}
