package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// link is an outgoing connection whose handshake has succeeded.
type link struct {
	route.Link
	conn    net.Conn
	version byte // negotiated protocol version
	program handshake.TokenHash
}

// start starts the goroutines that dial the peer until it is removed from the peer table. Each
// address source has its own goroutine, so that an unreachable address does not delay a working
// one.
func (p *Peer) start() {
	for source := range route.NumOrigins {
		p.t.wg.Go(func() { p.dialLoop(source) })
	}
}

// dialLoop dials the addresses from one source in rotation, whenever they could provide a better
// link than the current one.
func (p *Peer) dialLoop(source route.Origin) {
	jitter := rand.New(rand.NewPCG(p.t.cfg.Seed, uint64(p.seat)<<8|uint64(source)))
	wait := reconnectFirst
	for attempt := 0; p.ctx.Err() == nil; {
		addrs := p.candidates(source)
		if len(addrs) == 0 {
			wait = reconnectFirst
			p.backOff(source, jitter, reconnectCap)
			continue
		}
		err := p.tryAddress(source, addrs[attempt%len(addrs)])
		attempt++
		p.backOff(source, jitter, min(wait, p.t.cfg.backOffCap(source, err)))
		wait = min(2*wait, reconnectCap)
	}
}

// backOffCap returns the maximum backoff after a dial that returned err. Only failures to connect
// are retried often. A refused handshake costs the peer work, a failed lookup loads the DNS server,
// and an address that was announced without proof may belong to any machine.
func (c *Config) backOffCap(source route.Origin, err error) time.Duration {
	op, ok := errors.AsType[*net.OpError](err)
	if ok && op.Op == "dial" && source != route.Claimed {
		return c.unreachableCap()
	}
	return reconnectCap
}

// candidates returns the addresses from source that should be dialled now. Some peers, such as
// removed nodes, are not expected to be running. They are dialled only while they have an incoming
// connection or there are messages to send to them.
func (p *Peer) candidates(source route.Origin) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.expected.Load() && len(p.callers) == 0 && time.Since(p.unsentAt) > reconnectCap {
		return nil
	}
	return p.routes.Candidates(source, time.Now())
}

// tryAddress dials addr and keeps the connection unless a better one exists. It returns the error
// of a failed dial, which it has already recorded.
func (p *Peer) tryAddress(source route.Origin, addr string) error {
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
	return err
}

// causeOf returns the warning category for a dial error. Refusals and TLS errors have their own
// categories, so that rate limiting of ordinary connection failures does not suppress them.
func causeOf(err error) guard.Cause {
	if r, ok := errors.AsType[*Refusal](err); ok && !r.Temporary() {
		return "a peer refused this node's connection"
	}
	if e, ok := errors.AsType[*certs.Error](err); ok {
		return "cannot connect to a peer: " + guard.Cause(e.Reason.String())
	}
	return "cannot connect to a peer"
}

// dialFailed records a failed dial and reports whether the peer is connected through another link.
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
	// Record that the voter was not found at this address. The exception is a refusal from the
	// voter itself, identified by its disk fingerprint, which shows that the address is correct.
	if r == nil || !p.voter.IsZero() && r.disk != handshake.FingerprintOf(p.voter) {
		p.routes.Miss(addr)
	}
	return p.link != nil
}

// adoptLink makes l the current link if it is better than the existing one, which is then closed.
// It reports whether l was adopted.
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
	p.announced, _ = address.ParseAnnounced(l.Address) // already validated by ReadIntroduction
	p.program = l.program
	p.refusal = nil
	p.tlsError = nil
	p.closeRejectedCallers()
	return true
}

// runLink writes messages to a link until the link is closed or fails.
func (p *Peer) runLink(l *link, source route.Origin) {
	p.writerMu.Lock() // wait for the previous link's writer to exit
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
	// Redial immediately only if the link lasted for a while. A link that fails at once is likely
	// to fail again, so the normal backoff applies.
	if time.Since(since) > reconnectFirst {
		p.dialNow()
	}
}

