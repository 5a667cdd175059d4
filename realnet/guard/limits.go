package guard

import (
	"fmt"
	"math"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// Limits bounds the connections, memory and time that a node spends on clients and peers.
// SetDefaults replaces zero fields with their defaults.
type Limits struct {
	Connections int // concurrent connections to all client ports together
	// ConnectionsLoweredBy names the resource that made Connections lower than its configured or
	// default value. It is empty if there is none.
	ConnectionsLoweredBy string
	// Streams is the number of concurrent open-ended etcd calls, in addition to the allowance of each connection.
	// Other calls have further capacity (see admission.CallKind).
	Streams int
	// Watchers is the number of native watchers that one client may have. Each also needs one of
	// Connections. The watchers of all ports draw on the same capacity, weighted by their cost.
	Watchers     int
	MailboxCalls int // client calls queued for the event loop
	// MailboxBytes is the maximum size of the peer messages queued for the event loop. The Gate
	// bounds the size of client calls.
	MailboxBytes  int
	PeerQueue     int // bytes queued for sending to one peer
	PeerConnects  int // concurrent incoming peer connections, including those still in their handshake
	Handshakes    int // concurrent TLS handshakes per port
	ConnRequests  int // requests queued per client connection
	ConnBytes     int // bytes queued per client connection
	ClientStallMS int // milliseconds after which a client that stops reading is disconnected
	// MemoryDivisor is greater than 1 on a node with little memory. Scale divides byte limits by
	// this value.
	MemoryDivisor int
	HandshakeMS   int // milliseconds for a new connection to complete its handshake, on any port
	// ClientMemory is the budget, in bytes, for the requests and responses of all clients.
	ClientMemory int
	// ChangeFeedBytes is the memory for the recent changes from which a native watch can resume. Its
	// default is kvstore.DefaultChangeFeedBytes divided by MemoryDivisor.
	ChangeFeedBytes int
	// Rare is off except in simulations. A server replaces it with the hook of its Environment.
	Rare rare.Hook
}

// Default values for the fields of Limits.
const (
	DefaultConnections  = 20_000 // enough for DefaultWatchers and other clients
	DefaultStreams      = 16384
	DefaultWatchers     = 16384
	DefaultMailboxCalls = 1 << 16
	DefaultMailboxBytes = 64 << 20
	DefaultPeerQueue    = 64 << 20 // in bytes
	DefaultPeerConnects = 256
	DefaultHandshakes   = 256
	DefaultConnRequests = 256
	DefaultConnBytes    = 64 << 20
	DefaultClientMemory = 400 << 20
	DefaultClientStall  = 30_000 // in milliseconds
	DefaultHandshake    = 5_000  // in milliseconds
)

// SetDefaults replaces zero fields with their defaults and applies Scale to the byte limits. It
// must be called only once, because a second call would scale the limits again.
func (l *Limits) SetDefaults() {
	orDefault(&l.Connections, DefaultConnections)
	orDefault(&l.Streams, DefaultStreams)
	orDefault(&l.MailboxCalls, DefaultMailboxCalls)
	orDefault(&l.MailboxBytes, DefaultMailboxBytes)
	orDefault(&l.PeerQueue, DefaultPeerQueue)
	orDefault(&l.PeerConnects, DefaultPeerConnects)
	orDefault(&l.Handshakes, DefaultHandshakes)
	orDefault(&l.ConnRequests, DefaultConnRequests)
	orDefault(&l.ConnBytes, DefaultConnBytes)
	orDefault(&l.ClientStallMS, DefaultClientStall)
	orDefault(&l.HandshakeMS, DefaultHandshake)
	orDefault(&l.MemoryDivisor, 1)
	orDefault(&l.Watchers, DefaultWatchers/l.MemoryDivisor)
	orDefault(&l.ClientMemory, max(DefaultClientMemory/l.MemoryDivisor, admission.MinMemory))
	l.MailboxBytes = l.Scale(l.MailboxBytes)
	l.PeerQueue = l.Scale(l.PeerQueue)
	l.ConnBytes = l.Scale(l.ConnBytes)
}

// NativeWatcherWeight is the weight in admission.Watchers of a watcher that has its own connection
// and goroutines. An etcd watcher has a weight of 1.
const NativeWatcherWeight = 7

// watcherWeight is the capacity of admission.Watchers for each of Limits.Watchers. One client may
// use seven eighths of it, which is enough for exactly Limits.Watchers native watchers.
const watcherWeight = NativeWatcherWeight * 8 / 7

// Gate returns the capacities of the node's Gate. One processor is kept free of scans.
func (l *Limits) Gate() admission.Limits {
	return admission.Limits{Memory: int64(l.ClientMemory), Streams: int64(l.Streams), Watchers: watcherWeight * int64(l.Watchers),
		Processors: int64(max(runtime.GOMAXPROCS(0)-1, 1))}
}

func orDefault(v *int, d int) {
	if *v <= 0 {
		*v = d
	}
}

// HandshakeTimeout returns the time within which a new connection must complete its handshake.
func (l *Limits) HandshakeTimeout() time.Duration {
	return time.Duration(l.HandshakeMS) * time.Millisecond
}

// minScaledBytes is the size below which Scale does not reduce a limit. It is enough for the
// largest update plus its overhead.
const minScaledBytes = 40 << 20

// Scale divides a byte limit by l.MemoryDivisor to suit a node with little memory. It never reduces
// a limit below the size needed for the largest update.
func (l *Limits) Scale(bound int) int {
	return max(bound/max(l.MemoryDivisor, 1), min(bound, minScaledBytes))
}

// ReservedDescriptors is the number of file descriptors that a node sets aside for its log and
// store, connections to peers, the admin port, and clients that are being refused. The reserve is
// necessary because the node exits if it cannot open a log file.
const ReservedDescriptors = 192

// ReserveDescriptors lowers the connection limits so that incoming connections cannot exhaust the
// process's file descriptors (RLIMIT_NOFILE). The argument tlsPorts is the number of the node's
// ports that use TLS.
func (l *Limits) ReserveDescriptors(tlsPorts int) {
	var r unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &r) != nil {
		return // the descriptor limit is unknown, so keep the configured limits
	}
	all := int(min(r.Cur, math.MaxInt32))
	l.PeerConnects = min(l.PeerConnects, max(all/8, 16))
	l.Handshakes = min(l.Handshakes, max(all/24, 4))
	left := all - l.PeerConnects - tlsPorts*l.Handshakes - ReservedDescriptors
	if left < l.Connections {
		l.Connections = max(left, 1)
		l.ConnectionsLoweredBy = fmt.Sprintf("the limit of %d open files (ulimit -n, or LimitNOFILE)", all)
	}
}
