//go:build e2e

package compat

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// responseTimeout limits the wait for a response, or for the server to close the connection.
const responseTimeout = 20 * time.Second

// response is the server's reaction to one request.
type response struct {
	data   string
	closed bool // whether the server closed the connection after data
}

func (r response) String() string {
	return fmt.Sprintf("[%.100x] (%d bytes, closed: %t)", r.data, len(r.data), r.closed)
}

// replayer sends each row on the connection on which it was recorded.
type replayer struct {
	server  *testServer
	conns   map[int]net.Conn // open connections, by row.Conn
	timeout time.Duration
}

func newReplayer(t *testing.T, s *testServer) *replayer {
	p := &replayer{server: s, conns: map[int]net.Conn{}, timeout: responseTimeout}
	t.Cleanup(func() {
		for _, conn := range p.conns {
			_ = conn.Close()
		}
	})
	return p
}

// connect returns the connection of a row, and opens it if necessary.
func (p *replayer) connect(r row) (net.Conn, error) {
	if conn := p.conns[r.Conn]; conn != nil {
		return conn, nil
	}
	conn, err := p.server.dialer.Dial(context.Background(), nodeName, p.server.addr)
	if err != nil {
		return nil, err
	}
	p.conns[r.Conn] = conn
	if strings.HasPrefix(r.Command, "prologue") { // The request includes its own prologue.
		return conn, nil
	}
	_, err = conn.Write(wire.AppendPrologue(nil, p.server.clusterID))
	return conn, err
}

// anySize makes exchange read one complete response of any length.
const anySize = -1

// exchange sends a row's request, reads up to size bytes, and determines whether the server has
// closed the connection.
func (p *replayer) exchange(r row, size int) (response, error) {
	conn, err := p.connect(r)
	if err != nil {
		return response{}, err
	}
	_ = conn.SetDeadline(time.Now().Add(p.timeout)) // If this fails, so does the write.
	if _, err := conn.Write(r.request); err != nil && !errors.Is(err, net.ErrClosed) {
		return response{}, fmt.Errorf("sending the request: %w", err)
	}

	var data bytes.Buffer
	if size == anySize {
		// Reading single bytes keeps the buffered reader from consuming more than the response.
		op := wire.Op(binary.LittleEndian.Uint16(r.request))
		_, err = wire.ReadReply(bufio.NewReader(io.TeeReader(iotest.OneByteReader(conn), &data)), op)
	} else {
		_, err = io.CopyN(&data, conn, int64(size))
	}

	resp := response{data: data.String()}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		resp.closed = true
	case err != nil:
		return resp, fmt.Errorf("reading the response: %w", err)
	default:
		if resp.closed, err = isClosed(conn); err != nil {
			return resp, err
		}
	}
	if resp.closed {
		_ = conn.Close()
		delete(p.conns, r.Conn)
	}
	return resp, nil
}

// isClosed reports whether the server has closed the connection. It probes with WHO_MASTER, which
// has no side effects, and returns an error if anything but the response to that arrives.
func isClosed(conn net.Conn) (bool, error) {
	const want = resultOK + "\x01\x02\x00\x00\x00" + nodeName
	_, _ = conn.Write(wire.AppendCommand(nil, wire.OpWhoMaster)) // If this fails, so does the read.
	got := make([]byte, len(want))
	n, err := io.ReadFull(conn, got)
	switch {
	case string(got[:n]) == want:
		return false, nil
	case n > 0:
		return false, fmt.Errorf("unexpected bytes after the response: %x", got[:n])
	case errors.Is(err, os.ErrDeadlineExceeded):
		return false, errors.New("the server neither serves nor closes the connection after the response")
	default:
		return true, nil
	}
}
