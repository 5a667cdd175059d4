package nettest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Timeout is the time limit for operations that a test expects to succeed. It is generous so that
// tests pass on a busy machine.
const Timeout = 2 * time.Minute

// LeasePeriod is the master lease period for nodes in tests that need no failover. It is long enough
// that a master keeps its lease on a busy machine.
const LeasePeriod = time.Minute

// Eventually polls cond until it returns true. If that takes longer than Timeout, it fails the test
// with the message what.
func Eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, Timeout, 2*time.Millisecond, what)
}

// LogBuffer is an io.Writer that captures log output in memory. It is safe for concurrent use.
type LogBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

// Write implements io.Writer.
func (l *LogBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

// String returns the output captured so far.
func (l *LogBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Listen opens a TCP listener. For the address 127.0.0.1:0 it gets the port from ReservePort, so
// the test can close the listener and later listen on the same port again.
func Listen(t *testing.T, addr string) net.Listener {
	t.Helper()
	if addr == "127.0.0.1:0" {
		addr = fmt.Sprint("127.0.0.1:", ReservePort(t))
	}
	l, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	return l
}

// RequireClosed reads conn to its end, and fails the test unless the other side closed it. A reset
// counts as a close, because the kernel sends one if the other side had not yet read all its input.
func RequireClosed(t *testing.T, conn net.Conn, msgAndArgs ...any) {
	t.Helper()
	if _, err := io.Copy(io.Discard, conn); err != nil {
		require.ErrorIs(t, err, syscall.ECONNRESET, msgAndArgs...)
	}
}

// PortOf returns the port of a TCP listener.
func PortOf(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }

// HTTPGet sends a GET request for path to addr on a new connection, and returns the status code and
// body of the response.
func HTTPGet(t *testing.T, addr net.Addr, path string) (code int, body string) {
	t.Helper()
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := c.Get("http://" + addr.String() + path)
	require.NoError(t, err)
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return resp.StatusCode, string(text)
}
