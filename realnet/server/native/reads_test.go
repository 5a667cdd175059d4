package native

import (
	"bytes"
	"io"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A slow client holds no view, because the view is released before the first byte of a response is
// written.
func TestServer_ReleasesViewsBeforeItWrites(t *testing.T) {
	near, far := net.Pipe()
	v := &Server{cfg: testConfig}
	v.cfg.Limits.SetDefaults()
	s := newSession(v, near)
	var released atomic.Bool
	var entries []command.Entry
	for range 20 {
		entries = append(entries, command.Entry{Key: "k", Value: make([]byte, 10_000)})
	}
	done := make(chan bool, 1)
	go func() {
		ok := s.respondToRead(wire.OpRangeEntries, &command.QueryResult{Entries: entries}, 0, nil, func() { released.Store(true) }) && s.flushReplies()
		_ = near.Close() // the reader below sees the end
		done <- ok
	}()
	first := make([]byte, 1)
	_, err := far.Read(first)
	require.NoError(t, err)
	require.True(t, released.Load(), "something was written before")
	_, err = io.Copy(io.Discard, far)
	require.NoError(t, err)
	require.True(t, <-done)
}

// If the loop responds with a view after the connection has ended, whichever side finishes last
// releases it.
func TestServer_ReleasesAViewThatNobodyWaitsFor(t *testing.T) {
	store := kvstore.New(kvstore.Options{})
	for _, first := range []string{"the response", "the end"} {
		s := newSession(&Server{}, nil)
		c := &Call{session: s}
		view := store.View().(*kvstore.View)
		respond := func() { DeliverResponses([]replica.Response{{Tag: c, View: view}}) }
		if first == "the response" {
			respond()
			s.abandon(c)
		} else {
			s.abandon(c)
			respond()
		}
		require.False(t, view.Retain(), "%s came first", first)
	}
}

// A client may request many large values at once. Each is written before the next is added.
func TestServer_GathersNoLargeValues(t *testing.T) {
	near, far := net.Pipe()
	v := &Server{cfg: testConfig}
	v.cfg.Limits.SetDefaults()
	s := newSession(v, near)
	go func() { _, _ = io.Copy(io.Discard, far) }()
	for range 50 {
		require.True(t, s.respondToRead(wire.OpGet, &command.QueryResult{Value: make([]byte, freeResponseBytes)}, freeResponseBytes, nil, func() {}))
		require.LessOrEqual(t, cap(s.replies), minBuffer)
	}
	require.NoError(t, near.Close())
}

// A thousand clients may each send thousands of small reads at once.
func TestServer_ManySmallReadsTakeLittleMemory(t *testing.T) {
	d := newFakeBackend(t)
	var v *Server
	p := nettest.Connect(t, d.serve(func(s *Server) { v = s }))
	const reads = 5000
	p.Send(bytes.Repeat(nettest.Get("a"), reads))
	for range reads {
		p.Receive(wire.OpGet)
	}
	v.mu.Lock()
	open := slices.Collect(maps.Keys(v.sessions))
	v.mu.Unlock()
	require.Len(t, open, 1)
	require.NoError(t, p.Close())
	nettest.Eventually(t, "the session ends", func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		return len(v.sessions) == 0
	})
	require.LessOrEqual(t, cap(open[0].reads), keptReads)
}

// The received part of a list must not be copied for each new key. This list would then take
// minutes.
func TestServer_LongListsOfKeysAreDecodedInLinearTime(t *testing.T) {
	const keys = 500_000
	p := nettest.Connect(t, newFakeBackend(t).serve(nil))
	p.Send(nettest.Dirty(command.MultiGetOption{Keys: make([]string, keys)}))
	require.Len(t, p.Receive(wire.OpMultiGetOption).Options, keys)
}
