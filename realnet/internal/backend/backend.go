// Package backend defines the interfaces between a node (package realnet/server) and its etcd API server
// (package realnet/etcd). Both packages import backend and neither imports the other, so gRPC is
// linked only into programs that connect the two.
package backend

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

// Start is a function that serves the etcd API on the listeners until the returned Port is closed.
// If TLS is enabled, the listeners return connections of type *tlslistener.Conn.
type Start func(cfg Config, node Node, listeners []net.Listener) Port

// Port is a running etcd API server.
type Port interface {
	// Published notifies the Port that the Replica may have published new state. The event loop
	// calls it after each Flush, so it must not block.
	Published()
	// Stats returns the Port's statistics. It is safe for concurrent use.
	Stats() Stats
	// Probes returns a new mux that serves only etcd's health checks, to every caller.
	Probes() *http.ServeMux
	// Drain closes the listeners and asks the clients to send new calls to other nodes. It ends the
	// watches, the keep-alive streams and the waits for locks, and lets the other calls finish. Drain blocks
	// for a short time while the keys of the waiters are deleted, and must be followed by Close.
	Drain()
	// Drained reports whether all calls and connections have ended after Drain.
	Drained() bool
	// Close closes the listeners, cancels all calls and waits for them to return.
	Close()
}

// Stats holds the statistics of a Port. Counters are cumulative since the process started.
type Stats struct {
	Connections   int64         `json:"connections"` // open connections
	Watchers      int           `json:"watchers"`
	RequestBytes  int64         `json:"request_bytes"` // request memory in use on all client ports
	ResponseBytes int64         `json:"answer_bytes"`  // response memory in use on all client ports
	Evicted       uint64        `json:"evicted"`       // stalled transfers that were ended, on all client ports
	FailedLogins  uint64        `json:"failed_logins"` // logins with a wrong password or an unknown user
	Methods       []MethodStats `json:"methods"`       // methods that have been called, sorted by name

	BytesIn       uint64 `json:"-"` // total size of the messages received, as protobuf even for JSON clients
	BytesOut      uint64 `json:"-"` // like BytesIn for the messages sent
	FailedUpdates uint64 `json:"-"` // updates that were not admitted to the log or have an unknown outcome
	Version       string `json:"-"` // etcd release that the port is compatible with, as MAJOR.MINOR.PATCH
}

// MethodStats holds the statistics of one gRPC method. A forwarded call is counted on the node to
// which the client is connected.
type MethodStats struct {
	Name      string             `json:"name"` // for example "KV/Put", or "unknown" for unsupported methods
	InFlight  int64              `json:"under_way"`
	Ended     map[string]uint64  `json:"ended"` // completed calls by gRPC status code name
	Durations *metrics.Histogram `json:"-"`     // nil for streaming methods

	// These fields hold the values of etcd's metric labels, such as "unary", "etcdserverpb.KV" and "Put".
	// They are empty for unknown methods and for requests that are not gRPC calls.
	Type, Service, Method string `json:"-"`
}

// Config holds the settings of a Port.
type Config struct {
	ClusterID string
	Name      string // name of this node
	// These structs hold the options, with defaults already filled in.
	config.Settings
	config.NodeSettings

	// Tokens decides which login tokens have expired.
	Tokens        *Tokens
	NeedsIdentity bool // true if a client needs a certificate or a token, even in a cluster without users
	// AdminNeedsIdentity is like NeedsIdentity for the requests of the admin port, and for changes of the members.
	AdminNeedsIdentity bool
	// Slots limits the number of connections. It is shared with the client port because both ports
	// draw on the same file descriptor limit.
	Slots    *guard.Slots
	Gate     *guard.Gate        // admits the work of all client ports
	Watchers *watchers.Registry // holds the watchers of all client ports, and must not be started yet
	Limits   guard.Limits       // resource limits, with defaults already filled in
	Log      *slog.Logger
	Audit    *guard.Audit // records admin requests
	Admin    Admin
	Native   Native // nil unless the port is also the node's client port
	// DivertAdmin is nil unless the port is also the node's admin port. It takes over a connection and returns
	// true if the bytes that have been read from it begin a request for the admin port.
	DivertAdmin func(nc net.Conn, first []byte) bool
}

// Native takes over the connections of a Port that use the native protocol. Its methods are safe for
// concurrent use, and do not block.
type Native interface {
	// Recognizes reports whether a connection uses the native protocol, given at least its first four bytes.
	Recognizes(first []byte) bool
	// Adopt serves or closes a connection that holds no slot. first holds the bytes that have been read from nc.
	Adopt(nc net.Conn, first []byte)
	// OperatorSlots returns the slots in which operators can connect when Config.Slots is full.
	OperatorSlots() *guard.Slots
}

