package etcd

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// acceptPause is the delay before retrying after Accept fails, for example because the process has
// run out of file descriptors.
const acceptPause = 10 * time.Millisecond

// accept admits the connections of l until l is closed.
func (s *Server) accept(l net.Listener) {
	for {
		nc, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(acceptPause)
			continue
		}
		s.admitConn(nc)
	}
}

// admitConn starts serving a new connection, or closes it if it cannot acquire a connection slot. It
// does not block.
func (s *Server) admitConn(nc net.Conn) *conn {
	c := s.newConn(nc)
	full := !c.acquireSlot(s.cfg.Slots)
	if !full || s.cfg.Native != nil && c.acquireSlot(s.cfg.Native.OperatorSlots()) {
		s.wg.Go(func() { s.dispatch(c, full) })
	} else {
		c.Evict()
	}
	return c
}

func (c *conn) acquireSlot(slots *guard.Slots) bool {
	return slots.AcquireAs(&c.slot, c.slotCaller(), c.RemoteAddr(), c.Evict)
}

// prefaceMethod begins the connection preface of HTTP/2. No HTTP/1 request begins with it (RFC 9113,
// section 3.4).
const prefaceMethod = "PRI "

// dispatch passes a connection to the server of its protocol, depending on its first bytes. ALPN cannot
// decide this, because plaintext connections have none and some clients ignore its result. If the port is
// full, only the native protocol is served, because operators use it.
func (s *Server) dispatch(c *conn, full bool) {
	first, err := c.readFirstBytes()
	switch {
	case err == nil && s.cfg.Native != nil && s.cfg.Native.Recognizes(first):
		c.slot.Release()
		c.end()
		s.cfg.Native.Adopt(c.Conn, first)
	case err == nil && s.cfg.DivertAdmin != nil && s.cfg.DivertAdmin(c.Conn, first):
		c.slot.Release()
		c.end()
	case err != nil || full: // nothing is logged, because TCP health probes disconnect without sending data
		_ = c.Close()
	case strings.HasPrefix(string(first), prefaceMethod):
		s.h2.Serve(c.Conn, first, c)
	case certs.BeginsTLS(first[0]):
		s.warnings.Warn("refused a connection: "+guard.Cause(certs.PeerUsesTLS.String()), "remote", c.RemoteAddr().String(), "next", certs.PeerUsesTLS.Next())
		guard.WriteLast(c.Conn, []byte(certs.PlaintextResponse))
		_ = c.Close()
	default:
		s.httpConns.Put(s.http.NewConn(c.Conn, first, c))
	}
}

// firstReadBytes is the most that is read from a connection before its protocol is known.
const firstReadBytes = 2 << 10

// readFirstBytes reads enough bytes to recognize the protocol. A stopping node does not wait for a silent client.
func (c *conn) readFirstBytes() ([]byte, error) {
	stop := context.AfterFunc(c.server.draining, c.Evict)
	defer stop()
	_ = c.SetReadDeadline(time.Now().Add(c.server.cfg.Limits.HandshakeTimeout())) // any error also makes the read fail
	buffer := make([]byte, firstReadBytes)
	n := 0
	for n < len(prefaceMethod) {
		more, err := c.Conn.Read(buffer[n:])
		if err != nil {
			return nil, err
		}
		n += more
	}
	return buffer[:n], c.SetReadDeadline(time.Time{})
}
