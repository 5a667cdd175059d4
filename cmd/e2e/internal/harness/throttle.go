package harness

import (
	"net"
	"slices"
	"time"
)

// throttleStep is the time that the largest single read or write of a throttled connection takes.
const throttleStep = 20 * time.Millisecond

// Throttle returns a connection that reads and writes at most bytesPerSecond in each direction,
// like a slow link. The rate must be at least 50. One read and one write may run concurrently.
func Throttle(conn net.Conn, bytesPerSecond int) net.Conn {
	return &throttledConn{Conn: conn, rate: bytesPerSecond}
}

type throttledConn struct {
	net.Conn
	rate int
	// readDue and writeDue are the times at which the bytes so far would have crossed the link.
	readDue, writeDue time.Time
}

func (c *throttledConn) stepBytes() int { return c.rate / int(time.Second/throttleStep) }

// pace sleeps until n more bytes have crossed the link. It makes up for up to one step of lost
// time, because a sleep takes longer than requested.
func (c *throttledConn) pace(due *time.Time, n int) {
	if earliest := time.Now().Add(-throttleStep); due.Before(earliest) {
		*due = earliest
	}
	*due = due.Add(time.Duration(n) * time.Second / time.Duration(c.rate))
	time.Sleep(time.Until(*due))
}

func (c *throttledConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), c.stepBytes())])
	c.pace(&c.readDue, n)
	return n, err
}

func (c *throttledConn) Write(b []byte) (written int, err error) {
	for chunk := range slices.Chunk(b, c.stepBytes()) {
		n, err := c.Conn.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
		c.pace(&c.writeDue, n)
	}
	return written, nil
}
