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
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// closeOnDone closes conn when ctx ends, until the returned function is called.
func closeOnDone(ctx context.Context, conn net.Conn) func() bool {
	return context.AfterFunc(ctx, func() { _ = conn.Close() })
}

// accept accepts connections of peers until the listener closes.
func (t *Transport) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			t.warnings.Warn("can't accept a peer's connection", "reason", err)
			select { // out of file descriptors, say
			case <-time.After(reconnectFirst):
			case <-t.ctx.Done():
			}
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

// admit registers a new connection, or returns nil if it gets no slot or the transport is closed.
// Proven connections are few and all others can be evicted, so a peer finds a slot.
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

// receive serves one incoming connection: handshake, then frames.
func (t *Transport) receive(in *incoming) {
	setSocketOptions(in.conn)
	if why := t.shakeHands(in); why != nil {
		t.warnings.Warn(why.cause, "remote", in.conn.RemoteAddr().String(), "reason", why.detail)
		return
	}
	defer closeOnDone(in.peer.ctx, in.conn)()
	if err := t.read(in); t.stats.countFrameError(err) {
		in.peer.warnings.Warn("dropped a peer's connection: malformed messages",
			"remote", in.conn.RemoteAddr().String(), "reason", err)
	}
}

// rejection is why a connection to the messaging port is refused. The detail is for the log
// of this node only.
type rejection struct {
	cause  guard.Cause
	detail string
}

// refusedText is the whole answer to a wrong hello: a stranger must not learn from it which
// names would be accepted.
const refusedText = "this node expects another peer at this port: its own log says what is wrong"

// Two reasons in a welcome are part of the format: the dialler compares them, and has its own sentence for
// each. An older build prints them as they are.
const (
	reasonTLS         = "this port speaks TLS only"
	reasonCertificate = "the certificate is not that of the node in the hello"
)

// TLSRefusal is what a messaging port that speaks TLS answers to clear text.
func TLSRefusal() []byte { return handshake.AppendWelcome(nil, 0, reasonTLS) }

// checkCertificate refuses an encrypted connection unless its certificate is that of the node in whose
// name it speaks. Otherwise any user, or any one node, could forge the messages of all nodes.
func checkCertificate(conn net.Conn, from string) *rejection {
	c := tlslistener.Describe(conn)
	if e, wrong := errors.AsType[*certs.Error](c.Identity.CheckNode(from)); wrong && c.Encrypted {
		return &rejection{"refused a peer: " + guard.Cause(e.Mistake.String()), e.Detail + ". Next: " + e.Mistake.Next()}
	}
	return nil
}

// shakeHands runs the accepting side of the handshake. It returns nil if the connection is accepted.
func (t *Transport) shakeHands(in *incoming) *rejection {
	_ = in.conn.SetDeadline(time.Now().Add(t.cfg.Limits.HandshakeTimeout()))
	defer func() { _ = in.conn.SetDeadline(time.Time{}) }() // an error means that it is closed: the next read says so
	msg, first, err := handshake.Read(in.conn)
	if err != nil {
		return t.rejectForeign(in.conn, first, err)
	}
	h, err := handshake.DecodeHello(msg)
	if err != nil {
		return t.rejectForeign(in.conn, first, err)
	}
	if why := checkCertificate(in.conn, h.From); why != nil {
		return t.writeHandshake(in, handshake.AppendWelcome(nil, 0, reasonCertificate), why)
	}
	in.peer = t.Peer(h.From)
	if why := t.answerHello(in, h); why != nil {
		return why
	}
	return t.answerIntroduction(in, h)
}

// answerHello answers a hello.
func (t *Transport) answerHello(in *incoming, h handshake.Hello) *rejection {
	version, reason := t.version.agree(h)
	why := t.checkHello(h)
	if why == nil && in.peer == nil && version == 0 {
		why = t.rejectUnknown(h)
	}
	if why != nil {
		version = 0
		reason = refusedText
	} else if version == 0 {
		why = &rejection{"refused a peer of another version", fmt.Sprintf("%s: %s", h.From, reason)}
	}
	in.version = version
	return t.writeHandshake(in, handshake.AppendWelcome(nil, version, reason), why)
}

// writeHandshake writes this node's part of a handshake, and returns why the connection ends there, if it does.
func (t *Transport) writeHandshake(in *incoming, b []byte, why *rejection) *rejection {
	if why != nil {
		t.stats.refused.Add(1)
	}
	if _, err := in.conn.Write(b); err != nil && why == nil {
		return &rejection{"a peer's connection ended during the handshake", err.Error()}
	}
	return why
}

