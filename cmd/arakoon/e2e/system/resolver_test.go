//go:build outside && names

package system

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// resolver is a DNS server that knows IPv4 addresses only.
type resolver struct {
	addresses sync.Map     // of each name, as a netip.Addr
	delay     atomic.Int64 // of each answer, in ns
}

// startResolver serves on a machine until the test ends.
func startResolver(t *testing.T, m *machines, i int) *resolver {
	var conn net.PacketConn
	require.NoError(t, m.inside(i, func() (err error) {
		conn, err = net.ListenPacket("udp4", ":53")
		return err
	}))
	t.Cleanup(func() { _ = conn.Close() })
	r := &resolver{}
	go r.serve(conn)
	return r
}

// inside calls f in a machine's network. Sockets that f opens stay there. The thread must come back, and
// not end: the processes that it has started would be killed.
func (m *machines) inside(i int, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, ownErr := os.Open("/proc/thread-self/ns/net")
	other, otherErr := os.Open("/var/run/netns/" + m.name(i))
	defer func() { _, _ = own.Close(), other.Close() }() // nothing was written
	if err := errors.Join(ownErr, otherErr); err != nil {
		return err
	}
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(f(), unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
}

func (r *resolver) set(name, address string) { r.addresses.Store(name, netip.MustParseAddr(address)) }

func (r *resolver) serve(conn net.PacketConn) {
	for {
		query := make([]byte, 1500)
		_, from, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		answer := r.answer(query)
		time.AfterFunc(time.Duration(r.delay.Load()), func() { _, _ = conn.WriteTo(answer, from) }) // a lost answer is asked for again
	}
}

// answer repeats a query's id and question, and adds the address (RFC 1035, section 4.1).
func (r *resolver) answer(query []byte) []byte {
	const header, rcodeAt, answersAt, noSuchName, typeA = 12, 3, 7, 3, "\x00\x01"
	var labels []string
	at := header
	for ; query[at] != 0; at += 1 + int(query[at]) {
		labels = append(labels, string(query[at+1:][:query[at]]))
	}
	answer := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[header:at+5])
	if address, known := r.addresses.Load(strings.Join(labels, ".")); !known {
		answer[rcodeAt] |= noSuchName
	} else if string(query[at+1:at+3]) == typeA {
		answer[answersAt] = 1
		answer = slices.Concat(answer, []byte{0xc0, header, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4}, address.(netip.Addr).AsSlice())
	}
	return answer
}
