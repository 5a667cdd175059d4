package security

import (
	"bufio"
	"context"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// dialTimeout bounds one attempt to connect, and one write of a request: a stranger
// waits for nobody.
const dialTimeout = 2 * time.Second

// dial connects to a port; the connection closes when ctx ends.
func (s *stage) dial(ctx context.Context, address string) (net.Conn, error) {
	return s.dialFrom(ctx, nil, address)
}

// dialFrom does so from one of this machine's addresses; nil: from any.
func (s *stage) dialFrom(ctx context.Context, from net.IP, address string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	if from != nil {
		d.LocalAddr = &net.TCPAddr{IP: from}
	}
	if s.handshakes != nil {
		s.handshakes <- struct{}{}
		defer func() { <-s.handshakes }()
	}
	conn, err := certs.Dialer{TLS: s.tls, Connect: d.DialContext}.Dial(ctx, "", address)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

// stranger is a connection to a client port that has said which cluster it wants.
type stranger struct {
	net.Conn
	r *bufio.Reader
}

func (s *stage) dialClient(ctx context.Context, node string) (*stranger, error) {
	conn, err := s.dial(ctx, s.c.Address(node))
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(wire.AppendPrologue(nil, s.id)); err != nil {
		return nil, err
	}
	return &stranger{conn, bufio.NewReader(conn)}, nil
}

// NetConn lets guard.Socket find the socket, for its options.
func (c *stranger) NetConn() net.Conn { return c.Conn }

// ask sends an update and waits for its answer.
func (c *stranger) ask(u command.Update) error {
	if _, err := c.Write(wire.AppendUpdate(nil, u)); err != nil {
		return err
	}
	reply, err := wire.ReadReply(c.r, wire.UpdateOp(u))
	if err == nil && reply.Err != nil {
		return reply.Err
	}
	return err
}

// deaf makes a connection whose client reads nothing, and whose system buffers little
// for it.
func deaf(conn net.Conn) {
	if tcp := guard.Socket(conn); tcp != nil {
		_ = tcp.SetReadBuffer(4 << 10) // more only makes the attack weaker
	}
}
