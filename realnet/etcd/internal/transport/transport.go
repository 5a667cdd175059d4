// Package transport is the contract between the services of the etcd port and the two protocols that
// carry their calls: gRPC (package h2) and JSON (package gateway). The services implement
// Client and Call, and each protocol implements Stream. A call takes these steps:
//
//  1. The protocol receives the call's headers, and passes them to Client.Admit.
//  2. It calls Call.Open.
//  3. It calls Call.Serve, whose handler receives and sends messages through the Stream.
//  4. It calls Call.Close when Serve has returned and it no longer holds any response of the call.
//
// The limits and errors that both protocols share are in limits.go, and the way from HTTP/2 to the
// gateway is in http.go.
package transport

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Methods returns the description of a method, given a full name such as "/etcdserverpb.KV/Put".
// For an unknown name, it returns a handler that reports the error.
type Methods func(name string) grpc.StreamDesc

// Client represents the client of one connection. Its methods are safe for concurrent use.
type Client interface {
	// AwaitTurn must be called before the headers of any request are handled. It blocks only if the client has no
	// role. If it returns an error, the socket is closed.
	AwaitTurn() error
	// Admit identifies the caller from the gRPC metadata in ctx, and counts the call against the
	// limits on concurrent calls. It does not block: at a limit, Call.Serve waits. The error is a gRPC status.
	Admit(ctx context.Context, method string) (Call, error)
	// Account returns the account that pays for the connection itself. It can change when the client logs in.
	Account() *guard.Account
	// Context returns a context that is cancelled when the socket is closed.
	Context() context.Context
	// SetIdle records that the connection has begun to wait for another request.
	SetIdle()
	// Evict closes the socket.
	Evict()
	// Close closes the socket and releases its connection slot.
	Close() error
}

// Call is a call that has been admitted. Open and Close must each be called exactly once, and must
// not overlap with Open or Close of another call on the same connection, unless a third call stays open
// meanwhile. Neither blocks.
type Call interface {
	// Open marks the connection as being in use.
	Open()
	// Serve authorizes the caller and runs the handler of desc. The error is a gRPC status.
	Serve(ctx context.Context, stream Stream, desc grpc.StreamDesc) error
	// Close records that the responses have been written or dropped.
	Close()
}

// Stream carries the messages of one call, and holds the claims for their memory. One goroutine may
// receive while another one sends.
type Stream interface {
	// Receive releases the memory of the previous request, waits until account has memory for the
	// next one, and decodes that request into m. It returns io.EOF at the end of a stream of requests.
	Receive(ctx context.Context, account *guard.Account, m proto.Message) error
	// TakeRequest returns the claim of the last request, which the caller must then release.
	TakeRequest() *guard.Claim
	// Send queues a response for which proto.Size has just returned length. It takes over the claim,
	// and releases it when the response has been written or dropped. The claim may be nil if length is
	// at most FreeBytes. The byte slices in m must not be modified afterwards.
	Send(ctx context.Context, m proto.Message, length int, claim *guard.Claim) error
	// SendResult is like Send for a claim that has also paid for producing m. It releases the part of
	// the claim that the queued response does not need.
	SendResult(ctx context.Context, m proto.Message, length int, claim *guard.Claim) error
	// Finish records that the handler has returned, and releases the memory of the last request.
	Finish()
}
