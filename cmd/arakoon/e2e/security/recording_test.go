//go:build e2e

package security

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// recording holds all bytes that an attacker has received. It is safe for concurrent use.
type recording struct {
	mu      sync.Mutex
	streams []*stream
}

// stream holds the bytes of one direction of one connection.
type stream struct {
	mu       *sync.Mutex // the mutex of the recording
	location string
	data     []byte
}

func (s *stream) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data = append(s.data, b...)
	return len(b), nil
}

func (r *recording) newStream(location string) io.Writer {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &stream{mu: &r.mu, location: location}
	r.streams = append(r.streams, s)
	return s
}

// contains reports whether a stream that was recorded at the location contains text. If text is
// empty, it reports whether anything was recorded there.
func (r *recording) contains(location, text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.streams, func(s *stream) bool {
		return s.location == location && len(s.data) > 0 && bytes.Contains(s.data, []byte(text))
	})
}

// relay starts a proxy for an address, and returns the address of the proxy. The proxy records both
// directions of all connections until ctx ends.
func (a *attacker) relay(ctx context.Context, location, to string) string {
	forward := func(dst, src net.Conn) {
		if a.linkDelay > 0 {
			copyDelayed(dst, src, a.linkDelay)
		} else {
			_, _ = io.Copy(dst, io.TeeReader(src, a.recorded.newStream(location)))
		}
		_ = dst.Close()
	}
	own := a.freeAddress()
	a.withoutTLS().listen(ctx, own, func(caller net.Conn) {
		if node, err := a.withoutTLS().dial(ctx, to); err == nil {
			go forward(caller, node)
			forward(node, caller)
		}
	})
	return own
}

// copyDelayed is like io.Copy, but writes each byte the given time after it has arrived.
func copyDelayed(dst io.Writer, src io.Reader, delay time.Duration) {
	type piece struct {
		bytes []byte
		due   time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		buffer := make([]byte, 64<<10)
		for {
			n, err := src.Read(buffer)
			if err != nil {
				return
			}
			pieces <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range pieces {
		time.Sleep(time.Until(p.due))
		_, _ = dst.Write(p.bytes) // the relay closes src when dst has failed
	}
}

// startWithRelays starts the nodes so that they reach each other only through relays.
func startWithRelays(ctx context.Context, a *attacker) {
	portLine := func(address string) string {
		_, port, err := net.SplitHostPort(address)
		require.NoError(a.t, err)
		return "messaging_port = " + port + "\n"
	}
	for _, name := range a.cluster.Names() {
		var replacements []string
		for _, peer := range a.peersOf(name) {
			direct := a.peerAddress(peer)
			replacements = append(replacements, portLine(direct), portLine(a.relay(ctx, betweenNodes, direct)))
		}
		// The configuration file is changed only until the node has read it.
		var original string
		require.NoError(a.t, a.cluster.Edit(func(text string) string {
			original = text
			return strings.NewReplacer(replacements...).Replace(text)
		}))
		require.NoError(a.t, a.cluster.Start(name))
		require.NoError(a.t, harness.Poll(ctx, harness.Timeout, func() error {
			require.NoError(a.t, a.cluster.Failed())
			_, err := a.cluster.Brief(ctx, name)
			return err
		}))
		require.NoError(a.t, a.cluster.Edit(func(string) string { return original }))
	}
}
