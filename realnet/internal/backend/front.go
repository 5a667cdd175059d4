// Package backend is the border between a node and the port on which it speaks etcd's API. The node
// (package realnet) and the port (package realnet/etcd) both import it, and neither imports the other,
// so that only a program that hands the one to the other links gRPC.
package backend

import (
	"log/slog"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// Start serves the listeners until the Port is closed. Under TLS they yield a *tlslistener.Conn.
type Start func(cfg Config, node Node, listeners []net.Listener) Port

// Port is a port that is being served.
type Port interface {
	// Published says that the Replica may have published something. The node's loop calls it after each
	// Flush, so it must not block.
	Published()
	// Stats returns the port's figures. Any goroutine may ask.
	Stats() Stats
	// Close closes the listeners, ends all calls and waits for them.
	Close()
}

// Stats describes a Port. Counts are since the start of the process.
type Stats struct {
	Connections  int64         `json:"connections"` // open, those of other nodes too
	Watchers     int           `json:"watchers"`
	RequestBytes int64         `json:"request_bytes"` // held, beyond what each connection is spared
	AnswerBytes  int64         `json:"answer_bytes"`  // the same
	Evicted      uint64        `json:"evicted"`       // connections that were ended for the memory that they held
	Methods      []MethodStats `json:"methods"`       // those that have been called, by name
}

// MethodStats describes the calls of one method. A call that is passed on counts where its client is.
type MethodStats struct {
	Name      string             `json:"name"` // such as KV/Put; "unknown" for all that aren't offered
	UnderWay  int64              `json:"under_way"`
	Ended     map[string]uint64  `json:"ended"` // by gRPC's name of the code
	Durations *metrics.Histogram `json:"-"`     // nil for a stream
}

// Config is what a Port needs to know of its node.
type Config struct {
	ClusterID      string
	Name           string // of this node
	LeasePeriod    time.Duration
	ProgressPeriod time.Duration    // of progress notifications to quiet watchers; 0: the default
	Encrypted      bool             // the port speaks TLS
	Dialer         certs.Dialer     // to the same port of other nodes
	Slots          *guard.Admission // shared with the client port, since both use the same file descriptors
	Limits         guard.Limits     // with the defaults filled in
	Log            *slog.Logger
}

// Node is the node as the Port sees it. Any goroutine may call its methods.
type Node interface {
	// Ask runs give on the loop's goroutine, and done there too when the Replica answers the tag. Neither
	// may block. After an error, which is replica.ErrBusy or says that the node has stopped, neither runs.
	Ask(give func(r *replica.Replica, now core.Time, tag any), done func(replica.Response)) error
	// Admit returns why an update may never be executed, or nil.
	Admit(update []byte) error
	// Reads returns the published view and its lease.
	Reads() *replica.ReadView
	// Clock reads the clock by which leases end.
	Clock() core.Time
	// Status returns the newest published status, which may be some milliseconds old.
	Status() replica.Status
	// StoreStats returns the newest published figures of the store.
	StoreStats() *kvstore.Stats
	// Policy returns the users and roles that the node has applied last.
	Policy() *auth.Policy
	// PolicyPending reports whether those are too old to judge a local read by.
	PolicyPending() bool
	// EtcdMembers lists voters and learners.
	EtcdMembers() []Member
}

// Member is a node of the cluster.
type Member struct {
	Name      string
	Voter     bool
	Messaging []string // host:port of its messaging port
	Front     []string // host:port of its port for etcd's clients; none if it has no such port
}
