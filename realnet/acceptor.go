package realnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
	"github.com/openvstorage/arakoon-go/realnet/route"
)

// closeOnDone closes conn when ctx ends, until the returned function is called.
func closeOnDone(ctx context.Context, conn net.Conn) func() bool {
	return context.AfterFunc(ctx, func() { _ = conn.Close() })
}

// accept takes in connections of peers until the listener closes.
func (t *transport) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			t.warn.warn("can't accept a peer's connection", "reason", err)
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

// admit counts a connection in. It always gets in: connections that peers have proven to be
// theirs are few, and all others make way.
func (t *transport) admit(conn net.Conn) *incoming {
	in := &incoming{conn: conn, over: make(chan struct{}), place: &place{}}
	admitted := t.places.enter(in.place, conn.RemoteAddr(), func() {
		close(in.over)
		_ = conn.Close()
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || !admitted {
		in.place.leave()
		return nil
	}
	t.incoming[in] = struct{}{}
	return in
}

func (t *transport) forget(in *incoming) {
	_ = in.conn.Close()
	in.place.leave()
	if in.peer != nil {
		in.peer.leave(in)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.incoming, in)
}

// receive serves one incoming connection: handshake, then frames.
func (t *transport) receive(in *incoming) {
	setSocketOptions(in.conn)
	if why := t.shakeHands(in); why != nil {
		t.warn.warn(why.cause, "remote", in.conn.RemoteAddr().String(), "reason", why.detail)
		return
	}
	defer closeOnDone(in.peer.ctx, in.conn)()
	if err := t.read(in); t.stats.countFrameError(err) {
		in.peer.warn.warn("dropped a peer's connection: malformed messages",
			"remote", in.conn.RemoteAddr().String(), "reason", err)
	}
}

// unwelcome is why a connection to the messaging port is refused. The detail is for the log
// of this node only.
type unwelcome struct {
	cause  cause
	detail string
}

// refusedText is the whole answer to a wrong hello: a stranger must not learn from it which
// names would be accepted.
const refusedText = "this node expects another peer at this port: its own log says what is wrong"

// shakeHands finds out whose connection it is, and lets it in or says why not.
func (t *transport) shakeHands(in *incoming) *unwelcome {
	_ = in.conn.SetDeadline(time.Now().Add(t.cfg.Limits.silence()))
	defer func() { _ = in.conn.SetDeadline(time.Time{}) }() // an error means that it is closed: the next read says so
	msg, first, err := handshake.Read(in.conn)
	if err != nil {
		return t.stranger(in.conn, first, err)
	}
	h, err := handshake.DecodeHello(msg)
	if err != nil {
		return t.stranger(in.conn, first, err)
	}
	in.peer = t.named(h.From)
	if why := t.welcome(in, h); why != nil {
		return why
	}
	if in.version < handshake.IntroducedFrom {
		in.peer.enter(in) // it has no identity for which it could be refused
		return nil
	}
	return t.hearIntroduction(in, h)
}

// welcome answers a hello.
func (t *transport) welcome(in *incoming, h handshake.Hello) *unwelcome {
	version, reason := t.cluster.agree(h)
	why := t.judge(h)
	if why == nil && in.peer == nil && version < handshake.IntroducedFrom {
		why = t.unknown(h)
	}
	if why != nil {
		version, reason = 0, refusedText
	} else if version == 0 {
		why = &unwelcome{"refused a peer of another version", fmt.Sprintf("%s: %s", h.From, reason)}
	}
	in.version = version
	return t.answer(in, handshake.AppendWelcome(nil, version, reason), why)
}

// answer writes this node's part of a handshake, and returns why the connection ends there, if it does.
func (t *transport) answer(in *incoming, b []byte, why *unwelcome) *unwelcome {
	if why != nil {
		t.stats.refused.Add(1)
	}
	if _, err := in.conn.Write(b); err != nil && why == nil {
		return &unwelcome{"a peer's connection ended during the handshake", err.Error()}
	}
	return why
}

// hearIntroduction reads which process calls, and answers.
func (t *transport) hearIntroduction(in *incoming, h handshake.Hello) (why *unwelcome) {
	said, err := handshake.ReadIntroduction(in.conn)
	if err != nil {
		return t.stranger(in.conn, [4]byte{}, err)
	}
	announced, _ := address.Parse(said.Address) // it was checked when it was read
	in.caller = route.Caller{Identity: said.Identity, Announced: announced.SeenFrom(in.conn.RemoteAddr()).Messaging(),
		Proven: said.Signed(h, t.table.Load().cluster, t.own)}
	if in.peer == nil && in.caller.Proven {
		in.peer = t.seat(in, h.From)
	}
	own := handshake.Introduction{Identity: t.identity}
	if in.peer == nil {
		own.Refusal, why = handshake.UnknownName, t.unknown(h)
	} else if own.Refusal = in.peer.enter(in); own.Refusal != handshake.Accepted {
		why = &unwelcome{"refused a second process in the name of a peer", fmt.Sprintf("it says that it is %s at %s", h.From, said.Address)}
	}
	return t.answer(in, handshake.AppendIntroduction(nil, own), why)
}

// seat finds a seat for a node of this cluster whose name is unknown: it joined while this one was
// away, and may be the only one left to learn from. nil: there is none.
func (t *transport) seat(in *incoming, name string) *peer {
	if !t.turn(in) {
		return nil
	}
	select {
	case <-t.meet(name):
	case <-in.over:
	case <-t.ctx.Done():
	}
	return t.named(name)
}

func (t *transport) unknown(h handshake.Hello) *unwelcome {
	return &unwelcome{"refused a node that is neither a member nor in the configuration: arakoon member add lets it in",
		fmt.Sprintf("node %q is no peer of %q", h.From, t.cfg.Name)}
}

// judge says why a hello is not for this node; nil if it is.
func (t *transport) judge(h handshake.Hello) *unwelcome {
	if h.Cluster != t.cfg.ClusterID {
		return &unwelcome{"refused a peer of another cluster: check cluster_id in both configurations",
			fmt.Sprintf("this node belongs to cluster %q, %q to %q", t.cfg.ClusterID, h.From, h.Cluster)}
	}
	if h.To != t.cfg.Name {
		return &unwelcome{"refused a peer that looks for another node here: check ip and messaging_port in its configuration",
			fmt.Sprintf("this node is %q, %q looks for %q", t.cfg.Name, h.From, h.To)}
	}
	if h.From == t.cfg.Name || h.From == "" {
		return t.unknown(h)
	}
	return nil
}

// stranger counts a connection that isn't a peer's, and gives a hint if it is
// known what it wanted.
func (t *transport) stranger(conn net.Conn, first [4]byte, err error) *unwelcome {
	what := handshake.ForeignProtocol(first)
	if what == "" {
		t.stats.badHandshake.Add(1)
		return &unwelcome{"refused a connection to the messaging port: no peer's handshake", err.Error()}
	}
	t.stats.foreign.Add(1)
	if what == "HTTP" {
		const hint = "this is the messaging port of an Arakoon node; clients use its client_port"
		_, _ = fmt.Fprintf(conn, "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s\n",
			len(hint)+1, hint)
	}
	return &unwelcome{"refused a connection to the messaging port: it speaks " + cause(what), // one of three
		fmt.Sprintf("only nodes connect here; clients use port %d", t.cfg.Nodes[t.self].ClientPort)}
}

// read delivers what arrives, all messages of one read of the socket together.
func (t *transport) read(in *incoming) error {
	fr := frame.NewReader(in.conn, frame.MaxBody)
	if err := t.prove(in, fr); err != nil {
		return err
	}
	in.place.work()
	in.peer.proven(in)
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
			envs, size = more, size+bytes
		}
		in.heard()
		t.stats.bytesIn.Add(uint64(size))
		t.stats.messagesIn.Add(uint64(len(envs)))
		if len(envs) > 0 && !t.deliver(in.peer.name, envs, size) {
			return nil
		}
	}
}

// nextFrame appends the messages of the next frame to envs, and returns its size in bytes.
func (t *transport) nextFrame(envs []core.Envelope, fr *frame.Reader, in *incoming) ([]core.Envelope, int, error) {
	b, err := fr.Next(in.version)
	if err == nil {
		err = t.cluster.allows(in.version)
	}
	if err != nil {
		return nil, 0, err
	}
	t.stats.framesIn.Add(1)
	envs, err = frame.Envelopes(envs, b, in.peer.seat, t.self)
	return envs, frame.HeaderSize + 1 + len(b), err
}
