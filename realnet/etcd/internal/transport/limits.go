package transport

import (
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	// MaxHeaderBytes limits the headers of a call.
	MaxHeaderBytes = 8 << 10
	// MaxMessageBytes limits a request in protobuf's wire format. It is slightly above etcd's limit on
	// requests, so that a request just over that limit gets etcd's error.
	MaxMessageBytes = 2 << 20
	// FreeBytes is the request memory, and also the response memory, that a stream may use without a
	// claim. The limit on streams bounds the total. Keep-alives and health checks fit in it, so they
	// never wait behind other calls.
	FreeBytes = 2 << 10
	// StepBytes is the memory for one decoded comparison or operation of a transaction, or for its
	// result, apart from keys and values. Its encoding can be as short as two bytes.
	StepBytes = 384
)

var (
	// ErrStreamClosed is the error for using a stream after its call or its connection has ended.
	ErrStreamClosed = status.Error(codes.Canceled, "arakoon: the stream is closed")
	// ErrStalledRequest ends a call whose client holds memory for a request that it does not send.
	ErrStalledRequest = status.Error(codes.Unavailable,
		"arakoon: the request was not executed: it arrived too slowly while others waited for its memory")
)

// MessageTooLarge returns the error for a request above MaxMessageBytes. Clients know its text from
// etcd's gRPC server.
func MessageTooLarge(length int64) error {
	return status.Errorf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)",
		length, MaxMessageBytes)
}

// AdmissionError converts the failure of a claim into an error which indicates that the request had
// no effect.
func AdmissionError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, admission.ErrTooLarge):
		return mvcc.ErrResultTooLarge
	case errors.Is(err, admission.ErrRestricted):
		return rpctypes.ErrGRPCPermissionDenied
	default:
		return replica.ErrBusy
	}
}
