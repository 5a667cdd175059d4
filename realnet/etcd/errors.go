package etcd

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Errors that etcd doesn't have.
var (
	// errOutcomeUnknown must have a code that no client repeats by itself, or the update may be executed
	// twice. Some repeat UNAVAILABLE, which etcd has here; etcd's Go client repeats DEADLINE_EXCEEDED and CANCELLED.
	errOutcomeUnknown = status.Error(codes.Unknown, "arakoon: no answer came in time: an update may or may not have been executed")
	errFeatureOff     = status.Error(codes.FailedPrecondition, "arakoon: this cluster keeps no revisions yet. Next: arakoon feature enable revisions")
	errStarting       = status.Error(codes.Unavailable, "arakoon: this node has just started, and doesn't know the users yet: ask another")
	errNoState        = status.Error(codes.Unavailable, "arakoon: this node has no state that may be read: ask another")
	errRestoring      = status.Error(codes.Unavailable, "arakoon: "+mvcc.ErrRestoring.Error())
	errNoService      = status.Error(codes.Unimplemented, "arakoon: this call of etcd is not offered. Users, members, the leader and snapshots have commands: arakoon user, member, master move, node backup")
)

// etcdErrors has what clients know by its code and text.
var etcdErrors = []struct{ own, etcd error }{
	{mvcc.ErrEmptyKey, rpctypes.ErrGRPCEmptyKey},
	{mvcc.ErrKeyNotFound, rpctypes.ErrGRPCKeyNotFound},
	{mvcc.ErrValueProvided, rpctypes.ErrGRPCValueProvided},
	{mvcc.ErrLeaseProvided, rpctypes.ErrGRPCLeaseProvided},
	{mvcc.ErrTooManyOperations, rpctypes.ErrGRPCTooManyOps},
	{mvcc.ErrDuplicateKey, rpctypes.ErrGRPCDuplicateKey},
	{mvcc.ErrInvalidSort, rpctypes.ErrGRPCInvalidSortOption},
	{mvcc.ErrCompacted, rpctypes.ErrGRPCCompacted},
	{mvcc.ErrFutureRevision, rpctypes.ErrGRPCFutureRev},
	{mvcc.ErrLeaseNotFound, rpctypes.ErrGRPCLeaseNotFound},
	{mvcc.ErrLeaseExists, rpctypes.ErrGRPCLeaseExist},
	{mvcc.ErrTTLTooLarge, rpctypes.ErrGRPCLeaseTTLTooLarge},
	{mvcc.ErrRequestTooLarge, rpctypes.ErrGRPCRequestTooLarge},
	{mvcc.ErrUnreadable, errNoState},
	{mvcc.ErrRestoring, errRestoring},
	{replica.ErrNoView, errNoState},
	{replica.ErrNotMaster, rpctypes.ErrGRPCNotLeader}, // only a link gets it
	{replica.ErrBusy, rpctypes.ErrGRPCRequestTooManyRequests},
	{replica.ErrDiskFull, rpctypes.ErrGRPCNoSpace},
	{replica.ErrOldVersion, errFeatureOff},
	{replica.ErrOutcomeUnknown, errOutcomeUnknown},
	{context.DeadlineExceeded, errOutcomeUnknown},
	{context.Canceled, errOutcomeUnknown},
}

// storeErrors has the store's refusals, after which nothing was done.
var storeErrors = map[command.Code]error{
	command.CodeDenied:         rpctypes.ErrGRPCPermissionDenied,
	command.CodeNotSupported:   errFeatureOff,
	command.CodeMaxConnections: rpctypes.ErrGRPCRequestTooManyRequests,
}

// statusOf returns an error as a client gets it.
func statusOf(err error) error {
	if st, isStatus := status.FromError(err); isStatus {
		if st.Code() == codes.Unimplemented && !strings.HasPrefix(st.Message(), "arakoon: ") {
			return errNoService
		}
		return err
	}
	for _, e := range etcdErrors {
		if errors.Is(err, e.own) {
			return e.etcd
		}
	}
	if e, ok := errors.AsType[*command.Error](err); ok && storeErrors[e.Code] != nil {
		return storeErrors[e.Code]
	}
	if _, ok := errors.AsType[mvcc.Error](err); ok {
		return status.Error(codes.InvalidArgument, "arakoon: "+err.Error())
	}
	return status.Error(codes.Unknown, "arakoon: "+err.Error())
}

// refusalOfMailbox is the error of a call that the node's loop has not taken.
func refusalOfMailbox(err error) error {
	if errors.Is(err, replica.ErrBusy) {
		return err
	}
	return replica.ErrNotMaster // it has stopped
}

// refusalOfRead lets a client try a read that took too long at another node.
func refusalOfRead(err error) error {
	if errors.Is(statusOf(err), errOutcomeUnknown) {
		return rpctypes.ErrGRPCTimeout
	}
	return err
}
