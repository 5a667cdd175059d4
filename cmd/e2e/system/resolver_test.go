//go:build e2e && linux

package system

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// resolver is a DNS server that has only A records.
type resolver struct {
	addresses sync.Map     // maps a name to its netip.Addr
	delay     atomic.Int64 // the delay of each response, in nanoseconds
}

// startResolver runs a DNS server on a machine until the test ends.
func startResolver(t *testing.T, m *machines, machine int) *resolver {
	var conn net.PacketConn
	require.NoError(t, m.inside(machine, func() (err error) {
		conn, err = net.ListenPacket("udp4", ":53")
		return err
	}))
	t.Cleanup(func() { _ = conn.Close() })
	r := &resolver{}
	go r.serve(conn)
	return r
}

func (r *resolver) set(name, address string) { r.addresses.Store(name, netip.MustParseAddr(address)) }

func (r *resolver) serve(conn net.PacketConn) {
	for {
		query := make([]byte, 1500)
		_, from, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		response := r.respond(query)
		time.AfterFunc(time.Duration(r.delay.Load()), func() {
			_, _ = conn.WriteTo(response, from) // The client retries if the response is lost.
		})
	}
}

// respond builds the response to a query. See RFC 1035, section 4.1.
func (r *resolver) respond(query []byte) []byte {
	const (
		headerSize        = 12
		rcodeOffset       = 3
		answerCountOffset = 7
		nameError         = 3
		typeA             = "\x00\x01"
	)
	var labels []string
	end := headerSize // the offset of the zero byte that terminates the name
	for ; query[end] != 0; end += 1 + int(query[end]) {
		labels = append(labels, string(query[end+1:][:query[end]]))
	}
	// The response repeats the ID and the question.
	response := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[headerSize:end+5])
	address, known := r.addresses.Load(strings.Join(labels, "."))
	switch {
	case !known:
		response[rcodeOffset] |= nameError
	case string(query[end+1:end+3]) == typeA:
		response[answerCountOffset] = 1
		// The record points to the name in the question, and has a TTL of zero.
		record := []byte{0xc0, headerSize, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4}
		response = slices.Concat(response, record, address.(netip.Addr).AsSlice())
	}
	return response
}