// dropLink records that a link has closed. It returns false if a better link had already replaced
// it.
func (p *Peer) dropLink(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.routes.Lose(&l.Link, time.Now()) {
		return false
	}
	p.link = nil
	return true
}

// logFailure logs a connection failure if the peer is expected to be running.
func (p *Peer) logFailure(c guard.Cause, err error) {
	args := []any{"reason", err}
	if e, ok := errors.AsType[*certs.Error](err); ok {
		args = []any{"detail", e.Detail, "next", e.Reason.Next()}
	}
	if p.ctx.Err() == nil && p.expected.Load() && p.warnings.Warn(c, args...) {
		p.failureLogged.Store(true)
	}
}

// backOff sleeps for a random time between d/2 and d, or until dialNow is called. It first sleeps
// for a fixed minimum time, because an unauthenticated client can trigger dialNow.
func (p *Peer) backOff(source route.Origin, jitter *rand.Rand, d time.Duration) {
	if !sleep(p.t.ctx, reconnectFirst/2) {
		return
	}
	timer := time.NewTimer(d/2 + time.Duration(jitter.Int64N(int64(d/2+1))))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.kicks[source]:
	case <-p.ctx.Done():
	}
}

// dialNow interrupts the dial backoff because new information about the peer is available.
// Addresses that were announced without proof keep their backoff. Otherwise an unauthenticated
// client could make this node dial an arbitrary machine a hundred times per second.
func (p *Peer) dialNow() {
	for _, kick := range p.kicks[:route.Claimed] {
		select {
		case kick <- struct{}{}:
		default:
		}
	}
}

// dial connects to addr and performs the handshake.
func (p *Peer) dial(addr string) (*link, error) {
	conn, err := p.connect(addr)
	if err != nil {
		return nil, err
	}
	defer closeOnDone(p.ctx, conn)()
	p.t.setSocketOptions(conn)
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	l := &link{Link: route.Link{Dialled: addr}, conn: conn}
	h := handshake.Hello{Oldest: p.t.version.oldest(), Newest: core.Version, Cluster: p.t.cfg.ClusterID, From: p.t.cfg.Name, To: p.name}
	if l.version, err = p.sendHello(conn, h); err == nil {
		err = p.introduce(l, h)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	_ = conn.SetDeadline(time.Time{}) // if this fails, the first write reports the closed connection
	return l, nil
}

// connect opens a connection to addr, using TLS if it is enabled. With TLS, the remote end must
// present the peer's certificate before this node sends any application data.
func (p *Peer) connect(addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout+handshakeTimeout)
	defer cancel()
	d := p.t.cfg.Dialer
	if d.Connect == nil {
		d.Connect = p.t.resolver.Dial(net.Dialer{Timeout: dialTimeout})
	} else {
		d.Connect = withDialTimeout(d.Connect)
	}
	return d.Dial(ctx, p.name, addr)
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// withDialTimeout limits each call of dial to dialTimeout.
func withDialTimeout(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return dial(ctx, network, address)
	}
}

// sendHello sends the hello message, reads the response, and returns the negotiated protocol
// version.
func (p *Peer) sendHello(conn net.Conn, h handshake.Hello) (version byte, err error) {
	if _, err := conn.Write(handshake.AppendHello(nil, h)); err != nil {
		return 0, err
	}
	msg, first, err := handshake.Read(conn)
	if err != nil {
		if what := handshake.ForeignProtocol(first); what != "" {
			return 0, fmt.Errorf("%w: %s responded with %s: check that this is the messaging port", handshake.ErrMalformed, conn.RemoteAddr(), what)
		}
		return 0, fmt.Errorf("handshake: %w", certs.Explain(err))
	}
	version, reason, err := handshake.DecodeWelcome(msg)
	switch {
	case err != nil:
		return 0, err
	case version == 0 && reason == reasonTLS:
		return 0, &certs.Error{Reason: certs.PeerUsesTLS}
	case version == 0 && reason == reasonCertificate:
		return 0, &certs.Error{Reason: certs.OwnRefused, Detail: "the certificate does not belong to node " + h.From}
	case version == 0:
		p.recordOutdated(reason)
		return 0, fmt.Errorf("refused by the peer: %s", reason)
	case version < h.Oldest || version > h.Newest:
		return 0, fmt.Errorf("%w: the peer chose unsupported protocol version %d", handshake.ErrMalformed, version)
	case version < core.OldestPeerVersion:
		return 0, errors.New(unsupportedRelease(version))
	}
	return version, nil
}

