package admin

import (
	"bytes"
	"net"
	"net/http"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// This file provides the listeners of a node that was started with etcd's flags, and has no admin port of its own.

// SharedListener accepts the connections that the arakoon command makes to the etcd port for the pages and
// requests of the admin port. They are authorized as on a separate port. It is safe for concurrent use.
type SharedListener struct{ *guard.ConnQueue }

// Divert implements backend.Config.DivertAdmin. It recognizes a request by NodeHeader, which the command
// sends together with the request line.
func (l SharedListener) Divert(nc net.Conn, first []byte) bool {
	header, _, _ := bytes.Cut(first, []byte("\r\n\r\n"))
	if !bytes.Contains(header, []byte("\r\n"+NodeHeader+": ")) {
		return false
	}
	l.Put(&connection{Conn: nc, unread: first, shared: true})
	return true
}

// MetricsListener returns a listener for Server.Start whose connections reach only the given probes and the
// metrics. Like etcd's metrics URL, it needs no identity. MetricsListener adds the metrics to probes.
func (s *Server) MetricsListener(l net.Listener, probes *http.ServeMux) net.Listener {
	probes.Handle("GET /metrics", s.Metrics())
	return metricsListener{l, probes}
}

type metricsListener struct {
	net.Listener
	pages http.Handler
}

// Accept implements net.Listener.
func (l metricsListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return &connection{Conn: nc, only: l.pages}, err
}

// restrict wraps the routes of the admin port with the restrictions of the listeners in this file.
func restrict(routes http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := connectionOf(r)
		if c.shared {
			// A proxy must not reuse this connection for the requests of etcd clients.
			w.Header().Set("Connection", "close")
		}
		switch {
		case c.only != nil:
			c.only.ServeHTTP(w, r)
		case c.shared && strings.HasPrefix(r.URL.Path, "/debug/"):
			http.NotFound(w, r) // etcd's client URLs serve no profiles by default
		default:
			routes.ServeHTTP(w, r)
		}
	})
}
