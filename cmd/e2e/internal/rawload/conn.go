package rawload

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Shape is the layout of the result in a successful response.
type Shape uint8

// The possible layouts of a result.
const (
	Unit    Shape = iota // no result
	Bytes                // one string
	Number               // one int32
	Entries              // a list of keys and values
)

const (
	dialTimeout = time.Second
	// responseTimeout limits the wait for one response, because the connections of a suspended
	// node stay open.
	responseTimeout = 30 * time.Second
	// maxString is the maximum length of a string in a response, in bytes. A longer string
	// indicates a corrupt response.
	maxString = 32 << 20
)

// Conn is a connection to one node that uses the native protocol directly. It has none of the
// goroutines, timers and retries of the client library. One goroutine may send while another
// receives.
type Conn struct {
	nc net.Conn
	r  *bufio.Reader
}

// Dial connects to a node and sends the prologue for the given cluster ID. With TLS, it accepts the
// certificate of any node of the cluster.
func Dial(ctx context.Context, d certs.Dialer, address, cluster string) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout) // limits the TLS handshake
	defer cancel()
	d.Connect = (&net.Dialer{Timeout: dialTimeout}).DialContext
	nc, err := d.Dial(ctx, "", address)
	if err != nil {
		return nil, err
	}
	if _, err := nc.Write(wire.AppendPrologue(nil, cluster)); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return &Conn{nc: nc, r: bufio.NewReaderSize(nc, 32<<10)}, nil
}

// Close closes the connection, which interrupts any blocked call.
func (c *Conn) Close() { _ = c.nc.Close() }

// Send writes one or more encoded requests.
func (c *Conn) Send(requests []byte) error {
	_, err := c.nc.Write(requests)
	return err
}

// Receive waits for the next response and discards its result without allocating. If the node
// refused the request, the error is a *command.Error. After any other error the connection is
// unusable.
func (c *Conn) Receive(shape Shape) error {
	if c.r.Buffered() < 4 {
		if err := c.nc.SetReadDeadline(time.Now().Add(responseTimeout)); err != nil {
			return err
		}
	}
	code, err := c.int32()
	if err != nil {
		return err
	}
	if code != int32(command.CodeOK) {
		message, err := c.str()
		if err != nil {
			return err
		}
		return &command.Error{Code: command.Code(code), Message: message}
	}
	switch shape {
	case Unit:
		return nil
	case Bytes:
		return c.skip()
	case Number:
		_, err := c.int32()
		return err
	case Entries:
		return c.skipEntries()
	default:
		panic(fmt.Sprintf("load: unknown response shape %d", shape))
	}
}

// call sends one request with the opcode op, and returns the decoded response. It returns the same
// errors as Receive.
func (c *Conn) call(request []byte, op wire.Op) (wire.Reply, error) {
	if err := c.Send(request); err != nil {
		return wire.Reply{}, err
	}
	if err := c.nc.SetReadDeadline(time.Now().Add(responseTimeout)); err != nil {
		return wire.Reply{}, err
	}
	reply, err := wire.ReadReply(c.r, op)
	if err == nil && reply.Err != nil {
		err = reply.Err
	}
	return reply, err
}

func (c *Conn) skipEntries() error {
	n, err := c.int32()
	if err != nil {
		return err
	}
	for range 2 * n {
		if err := c.skip(); err != nil {
			return err
		}
	}
	return nil
}

func (c *Conn) int32() (int32, error) {
	b, err := c.r.Peek(4)
	if err != nil {
		return 0, err
	}
	v := int32(binary.LittleEndian.Uint32(b))
	_, _ = c.r.Discard(4) // cannot fail after Peek
	return v, nil
}

// length reads the length of a string.
func (c *Conn) length() (int, error) {
	n, err := c.int32()
	if err == nil && (n < 0 || n > maxString) {
		err = fmt.Errorf("invalid string length %d in a response", n)
	}
	return int(n), err
}

func (c *Conn) skip() error {
	n, err := c.length()
	if err != nil {
		return err
	}
	_, err = c.r.Discard(n)
	return err
}

func (c *Conn) str() (string, error) {
	n, err := c.length()
	if err != nil {
		return "", err
	}
	b := make([]byte, n)
	_, err = io.ReadFull(c.r, b)
	return string(b), err
}

// Collapse asks the node to remove its old log segments, and waits until it has done so. leave is
// the number of segments to keep. Collapse returns the number of progress steps that the node
// reported.
func (c *Conn) Collapse(leave int) (int, error) {
	if err := c.Send(wire.AppendInt32(wire.AppendCommand(nil, wire.OpCollapseTLogs), int32(leave))); err != nil {
		return 0, err
	}
	if err := c.Receive(Unit); err != nil {
		return 0, err
	}
	steps, err := c.int32()
	for range steps {
		if err != nil {
			return 0, err
		}
		err = c.Receive(Unit)
		if err == nil {
			_, err = c.r.Discard(8) // skip the reported duration of the step
		}
	}
	return int(steps), err
}