// introduce exchanges introductions with the remote process and records its response in l. If the peer
// refuses the connection, the error is a *Refusal.
func (p *Peer) introduce(l *link, h handshake.Hello) error {
	own := handshake.Introduction{Identity: p.t.identity()}
	known := p.t.table.Load()
	own.Sign(h, known.Cluster, p.incarnation())
	own.Listing = p.listing(known, l.version)
	if _, err := l.conn.Write(handshake.AppendIntroduction(nil, own)); err != nil {
		return err
	}
	answer, err := handshake.ReadIntroduction(l.conn)
	if err == nil && answer.Recovered {
		err = p.askSuccessor(l.conn, h)
	}
	if err == nil && answer.Refusal != handshake.Accepted {
		err = &Refusal{reason: answer.Refusal, node: h.From, peer: h.To, member: known.Seats[p.t.self].Member, disk: answer.Disk, receivedAt: time.Now()}
	}
	l.Identity = answer.Identity
	l.program = answer.Program
	return err
}

// incarnation returns the random ID of the peer's disk. For a voter, the ID comes from the
// membership. For any other peer, it is the ID to which the last message was addressed.
func (p *Peer) incarnation() core.Incarnation {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.voter.IsZero() {
		return p.header.ToInc
	}
	return p.voter
}

// Refusal is the error returned when a peer rejects this node's introduction during the handshake.
type Refusal struct {
	reason     handshake.Refusal
	node, peer string
	member     bool                  // true if this node is a member according to its own log
	disk       handshake.Fingerprint // fingerprint of the peer's disk
	receivedAt time.Time
}

// refusalLasts is how long a refusal is reported in the status. If the peer keeps refusing, a new
// dial refreshes the refusal within this time.
const refusalLasts = 3 * reconnectCap

// Temporary reports whether the refusal will resolve itself once both nodes have learned the same
// membership.
func (r *Refusal) Temporary() bool { return r.reason == handshake.UnknownName && r.member }

// Message explains the refusal to an operator.
func (r *Refusal) Message() remedy.Message {
	if r.Temporary() {
		return remedy.Message{Problem: r.peer + " does not recognize this node: one of the two has not yet learned of a membership change"}
	}
	switch r.reason {
	case handshake.UnknownName:
		return remedy.Message{Problem: fmt.Sprintf("%s does not recognize %s as a member", r.peer, r.node),
			Next: remedy.Do("if this node is new to the cluster, run %s", remedy.Either(addMember(r.node),
				remedy.Do("%s, and start %s with an empty --data-dir", addMember(r.node), r.node)))}
	case handshake.NameInUse:
		return remedy.Message{
			Problem: fmt.Sprintf("%s is connected to another process called %s, and this process must wait until that one exits", r.peer, r.node),
			Next:    remedy.Do("stop the process that should not be running")}
	case handshake.Replaced:
		return remedy.Message{Problem: fmt.Sprintf("%s reports that this disk was replaced: another machine is now %s", r.peer, r.node),
			Next: remedy.Do("shut this node down")}
	case handshake.NotInFile:
		return remedy.Message{Problem: r.peer + " has moved or is a copy, and accepts only the addresses in its configuration",
			Next: remedy.Do("if it has moved, correct the address of %s in that configuration", r.node)}
	default:
		return remedy.Message{Problem: fmt.Sprintf("refused by %s: see that node's log for the reason", r.peer)}
	}
}

// Error returns the text of Message.
func (r *Refusal) Error() string { return r.Message().String() }

// NextStep returns the step of Message.
func (r *Refusal) NextStep() remedy.Step { return r.Message().Next }

// addMember returns the command that adds a member.
func addMember(node string) remedy.Step {
	return remedy.Either(remedy.Command("arakoon member add %s", node), remedy.Command("etcdctl member add %s --peer-urls URL", node))
}
