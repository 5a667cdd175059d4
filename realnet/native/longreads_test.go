package native

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// While others read much, a client that reads little is served.
//
// Limit: Concurrent reads that scan more than 1,000 entries
func TestServer_FewLongReadsAtATime(t *testing.T) {
	d := newFakeBackend(t)
	var v *Server
	addr := d.serve(func(s *Server) { v = s })
	p, other := nettest.Connect(t, addr), nettest.Connect(t, addr)
	var many command.Sequence
	for i := range kvstore.LongScanEntries + 1 {
		many.Updates = append(many.Updates, command.Set{Key: fmt.Sprint(i)})
	}
	p.Send(wire.AppendUpdate(nil, many))
	require.Nil(t, p.Receive(wire.OpSequence).Err)
	for range cap(v.long.long) {
		v.long.long <- struct{}{}
	}
	p.Send(nettest.Dirty(command.Range{First: command.Open(), Last: command.Open(), Max: -1}))
	other.Send(nettest.Get("1"), nettest.Dirty(command.Range{First: command.Open(), Last: command.Open(), Max: 10}))
	require.Nil(t, other.Receive(wire.OpGet).Err)
	require.Len(t, other.Receive(wire.OpRange).Keys, 10)
	require.NoError(t, p.SetReadDeadline(time.Now().Add(50*time.Millisecond))) // no response can come: not too short on a busy machine
	_, err := p.Reader.Peek(1)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded, "a long read was served though there is no slot for it")
	require.NoError(t, p.SetReadDeadline(time.Now().Add(nettest.Timeout)))
	v.long.long.release()
	require.Len(t, p.Receive(wire.OpRange).Keys, len(many.Updates))
}

// Clients that ask for everything hold up none that asks for some thousand keys.
func TestQuota_VeryLongReadsHaveTheirOwnSlots(t *testing.T) {
	v := &Server{long: newLongReads(), responseBudget: newBudget(responseBudgetBytes)}
	all, some := quota{budget: v.responseBudget, session: newSession(v, nil)}, quota{budget: v.responseBudget, session: newSession(v, nil)}
	pass := func(r *quota, entries int) {
		for range entries {
			require.True(t, r.charge(1))
		}
	}
	pass(&all, veryLongScan+1)
	require.Len(t, v.long.veryLong, 1)
	pass(&some, veryLongScan)
	require.Len(t, v.long.long, 1)
	all.releaseSlot()
	some.releaseSlot()
	require.Empty(t, v.long.long)
	require.Empty(t, v.long.veryLong)
}

// A list of keys is decoded when it is its turn: it takes much more memory then.
//
// Limit: Concurrent reads whose request exceeds 1,000 keys or 128 KiB
func TestServer_FewLargeReadsAtATime(t *testing.T) {
	d := newFakeBackend(t)
	var v *Server
	addr := d.serve(func(s *Server) { v = s })
	p, other := nettest.Connect(t, addr), nettest.Connect(t, addr)
	for range cap(v.long.large) {
		v.long.large <- struct{}{}
	}
	p.Send(nettest.Dirty(command.MultiGetOption{Keys: make([]string, kvstore.LongScanEntries+1)}))
	other.Send(nettest.Dirty(command.MultiGetOption{Keys: make([]string, kvstore.LongScanEntries)}))
	require.Len(t, other.Receive(wire.OpMultiGetOption).Options, kvstore.LongScanEntries)
	require.NoError(t, p.SetReadDeadline(time.Now().Add(50*time.Millisecond))) // no response can come: not too short on a busy machine
	_, err := p.Reader.Peek(1)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded, "a large read was served though there is no slot for it")
	require.NoError(t, p.SetReadDeadline(time.Now().Add(nettest.Timeout)))
	v.long.large.release()
	require.Len(t, p.Receive(wire.OpMultiGetOption).Options, kvstore.LongScanEntries+1)
	for range cap(v.long.large) - 1 {
		v.long.large.release()
	}
	nettest.Eventually(t, "the slot is free again", func() bool { return len(v.long.large) == 0 })
}

// What was received of a list must not be copied for each key that comes: this one would take minutes.
func TestServer_LongListsOfKeysComeAtOnce(t *testing.T) {
	const keys = 500_000
	p := nettest.Connect(t, newFakeBackend(t).serve(nil))
	p.Send(nettest.Dirty(command.MultiGetOption{Keys: make([]string, keys)}))
	require.Len(t, p.Receive(wire.OpMultiGetOption).Options, keys)
}