// Admin provides the parts of the admin port that the etcd port also serves over HTTP. Its methods are
// safe for concurrent use, and work on a node without an admin port.
type Admin interface {
	// Metrics returns the handler for /metrics. The handler does not authorize its callers.
	Metrics() http.Handler
	// PagesNeedIdentity reports whether the metrics are hidden from unauthenticated callers.
	PagesNeedIdentity() bool
	// Live returns an error if the event loop has stalled.
	Live() error
	// HostNames returns the configured names and addresses of this node.
	HostNames() []string
	// Alarms returns an element for each member that responds within half a second. The result may be
	// a second old, and must not be modified.
	Alarms() []Alarms
}

// Alarms holds the conditions of one member that etcd reports as alarms.
type Alarms struct {
	Member  string
	NoSpace bool // the disk is too full for updates, or the data exceeds its size limit
	Corrupt bool // a file is damaged, or the state differs from that of other members
}

// Node is the interface through which a Port accesses its node. Its methods are safe for concurrent
// use.
type Node interface {
	// CallReplica runs call on the event loop goroutine. call must pass its tag argument to the
	// Replica, whose response is then delivered to done on the same goroutine. Neither function may
	// block. If the node is overloaded (replica.ErrBusy) or has stopped, CallReplica returns an
	// error and calls neither function.
	CallReplica(call func(r *replica.Replica, now core.Time, tag any), done func(replica.Response)) error
	// Validate checks an update. It returns an error if the update can never be executed.
	Validate(update []byte) error
	// Reads returns the ReadView that provides access to the published state.
	Reads() *replica.ReadView
	// Clock returns the current time on the clock that is used for leases.
	Clock() core.Time
	// Status returns the most recently published status, which may be a few milliseconds old.
	Status() replica.Status
	// StoreStats returns the most recently published statistics of the store.
	StoreStats() *kvstore.Stats
	// Policy returns the users and roles as of the last applied instance.
	Policy() *auth.Policy
	// PolicyPending reports whether Policy may be too stale to authorize a local read.
	PolicyPending() bool
	// HandOver transfers leadership to the named node, and passes the outcome to done.
	HandOver(to string, done func(error))
	// Await starts an admin request by calling give, and returns its result. It returns early if ctx
	// is done or the node stops.
	Await(ctx context.Context, give func(done func(error))) error
	// ChangeMembers performs the next step of a membership request, and passes the outcome to done.
	ChangeMembers(request core.MemberRequest, done func(error))
	// PublishMembers calls done once Status and EtcdMembers show the latest membership that the node has.
	PublishMembers(done func(error))
	// EtcdMembers returns all voters, learners and reservations.
	EtcdMembers() []Member
	// ConvertBackup converts a new checkpoint that includes the given instance to another format, and
	// returns the size and the contents of the result. The conversion counts as one of the node's
	// backups until the reader is closed. It waits for any other call of a Converter, and fails if
	// cancel is closed.
	ConvertBackup(atLeast core.Instance, cancel <-chan struct{}, convert Converter) (size int64, from io.ReadCloser, err error)
}

// Converter prepares the conversion of a checkpoint. It returns the size of the result, and a function
// that writes the result. The checkpoint and the scratch files stay open until that function returns.
type Converter func(checkpoint core.Export, scratch Scratch) (size int64, write func(io.Writer) error, err error)

// ScratchFile is a temporary file.
type ScratchFile = interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// Scratch provides temporary files on the node's disk.
type Scratch interface {
	// Create returns an empty file, which is closed and removed when the conversion ends.
	Create() (ScratchFile, error)
	// Reserve must be called before the files grow by the given number of bytes. It fails with
	// ErrNoSpace if the node needs that space, and also if the conversion has been canceled.
	Reserve(bytes int64) error
}

// ErrNoSpace matches the errors that report a lack of disk space for a temporary file.
var ErrNoSpace = errors.New("not enough disk space for a temporary file")

// Member describes a node of the cluster.
type Member struct {
	ID         uint64 // see core.Member.ListedID
	Name       string // empty if the member was added by its URLs and has not started
	Voter      bool
	Learner    bool // the member is no voter, and will not become one without a request
	Witness    bool
	PeerURLs   []string // URLs of the messaging port
	ClientURLs []string // URLs of the etcd port, if the node is known to have one
}

// IDOf derives an etcd cluster ID from a name. It returns 0 for the empty name.
func IDOf(name string) uint64 { return core.NameID(name) }
