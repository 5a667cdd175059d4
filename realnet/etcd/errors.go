package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Errors that have no equivalent in etcd.
var (
	// errOutcomeUnknown means that an update may or may not have been executed. Its status code
	// should be one that clients do not retry automatically, because a retry could execute the
	// update twice. Some clients retry UNAVAILABLE, which etcd returns in this case, and etcd's Go
	// client retries DEADLINE_EXCEEDED and CANCELLED. The npm package etcd3 retries UNKNOWN too.
	errOutcomeUnknown = status.Error(codes.Unknown, "arakoon: no answer came in time: an update may or may not have been executed")
	errFeatureOff     = status.Error(codes.FailedPrecondition, "arakoon: the etcd key space is not enabled on this cluster. Next: arakoon cluster features --enable revisions")
	errEnabling       = status.Error(codes.Unavailable, "arakoon: the master is about to enable the etcd key space: try again. If this persists, set enable_etcd in the configuration file of every node")
	errStarting       = status.Error(codes.Unavailable, "arakoon: this node has just started and has not loaded the user accounts yet: try another node")
	errNoState        = status.Error(codes.Unavailable, "arakoon: this node cannot serve reads at the moment: try another node")
	errBehind         = status.Error(codes.Unavailable, "arakoon: the request was not executed, because "+replica.ErrBehind.Error()+": try another node")
	errRestoring      = status.Error(codes.Unavailable, "arakoon: "+mvcc.ErrRestoring.Error())

	// errMustLogIn ends a watch stream when access control is turned on. Its client opens a new stream, for which it
	// logs in if it has a password.
	errMustLogIn = status.Error(codes.Unavailable, "arakoon: access control has been turned on: log in and watch again")
	// errLoginEnded replaces the error for an invalid token on a watch stream, and while access control is off. Clients
	// would give up their watches after that error, even if their password is still valid.
	errLoginEnded = status.Error(codes.Unavailable, "arakoon: the login has ended: log in again and repeat the call")

	errOldVersion = status.Errorf(codes.FailedPrecondition,
		"arakoon: a transaction may have only %d operations, because %v",
		mvcc.DefaultOperations, advice.Explain(replica.ErrOldVersion))
)

// etcdErrors maps internal errors to gRPC status errors. Clients recognize etcd's errors by their
// code and message.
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
	{mvcc.ErrInconsistent, status.Error(codes.Internal, "arakoon: "+mvcc.ErrInconsistent.Error()+". This is a bug in Arakoon: please report it")},
	{mvcc.ErrRestoring, errRestoring},
	{replica.ErrNoView, errNoState},
	{replica.ErrBehind, errBehind},
	{replica.ErrNoMaster, rpctypes.ErrGRPCNoLeader},
	{replica.ErrRemoved, status.Error(codes.Unavailable, "arakoon: "+replica.ErrRemoved.Error())},
	{replica.ErrRejected, status.Error(codes.InvalidArgument, "arakoon: "+advice.Explain(replica.ErrRejected).Error())},
	{replica.ErrBusy, rpctypes.ErrGRPCRequestTooManyRequests},
	{replica.ErrDiskFull, rpctypes.ErrGRPCNoSpace},
	{replica.ErrSizeLimit, rpctypes.ErrGRPCNoSpace},
	{replica.ErrOldVersion, errOldVersion},
	{replica.ErrOutcomeUnknown, errOutcomeUnknown},
	{context.DeadlineExceeded, errOutcomeUnknown},
	{context.Canceled, errOutcomeUnknown},
}

// storeErrors maps error codes of the state machine to gRPC status errors. Each of these codes
// means that the request had no effect.
var storeErrors = map[command.Code]error{
	command.CodeDenied:         rpctypes.ErrGRPCPermissionDenied,
	command.CodeNotSupported:   errFeatureOff,
	command.CodeMaxConnections: rpctypes.ErrGRPCRequestTooManyRequests,
}

