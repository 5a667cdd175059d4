package h2

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
)

// streamWorkers is the number of pooled goroutines that serve streams. Reusing goroutines avoids
// growing a new stack for every call.
const streamWorkers = 128

// Config holds the settings of a Server.
type Config struct {
	Methods          transport.Methods
	HTTP             func(transport.Exchange, *http.Request) // serves the requests that are not gRPC calls
	MaxStreams       uint32                                  // concurrent requests per connection
	Limits           etcdlimits.Options
	HandshakeTimeout time.Duration // limits the wait for the connection preface
	StallTime        time.Duration // limits each write of an HTTP handler
	Warnings         *guard.Warnings
}

// Server is an HTTP/2 server. It is safe for concurrent use.
type Server struct {
	cfg       Config
	work      chan *stream // received from by idle workers
	closeOnce sync.Once
	draining  context.Context // cancelled by Drain
	drain     func()
	// inflating confines the decompression of large requests to one processor. A few bytes can request much of that
	// work. The waiting requests hold claims, so their number is limited and shared among the clients.
	inflating sync.Mutex
}

// NewServer returns a Server that is ready to serve. The caller must close it.
func NewServer(cfg Config) *Server {
	s := &Server{cfg: cfg, work: make(chan *stream)}
	s.draining, s.drain = context.WithCancel(context.Background())
	for range streamWorkers {
		go func() {
			for st := range s.work {
				st.serve()
			}
		}()
	}
	return s
}

// Serve serves a socket until it fails or the client's context ends. It then closes the client and waits
// for the handlers. first holds the bytes that have already been read from the socket.
func (s *Server) Serve(socket net.Conn, first []byte, client transport.Client) {
	s.newConn(socket, first, client).serve()
}

// Drain asks all clients to send their next requests elsewhere, and ends each connection once its calls have
// finished. It does not block.
func (s *Server) Drain() { s.drain() }

// Close ends the pooled goroutines. All calls of Serve must have returned.
func (s *Server) Close() { s.closeOnce.Do(func() { close(s.work) }) }
