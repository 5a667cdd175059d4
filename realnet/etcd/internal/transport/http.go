package transport

import (
	"context"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// HTTPMethod is the name under which the stream of an Exchange is admitted. That call is opened and closed, but not
// served. It bounds the number of requests, as the connection slots do for HTTP/1.
const HTTPMethod = "/arakoon.HTTP/Request"

// GatewayKey is the key in the metadata that marks a call which arrived as JSON. As in etcd, a gRPC proxy may pass it on.
const GatewayKey = "grpcgateway-accept"

type exchangeKey struct{}

// WithinExchange marks the context of a request that has been admitted as HTTPMethod.
func WithinExchange(ctx context.Context) context.Context {
	return context.WithValue(ctx, exchangeKey{}, true)
}

// SlotsOf returns how often the call with the given context counts against the limits on concurrent calls.
func SlotsOf(ctx context.Context) int64 {
	if ctx.Value(exchangeKey{}) != nil {
		return 2
	}
	return 1
}

// Exchange is an HTTP/2 stream that package h2 passes to package gateway. The methods that it adds to
// those of net/http are safe for concurrent use, and do not block.
type Exchange interface {
	http.ResponseWriter
	http.Flusher
	// Conn returns the connection of the stream. The caller must not read or write the socket.
	Conn() (net.Conn, Client)
	// SetReadDeadline limits the later reads of the request's body. A time that has passed also ends the current
	// read. After that, or after any failed read, the rest of the body is dropped.
	SetReadDeadline(time.Time) error
	// Expect lets the client send the next n bytes of the body without waiting for reads. The caller must hold a
	// claim for them.
	Expect(n int)
	// Abort resets the stream.
	Abort()
}

// MetadataOf returns the gRPC metadata that the header of a request stands for.
func MetadataOf(header http.Header) metadata.MD {
	md := metadata.MD{}
	for name, values := range header { // order does not matter
		if key, ok := strings.CutPrefix(name, runtime.MetadataHeaderPrefix); ok {
			md.Append(key, values...)
		}
	}
	if token := header.Get("Authorization"); token != "" {
		md.Append(rpctypes.TokenFieldNameGRPC, token)
	}
	return md
}
