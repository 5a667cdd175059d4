package guard

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// Limits bound the connections, memory and time that a node spends on others. Zero fields get the
// default.
type Limits struct {
	Connections   int // clients' connections at a time
	Watchers      int // watchers at a time, beside these connections
	MailboxCalls  int // client calls waiting for the loop
	MailboxBytes  int // bytes of these calls, and bytes of peers' messages
	PeerQueue     int // bytes waiting to be sent to one peer
	PeerConnects  int // incoming peer connections at a time, before their handshake too
	Handshakes    int // connections per port whose TLS handshake is under way; see ReserveDescriptors
	ConnRequests  int // requests queued per client connection
	ConnBytes     int // bytes queued per client connection
	ClientStallMS int // ms until a client that takes no answer is disconnected
	Scarcity      int // wanted memory divided by available memory, rounded up; see Scale
	HandshakeMS   int // ms in which a new connection must identify itself, on every port
}

// The defaults of Limits.
const (
	DefaultConnections  = 1024      // connections
	DefaultWatchers     = 16384     // connections
	DefaultMailboxCalls = 1 << 16   // calls
	DefaultMailboxBytes = 256 << 20 // bytes
	DefaultPeerQueue    = 64 << 20  // bytes
	DefaultPeerConnects = 256       // connections
	DefaultHandshakes   = 256       // connections
	DefaultConnRequests = 256       // requests
	DefaultConnBytes    = 64 << 20  // bytes
	DefaultClientStall  = 30_000    // milliseconds
	DefaultHandshake    = 5_000     // milliseconds
)

// SetDefaults fills in the zero fields and scales the bounds of bytes. It must be called only once.
func (l *Limits) SetDefaults() {
	orDefault(&l.Connections, DefaultConnections)
	orDefault(&l.MailboxCalls, DefaultMailboxCalls)
	orDefault(&l.MailboxBytes, DefaultMailboxBytes)
	orDefault(&l.PeerQueue, DefaultPeerQueue)
	orDefault(&l.PeerConnects, DefaultPeerConnects)
	orDefault(&l.Handshakes, DefaultHandshakes)
	orDefault(&l.ConnRequests, DefaultConnRequests)
	orDefault(&l.ConnBytes, DefaultConnBytes)
	orDefault(&l.ClientStallMS, DefaultClientStall)
	orDefault(&l.HandshakeMS, DefaultHandshake)
	orDefault(&l.Scarcity, 1)
	orDefault(&l.Watchers, DefaultWatchers/l.Scarcity)
	l.MailboxBytes, l.PeerQueue, l.ConnBytes = l.Scale(l.MailboxBytes), l.Scale(l.PeerQueue), l.Scale(l.ConnBytes)
}

func orDefault(v *int, d int) {
	if *v <= 0 {
		*v = d
	}
}

// HandshakeTimeout is how long a new connection may take to identify itself.
func (l *Limits) HandshakeTimeout() time.Duration {
	return time.Duration(l.HandshakeMS) * time.Millisecond
}

// minScaledBytes is the floor of Scale: enough for the largest update with its overhead.
const minScaledBytes = 40 << 20

// Scale shrinks a bound of bytes by Scarcity, for a node with little memory.
func (l *Limits) Scale(bound int) int {
	return max(bound/max(l.Scarcity, 1), min(bound, minScaledBytes))
}

// ReservedDescriptors is how many file descriptors a node keeps for itself: log and store,
// connections to peers, the admin port, and clients that are being refused. Without one
// the log can't go on, and the node ends.
const ReservedDescriptors = 192

// ReserveDescriptors lets clients and strangers have no more connections than the process
// has file descriptors for. tlsPorts is how many of the node's ports speak TLS.
func (l *Limits) ReserveDescriptors(tlsPorts int) {
	var r unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &r) != nil {
		return // then there is nothing to go by
	}
	all := int(min(r.Cur, math.MaxInt32))
	l.PeerConnects = min(l.PeerConnects, max(all/8, 16))
	l.Handshakes = min(l.Handshakes, max(all/24, 4))
	left := all - l.PeerConnects - tlsPorts*l.Handshakes - ReservedDescriptors
	l.Watchers = min(l.Watchers, max(left-l.Connections, left/8, 1))
	l.Connections = min(l.Connections, max(left-l.Watchers, 1))
}
