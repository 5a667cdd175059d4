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

// Patience is how long a condition may take to come true.
const Timeout = 20 * time.Second

// Eventually waits for a condition, and prints what on failure.
func Eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, Timeout, 2*time.Millisecond, what)
}

// LogBuffer collects a log.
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

// String returns all that was logged so far.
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

// HTTPGet requests a path of an admin port, on a connection of its own.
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
