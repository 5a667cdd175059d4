package security

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// The peers' protocol as a stranger speaks it (package handshake has the format).

func (s *stage) peerAddress(name string) string {
	n := s.c.Config().Node(name)
	return net.JoinHostPort(n.IPs[0], strconv.Itoa(n.MessagingPort))
}

// seat is the place of a node: the cluster lists its nodes in the order of their names.
func (s *stage) seat(name string) core.Seat { return core.Seat(slices.Index(s.c.Names(), name)) }

// hello is the first message of a connecting node: the versions that it speaks, and the two ends.
func hello(cluster, from, to string) []byte {
	return handshake.AppendHello(nil, handshake.Hello{Oldest: core.OldestVersion, Newest: core.Version, Cluster: cluster, From: from, To: to})
}

// forged is the identity of no node.
var forged = handshake.Identity{Disk: handshake.Fingerprint{6, 6, 6}}

// welcome is all that the side says that accepts a connection.
func welcome() []byte {
	return handshake.AppendIntroduction(handshake.AppendWelcome(nil, core.Version, ""), handshake.Introduction{Identity: forged})
}

// identityOf returns what a node tells anybody of itself; forged if it doesn't answer. With another
// identity an attack in its name would end at the handshake.
func (s *stage) identityOf(ctx context.Context, name string) handshake.Identity {
	if id, known := s.identities.Load(name); known {
		return id.(handshake.Identity)
	}
	conn, answer, err := s.introduce(ctx, "stranger", name, forged)
	if err != nil {
		return forged
	}
	_ = conn.Close()
	s.identities.Store(name, answer.Identity)
	return answer.Identity
}

// greet connects to a node as another one. Welcome false: it was refused, for a reason.
func (s *stage) greet(ctx context.Context, from, to string) (conn net.Conn, welcome bool, err error) {
	conn, answer, err := s.introduce(ctx, from, to, s.identityOf(ctx, from))
	return conn, err == nil && answer.Refusal == handshake.Accepted, err
}

// introduce goes through the whole handshake.
func (s *stage) introduce(ctx context.Context, from, to string, id handshake.Identity) (conn net.Conn, answer handshake.Introduction, err error) {
	if conn, _, err = s.say(ctx, to, handshake.AppendIntroduction(hello(s.id, from, to), handshake.Introduction{Identity: id})); err != nil {
		return nil, answer, err
	}
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	if answer, err = handshake.ReadIntroduction(conn); err != nil {
		_ = conn.Close()
		return nil, answer, err
	}
	return conn, answer, conn.SetDeadline(time.Time{})
}

// say sends a hello and returns the answer to it.
func (s *stage) say(ctx context.Context, to string, hello []byte) (conn net.Conn, answer []byte, err error) {
	if conn, err = s.dial(ctx, s.peerAddress(to)); err != nil {
		return nil, nil, err
	}
	s.hit(1)
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	if _, err = conn.Write(hello); err == nil {
		answer, _, err = handshake.Read(conn)
	}
	if err != nil {
		_ = conn.Close()
		return nil, nil, err
	}
	return conn, answer, conn.SetDeadline(time.Time{})
}

// send writes messages in one frame.
func send(conn net.Conn, envelopes ...core.Envelope) error {
	_, err := conn.Write(framed(envelopes...))
	return err
}

func framed(envelopes ...core.Envelope) []byte {
	b := frame.Begin(nil, core.Version)
	for _, e := range envelopes {
		e.Version = core.Version
		b = frame.AppendEnvelope(b, &e)
	}
	frame.End(b, 0)
	return b
}
