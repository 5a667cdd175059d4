//go:build e2e

package security

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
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
		_, _ = io.Copy(dst, io.TeeReader(src, a.recorded.newStream(location)))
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

// startWithRelays starts the nodes so that all their messages to each other are recorded.
func startWithRelays(ctx context.Context, a *attacker) {
	harness.StartWithRelays(a.t, a.cluster, func(to string) string { return a.relay(ctx, betweenNodes, to) })
}
