package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// closeOnDone arranges for conn to be closed when ctx is done. Calling the returned function
// cancels the arrangement.
func closeOnDone(ctx context.Context, conn net.Conn) func() bool {
	return context.AfterFunc(ctx, func() { _ = conn.Close() })
}

// accept accepts peer connections until the listener is closed.
func (t *Transport) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			t.warnings.Warn("cannot accept a peer connection", "reason", err)
			// Back off before retrying, because the process may be out of file descriptors.
			sleep(t.ctx, reconnectFirst)
			continue
		}
		in := t.admit(conn)
		if in == nil {
			_ = conn.Close()
			continue
		}
		t.wg.Go(func() {
			t.receive(in)
			t.forget(in)
		})
	}
}

// admit registers a new connection. It returns nil if no connection slot is available or the
// transport is closed. A legitimate peer can get a slot even under load, because few connections
// have proved that they come from cluster nodes, and all others can be evicted.
func (t *Transport) admit(conn net.Conn) *incoming {
	in := &incoming{conn: conn, evicted: make(chan struct{}), slot: &guard.Slot{}}
	admitted := t.slots.Acquire(in.slot, conn.RemoteAddr(), func() {
		close(in.evicted)
		_ = conn.Close()
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || !admitted {
		in.slot.Release()
		return nil
	}
	t.incoming[in] = struct{}{}
	return in
}

func (t *Transport) forget(in *incoming) {
	_ = in.conn.Close()
	in.slot.Release()
	if in.peer != nil {
		in.peer.removeCaller(in)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.incoming, in)
}

// receive performs the handshake on an incoming connection and then reads frames until the
// connection fails.
func (t *Transport) receive(in *incoming) {
	t.setSocketOptions(in.conn)
	if why := t.acceptHandshake(in); why != nil {
		if why.cause != "" {
			t.warnings.Warn(why.cause, "remote", in.conn.RemoteAddr().String(), "reason", remedy.Message{Problem: why.detail, Next: why.next})
		}
		return
	}
	defer closeOnDone(in.peer.ctx, in.conn)()
	err := t.read(in)
	malformed := t.stats.countFrameError(err)
	if malformed {
		in.peer.warnings.Warn("dropped a peer's connection: malformed messages",
			"remote", in.conn.RemoteAddr().String(), "reason", err)
	}
}

// rejection describes why a connection to the messaging port was refused. The detail is logged
// locally and is never sent to the remote end. The zero value ends a connection without a warning.
type rejection struct {
	cause  guard.Cause
	detail string
	next   remedy.Step // optional
}

// refusedText is the response to a hello that is refused because of its cluster ID or node names.
// It is deliberately vague, so that an unauthenticated client cannot discover valid names.
const refusedText = "this node expects a different peer on this port: see its log for details"

// These refusal reasons are part of the wire format and must not change. The dialling node compares
// them to produce its own error messages.
const (
	reasonTLS         = "this port speaks TLS only"
	reasonCertificate = "the certificate is not that of the node in the hello"
)

// TLSRefusal returns the response that a TLS-only messaging port sends to a plaintext connection.
func TLSRefusal() []byte { return handshake.AppendWelcome(nil, 0, reasonTLS) }

// checkCertificate rejects an encrypted connection unless its certificate belongs to the node named
// from. Without this check, any user or node with a valid certificate could forge messages from
// every node.
func (t *Transport) checkCertificate(conn net.Conn, from string) *rejection {
	c := tlslistener.Describe(conn)
	var err error
	switch rule := t.cfg.Rule; {
	case !c.Encrypted || rule != nil && rule.Unverified:
	case rule == nil:
		err = c.Identity.CheckNode(from)
	default:
		ctx, cancel := context.WithTimeout(t.ctx, handshakeTimeout)
		defer cancel()
		err = rule.CheckCaller(ctx, c.Identity.Leaf, from, conn.RemoteAddr())
	}
	if e, wrong := errors.AsType[*certs.Error](err); wrong {
		return &rejection{cause: "refused a peer: " + guard.Cause(e.Reason.String()), detail: e.Detail, next: e.Reason.Next()}
	}
	return nil
}

// acceptHandshake runs the listener's side of the handshake. It returns nil if the connection is
// accepted.
func (t *Transport) acceptHandshake(in *incoming) *rejection {
	_ = in.conn.SetDeadline(time.Now().Add(t.cfg.Limits.HandshakeTimeout()))
	// if this fails, the next read reports the closed connection
	defer func() { _ = in.conn.SetDeadline(time.Time{}) }()
	msg, first, err := handshake.Read(in.conn)
	if err != nil {
		return t.rejectForeign(in, first, err)
	}
	h, err := handshake.DecodeHello(msg)
	if err != nil {
		return t.rejectForeign(in, first, err)
	}
	if why := t.checkCertificate(in.conn, h.From); why != nil {
		return t.writeHandshake(in, handshake.AppendWelcome(nil, 0, reasonCertificate), why)
	}
	in.peer = t.Peer(h.From)
	if why := t.handleHello(in, h); why != nil {
		return why
	}
	return t.handleIntroduction(in, h)
}

// handleHello validates a hello, negotiates the protocol version, and sends the welcome message.
func (t *Transport) handleHello(in *incoming, h handshake.Hello) *rejection {
	version, reason := t.version.agree(h)
	why := t.checkHello(h)
	t.noteForeignHello(in, h)
	if why == nil && in.peer == nil && version == 0 {
		why = t.rejectUnknown(h)
	}
	if why != nil {
		version = 0
		reason = refusedText
	} else if version == 0 {
		why = &rejection{cause: "refused a peer with an incompatible protocol version", detail: fmt.Sprintf("%s: %s", h.From, reason)}
	}
	in.version = version
	return t.writeHandshake(in, handshake.AppendWelcome(nil, version, reason), why)
}

// writeHandshake sends the handshake message b and returns the reason for rejecting the connection,
// if any. A non-nil argument why takes precedence over a failure of the write.
func (t *Transport) writeHandshake(in *incoming, b []byte, why *rejection) *rejection {
	if why != nil {
		t.stats.refused.Add(1)
	}
	if _, err := in.conn.Write(b); err != nil && why == nil {
		return &rejection{cause: "a peer's connection ended during the handshake", detail: err.Error()}
	}
	return why
}

// handleIntroduction reads the identity of the remote process, decides whether to accept it, and
// responds with this node's introduction.
func (t *Transport) handleIntroduction(in *incoming, h handshake.Hello) (why *rejection) {
	intro, err := handshake.ReadIntroduction(in.conn)
	if err != nil {
		return t.rejectForeign(in, [4]byte{}, err)
	}
	announced, _ := address.ParseAnnounced(intro.Address) // already validated by ReadIntroduction
	announced = announced.SeenFrom(in.conn.LocalAddr(), in.conn.RemoteAddr())
	in.caller = route.Caller{Identity: intro.Identity, Announced: announced.Messaging(),
		Proven: intro.Signed(h, t.table.Load().Cluster, t.incarnation)}
	t.noteIntroduction(in, h, intro.Listing, address.Address{IPs: announced.IPs, MessagingPort: announced.MessagingPort}.String())
	// An arriving node can only send. It is not dialled until the master has made it a member.
	arrives := t.table.Load().reserves(intro.Address) && address.ValidNodeName(h.From)
	if in.peer == nil && (in.caller.Proven || arrives) && !t.table.Load().Seats[t.self].FileOnly {
		in.peer = t.requestSeat(in, h.From)
	}
	own := handshake.Introduction{Identity: t.identity(), Program: t.program()}
	if in.peer == nil {
		own.Refusal = handshake.UnknownName
		why = t.rejectUnknown(h)
	} else {
		own.Refusal = in.peer.addCaller(in)
		claim := fmt.Sprintf("the process claims to be %s at %s", h.From, intro.Address)
		if own.Refusal == handshake.NotInFile {
			why = &rejection{cause: "refused a peer whose address is not in the configuration file, because no address in that file matches the log", detail: claim}
		} else if own.Refusal != handshake.Accepted {
			why = &rejection{cause: "refused a second process that uses a peer's name", detail: claim}
		}
	}
	g := t.recoveredGenesis()
	own.Recovered = g != nil && in.version >= g.Version
	why = t.writeHandshake(in, handshake.AppendIntroduction(nil, own), why)
	if !own.Recovered {
		return why
	}
	if err := t.answerOrigin(in, h, g); err != nil && why == nil {
		return &rejection{cause: "a peer's connection ended during the handshake", detail: err.Error()}
	}
	return why
}

// requestSeat asks the Replica to add an unknown node of this cluster to the peer table. It returns
// the new Peer, or nil on failure. The unknown node may have joined while this node was down, and
// may be the only one left from which to catch up.
func (t *Transport) requestSeat(in *incoming, name string) *Peer {
	if !t.waitTurn(in) {
		return nil
	}
	select {
	case <-t.meet(name):
	case <-in.evicted:
	case <-t.ctx.Done():
	}
	return t.Peer(name)
}

func (t *Transport) rejectUnknown(h handshake.Hello) *rejection {
	return &rejection{cause: "refused a node that is neither a member nor in the configuration",
		detail: fmt.Sprintf("node %q is not a peer of %q", h.From, t.cfg.Name), next: remedy.Do("use %s to admit it", addMember("NODE"))}
}

// checkHello returns a rejection if the hello names the wrong cluster or addressee or has an
// invalid sender, and nil otherwise.
func (t *Transport) checkHello(h handshake.Hello) *rejection {
	if h.Cluster != t.cfg.ClusterID {
		return &rejection{cause: "refused a peer of another cluster",
			detail: fmt.Sprintf("this node belongs to cluster %q, but %q belongs to %q", t.cfg.ClusterID, h.From, h.Cluster),
			next:   remedy.Either(remedy.Do("check cluster_id in both configurations"), remedy.Do("check --initial-cluster-token on both members"))}
	}
	if h.To != t.cfg.Name {
		return &rejection{cause: "refused a peer that expects a different node at this address",
			detail: fmt.Sprintf("this node is %q, but %q expects %q", t.cfg.Name, h.From, h.To),
			next:   remedy.Either(remedy.Do("check ip and messaging_port in its configuration"), remedy.Do("check the peer URLs in its --initial-cluster"))}
	}
	if h.From == t.cfg.Name || h.From == "" {
		return t.rejectUnknown(h)
	}
	return nil
}

// rejectForeign counts and rejects a connection that did not send a valid handshake. If the client
// is using TLS or HTTP, it is sent a hint.
func (t *Transport) rejectForeign(in *incoming, first [4]byte, err error) *rejection {
	what := handshake.ForeignProtocol(first)
	if what == "" {
		t.stats.badHandshake.Add(1)
		return &rejection{cause: "refused a connection to the messaging port: invalid handshake", detail: err.Error()}
	}
	if what == "HTTP" && t.answerProbe(in, first) {
		return &rejection{}
	}
	t.stats.foreign.Add(1)
	if what == "TLS" {
		_, _ = io.WriteString(in.conn, certs.PlaintextResponse) // the hint is best effort
		return &rejection{cause: "refused a connection to the messaging port: " + guard.Cause(certs.PeerUsesTLS.String()),
			detail: "the connection began with a TLS handshake", next: certs.PeerUsesTLS.Next()}
	}
	if what == "HTTP" {
		const hint = "this is the messaging port of an Arakoon node; clients use its client_port"
		_, _ = fmt.Fprintf(in.conn, "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s\n",
			len(hint)+1, hint)
	}
	// HTTP or the Arakoon client protocol
	return &rejection{cause: "refused a connection to the messaging port: the client uses " + guard.Cause(what),
		detail: fmt.Sprintf("this port is only for nodes, and clients must use port %d. A member of etcd cannot be a peer",
			t.cfg.Nodes[t.self].ClientPort)}
}

// read delivers incoming messages until the connection fails. Frames that are already buffered are
// delivered together in one batch.
func (t *Transport) read(in *incoming) error {
	fr := frame.NewReader(in.conn, frame.MaxBody)
	if err := t.readUnproven(in, fr); err != nil {
		return err
	}
	in.slot.SetBusy()
	in.peer.setProven(in)
	var envs []core.Envelope
	for {
		clear(envs)
		envs = envs[:0]
		size := 0
		for first := true; first || fr.Buffered(); first = false {
			more, bytes, err := t.nextFrame(envs, fr, in)
			if err != nil {
				return err
			}
			envs = more
			size += bytes
		}
		in.recordMessage()
		t.stats.bytesIn.Add(uint64(size))
		in.peer.bytesIn.Add(uint64(size))
		t.stats.messagesIn.Add(uint64(len(envs)))
		if len(envs) > 0 && !t.deliver(in.peer.name, envs, size) {
			return nil
		}
	}
}

// nextFrame reads the next frame and appends its messages to envs. It also returns the size of the
// frame in bytes.
func (t *Transport) nextFrame(envs []core.Envelope, fr *frame.Reader, in *incoming) ([]core.Envelope, int, error) {
	b, err := fr.Next(in.version)
	if err == nil {
		err = t.version.allows(in.version)
	}
	if err != nil {
		return nil, 0, err
	}
	if b != nil { // otherwise more fragments of the frame will follow
		t.stats.framesIn.Add(1)
	}
	known := len(envs)
	envs, err = frame.Envelopes(envs, b, in.peer.seat, t.self)
	for i := known; i < len(envs); i++ {
		envs[i].Address = in.caller.Address
	}
	return envs, frame.HeaderSize + 1 + len(b), err
}
