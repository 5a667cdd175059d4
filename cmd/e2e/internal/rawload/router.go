package rawload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// Router caches the address of the master for many connections. When the master is lost, one caller
// searches for the next one while the others wait. It is safe for concurrent use.
type Router struct {
	Dialer certs.Dialer // used for all connections (the zero value means plaintext)

	find func(ctx context.Context) (string, error)

	mu      sync.Mutex
	address string
}

// NewRouter returns a Router that calls find to get the address of the master. The function must
// wait until there is a master or ctx ends, because an error ends the load.
func NewRouter(find func(ctx context.Context) (string, error)) *Router { return &Router{find: find} }

// Address returns the cached address of the master, and searches for it if there is none.
func (r *Router) Address(ctx context.Context) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.address == "" {
		a, err := r.find(ctx)
		if err != nil {
			return "", err
		}
		r.address = a
	}
	return r.address, nil
}

// Lost reports that the node at address is unreachable or is no longer the master.
func (r *Router) Lost(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.address == address {
		r.address = ""
	}
}

// dial makes one attempt to connect to the master. The returned address is empty if no master was
// found.
func (r *Router) dial(ctx context.Context, cluster string) (*Conn, string, error) {
	address, err := r.Address(ctx)
	if err != nil {
		return nil, "", err
	}
	c, err := Dial(ctx, r.Dialer, address, cluster)
	if err != nil {
		r.Lost(address)
	}
	return c, address, err
}

// retryPause is the time between two attempts to connect to a master.
const retryPause = 5 * time.Millisecond

// session is one client's connection to the current master. It handles reconnection for both
// open-loop and closed-loop workloads.
type session struct {
	router  *Router
	cluster string

	conn       *Conn       // nil while disconnected
	address    string      // the address of the last attempt to connect, or empty before the first
	stopCloser func() bool // cancels the function that closes conn when the context ends
}

// connect connects to the master unless the session is connected. It retries until it succeeds, ctx
// ends, or the Router finds no master. The connection is closed when ctx ends.
func (s *session) connect(ctx context.Context) error {
	for s.conn == nil {
		if s.address != "" {
			if err := Wait(ctx, retryPause, nil); err != nil {
				return err
			}
		}
		conn, address, err := s.router.dial(ctx, s.cluster)
		if address == "" {
			return fmt.Errorf("no master: %w", err)
		}
		s.address = address
		if err == nil {
			s.conn = conn
			s.stopCloser = context.AfterFunc(ctx, conn.Close)
		}
	}
	return nil
}

// lose closes the connection and makes the Router search for the master again.
func (s *session) lose() {
	s.close()
	s.router.Lost(s.address)
}

func (s *session) close() {
	if s.conn != nil {
		s.stopCloser()
		s.conn.Close()
		s.conn = nil
	}
}

// needsReconnect reports whether a client must find the master again after a request failed with err.
func needsReconnect(err error) bool {
	var refused *command.Error
	if !errors.As(err, &refused) {
		return true
	}
	switch refused.Code {
	case command.CodeNotMaster, command.CodeNoLongerMaster, command.CodeGoingDown, command.CodeMaxConnections:
		return true
	default:
		return false
	}
}