// answerIntroduction reads which process has connected, and accepts or refuses it.
func (t *Transport) answerIntroduction(in *incoming, h handshake.Hello) (why *rejection) {
	said, err := handshake.ReadIntroduction(in.conn)
	if err != nil {
		return t.rejectForeign(in.conn, [4]byte{}, err)
	}
	announced, _ := address.Parse(said.Address) // it was checked when it was read
	in.caller = route.Caller{Identity: said.Identity, Announced: announced.SeenFrom(in.conn.RemoteAddr()).Messaging(),
		Proven: said.Signed(h, t.table.Load().Cluster, t.incarnation)}
	if in.peer == nil && in.caller.Proven {
		in.peer = t.requestSeat(in, h.From)
	}
	own := handshake.Introduction{Identity: t.identity}
	if in.peer == nil {
		own.Refusal, why = handshake.UnknownName, t.rejectUnknown(h)
	} else if own.Refusal = in.peer.addCaller(in); own.Refusal != handshake.Accepted {
		why = &rejection{"refused a second process in the name of a peer", fmt.Sprintf("it says that it is %s at %s", h.From, said.Address)}
	}
	return t.writeHandshake(in, handshake.AppendIntroduction(nil, own), why)
}

// requestSeat asks for a seat for an unknown node of this cluster, and returns nil if it gets none.
// That node may have joined while this one was away, and may be the only one left to learn from.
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
	return &rejection{"refused a node that is neither a member nor in the configuration: arakoon member add lets it in",
		fmt.Sprintf("node %q is no peer of %q", h.From, t.cfg.Name)}
}

// checkHello says why a hello is not for this node; nil if it is.
func (t *Transport) checkHello(h handshake.Hello) *rejection {
	if h.Cluster != t.cfg.ClusterID {
		return &rejection{"refused a peer of another cluster: check cluster_id in both configurations",
			fmt.Sprintf("this node belongs to cluster %q, %q to %q", t.cfg.ClusterID, h.From, h.Cluster)}
	}
	if h.To != t.cfg.Name {
		return &rejection{"refused a peer that looks for another node here: check ip and messaging_port in its configuration",
			fmt.Sprintf("this node is %q, %q looks for %q", t.cfg.Name, h.From, h.To)}
	}
	if h.From == t.cfg.Name || h.From == "" {
		return t.rejectUnknown(h)
	}
	return nil
}

// rejectForeign counts a connection that sent no valid handshake, and gives a hint if it speaks a
// known protocol.
func (t *Transport) rejectForeign(conn net.Conn, first [4]byte, err error) *rejection {
	what := handshake.ForeignProtocol(first)
	if what == "" {
		t.stats.badHandshake.Add(1)
		return &rejection{"refused a connection to the messaging port: no peer's handshake", err.Error()}
	}
	t.stats.foreign.Add(1)
	if what == "TLS" {
		_, _ = io.WriteString(conn, certs.ClearTextAnswer) // an error means that the caller is gone
		return &rejection{"refused a connection to the messaging port: " + guard.Cause(certs.SpeaksTLS.String()), "Next: " + certs.SpeaksTLS.Next()}
	}
	if what == "HTTP" {
		const hint = "this is the messaging port of an Arakoon node; clients use its client_port"
		_, _ = fmt.Fprintf(conn, "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s\n",
			len(hint)+1, hint)
	}
	return &rejection{"refused a connection to the messaging port: it speaks " + guard.Cause(what), // one of two
		fmt.Sprintf("only nodes connect here; clients use port %d", t.cfg.Nodes[t.self].ClientPort)}
}

// read delivers what arrives, all messages of one read of the socket together.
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
		t.stats.messagesIn.Add(uint64(len(envs)))
		if len(envs) > 0 && !t.deliver(in.peer.name, envs, size) {
			return nil
		}
	}
}

// nextFrame appends the messages of the next frame to envs, and returns its size in bytes.
func (t *Transport) nextFrame(envs []core.Envelope, fr *frame.Reader, in *incoming) ([]core.Envelope, int, error) {
	b, err := fr.Next(in.version)
	if err == nil {
		err = t.version.allows(in.version)
	}
	if err != nil {
		return nil, 0, err
	}
	t.stats.framesIn.Add(1)
	envs, err = frame.Envelopes(envs, b, in.peer.seat, t.self)
	return envs, frame.HeaderSize + 1 + len(b), err
}
