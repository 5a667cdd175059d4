package nettest

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Patience is how long a condition may take to come true.
const Patience = 20 * time.Second

// Eventually waits for a condition, and prints what on failure.
func Eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, Patience, 2*time.Millisecond, what)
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

// Listen opens a TCP port.
func Listen(t *testing.T, addr string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	return l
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