// authErrors maps the errors of the Auth service to gRPC status errors.
var authErrors = map[command.Error]error{
	*auth.ErrUserEmpty:            rpctypes.ErrGRPCUserEmpty,
	*auth.ErrUserExists:           rpctypes.ErrGRPCUserAlreadyExist,
	*auth.ErrUserNotFound:         rpctypes.ErrGRPCUserNotFound,
	*auth.ErrRoleEmpty:            rpctypes.ErrGRPCRoleEmpty,
	*auth.ErrRoleExists:           rpctypes.ErrGRPCRoleAlreadyExist,
	*auth.ErrRoleNotFound:         rpctypes.ErrGRPCRoleNotFound,
	*auth.ErrRoleNotGranted:       rpctypes.ErrGRPCRoleNotGranted,
	*auth.ErrPermissionNotGranted: rpctypes.ErrGRPCPermissionNotGranted,
	*auth.ErrNoRootUser:           rpctypes.ErrGRPCRootUserNotExist,
	*auth.ErrNoRootRole:           rpctypes.ErrGRPCRootRoleNotExist,
	*auth.ErrInvalidChange:        rpctypes.ErrGRPCInvalidAuthMgmt,
}

// statusOf converts err to the gRPC status error that is returned to the client.
func statusOf(err error) error {
	if _, isStatus := status.FromError(err); isStatus {
		return err
	}
	for _, e := range etcdErrors {
		if errors.Is(err, e.own) {
			return e.etcd
		}
	}
	if e, ok := errors.AsType[*command.Error](err); ok {
		if etcd := cmp.Or(authErrors[*e], storeErrors[e.Code]); etcd != nil {
			return etcd
		}
	}
	if _, ok := errors.AsType[mvcc.Error](err); ok {
		return status.Error(codes.InvalidArgument, "arakoon: "+err.Error())
	}
	return status.Error(codes.Unknown, "arakoon: "+err.Error())
}

// clientError is like statusOf for the error with which a call of method ends.
func (s *Server) clientError(method string, err error) error {
	err = statusOf(err)
	switch {
	case err == nil:
		return nil
	case s.cfg.EnableEtcd && errors.Is(err, errFeatureOff):
		return errEnabling
	case status.Code(err) == codes.Unimplemented && !strings.HasPrefix(status.Convert(err).Message(), "arakoon: "):
		return s.unsupported(method)
	default:
		return err
	}
}

// explainLimit adds the limit and the next step to etcd's errors for oversized requests, and returns
// other errors unchanged. It also logs the hint, because most clients do not show it.
func (s *Server) explainLimit(c *caller, err error) error {
	limits := s.cfg.EtcdLimits
	st := status.Convert(err)
	var cause guard.Cause
	var hint string
	switch text := st.Message(); {
	case text == rpctypes.ErrTooManyOps.Error():
		cause = "refused a transaction with too many operations"
		hint = fmt.Sprintf("a transaction may have %d operations per list, %d in total, and %d levels: split it, "+
			"or raise the option etcd_max_txn_ops", limits.Operations(), limits.Steps(), mvcc.MaxDepth)
	case text == rpctypes.ErrRequestTooLarge.Error(), strings.HasPrefix(text, transport.MessageTooLargePrefix):
		cause = "refused a request that is too large"
		hint = fmt.Sprintf("a request may have %d bytes: send less data at a time, or raise the option "+
			"etcd_max_request_bytes. The limits of %d bytes per key and %d per value are fixed",
			limits.UpdateBytes(), mvcc.MaxKeyBytes, mvcc.MaxValueBytes)
	default:
		return err
	}
	s.warnings.Warn(cause, "client", c.account.Client(), "next", hint)
	return &transport.HintedError{Status: st, Hint: hint}
}

// mailboxError converts a failure to submit a call to the event loop into an error which indicates
// that the request had no effect.
func mailboxError(err error) error {
	if errors.Is(err, replica.ErrBusy) {
		return err
	}
	return rpctypes.ErrGRPCStopped
}

// readError converts an unknown-outcome error to etcd's timeout error, so that the client retries
// on another node. It must be used only for requests that are safe to repeat.
func readError(err error) error {
	if err != nil && errors.Is(statusOf(err), errOutcomeUnknown) {
		return rpctypes.ErrGRPCTimeout
	}
	return err
}
