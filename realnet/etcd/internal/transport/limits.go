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

// MessageTooLargePrefix begins the text of MessageTooLarge. Clients know it from etcd's gRPC server.
const MessageTooLargePrefix = "grpc: received message larger than max"

// MessageTooLarge returns the error for a request whose length exceeds limit.
func MessageTooLarge(length int64, limit int) error {
	return status.Errorf(codes.ResourceExhausted, "%s (%d vs. %d)", MessageTooLargePrefix, length, limit)
}

// HintKey is the name of the gRPC trailer, and of the HTTP header, that carries HintedError.Hint.
const HintKey = "arakoon-hint"

// HintedError is one of etcd's errors together with the next step. The hint cannot be part of the
// status, because clients compare its message with etcd's, and errors.Is also compares its details.
type HintedError struct {
	Status *status.Status
	Hint   string
}

// Error implements error.
func (e *HintedError) Error() string { return e.Status.String() }

// GRPCStatus returns the status that the client receives.
func (e *HintedError) GRPCStatus() *status.Status { return e.Status }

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
