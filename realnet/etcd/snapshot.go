package etcd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
	"github.com/openvstorage/arakoon-go/realnet/internal/ahead"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

const (
	// snapshotChunkBytes is the size of the part of a snapshot that one response carries.
	snapshotChunkBytes = 32 << 10
	// snapshotIdleTime is how long a node keeps a snapshot for a client that does not read it.
	snapshotIdleTime = 30 * time.Second
)

var (
	errSnapshotUnread = errors.New("the client stopped reading the snapshot")
	errSnapshotLeft   = errors.New("the client disconnected, its login ended, or the node is stopping")
)

// Snapshot sends the etcd key space and the users in the format of etcd's snapshots. The snapshot includes every
// update that was acknowledged before the call. It counts as one of the node's backups.
func (s *Server) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	ctx := stream.Context()
	err := s.snapshot(ctx, stream)
	if err != nil && ctx.Err() != nil {
		err = errSnapshotLeft
	}
	s.audit(ctx, "etcd snapshot", "", err)
	if err != nil {
		return snapshotError(err)
	}
	return nil
}

func (s *Server) snapshot(ctx context.Context, stream pb.Maintenance_SnapshotServer) error {
	began := time.Now()
	instance, err := s.admitSnapshot(ctx)
	if err != nil {
		return err
	}
	var counters mvcc.Counters
	size, from, err := s.node.ConvertBackup(instance, ctx.Done(), func(checkpoint core.Export, scratch backend.Scratch) (int64, func(io.Writer) error, error) {
		counters, err = kvstore.ExportCounters(checkpoint)
		if err != nil {
			return 0, nil, err
		}
		summary, err := kvstore.Summarize(checkpoint.Manifest())
		if err != nil {
			return 0, nil, err
		}
		w, err := etcdsnapshot.NewWriter(kvstore.ExportedMVCC(checkpoint), summary.Policy, time.Now(), scratch)
		if err != nil {
			return 0, nil, err
		}
		return w.Size() - sha256.Size, w.WriteDatabase, nil
	})
	if err != nil {
		return err
	}
	prepared := time.Since(began)
	if err := s.sendSnapshot(stream, size, from); err != nil {
		return err
	}
	s.cfg.Log.Info("sent an etcd snapshot", "client", callerOf(ctx).account.Client(), "revision", counters.Revision, "keys", counters.Keys,
		"leases", counters.Leases, "bytes", size+sha256.Size, "prepared_in", prepared.Round(time.Millisecond),
		"took", time.Since(began).Round(time.Millisecond))
	return nil
}

// admitSnapshot authorizes the caller, and returns an instance that includes every acknowledged
// update.
func (s *Server) admitSnapshot(ctx context.Context) (core.Instance, error) {
	view, err := s.snapshotView(ctx)
	if err != nil {
		if denied := s.authorizeSnapshot(ctx); denied != nil {
			return 0, denied
		}
		return 0, fmt.Errorf("%w (%s)", replica.ErrUnconfirmed, status.Convert(statusOf(err)).Message())
	}
	defer view.Release()
	if err := view.Policy().Require(callerOf(ctx).user, command.Grant{Role: command.RoleAdmin}); err != nil {
		return 0, err
	}
	_, err = spaceOf(view)
	return view.Applied(), err
}

// snapshotView returns a linearizable view. It does not wait for an election if the node has been without a master
// for some time, because the caller's timeout would hide the error that names the alternative.
func (s *Server) snapshotView(ctx context.Context) (*kvstore.View, error) {
	if !s.followsMasterOnceStarted(ctx) && s.node.Status().Master == "" {
		return nil, rpctypes.ErrGRPCNoLeader
	}
	return s.view(ctx, false)
}

// authorizeSnapshot checks the caller's role against this node's latest policy.
func (s *Server) authorizeSnapshot(ctx context.Context) error {
	c, policy := callerOf(ctx), s.node.Policy()
	return cmp.Or(c.checkIdentity(policy), policy.Require(c.user, command.Grant{Role: command.RoleAdmin}))
}

// sendSnapshot sends a database of the given size and its checksum, and closes the database. As in etcd, the
// checksum has its own response and does not count towards the remaining bytes.
//
// Another goroutine reads the database, because encoding it takes about as long as hashing and sending it.
func (s *Server) sendSnapshot(stream pb.Maintenance_SnapshotServer, size int64, from io.ReadCloser) error {
	blobs := ahead.Start(func() ([]byte, error) {
		blob := make([]byte, snapshotChunkBytes)
		n, err := io.ReadFull(from, blob)
		if n > 0 && err == io.ErrUnexpectedEOF {
			err = nil // the last blob is shorter
		}
		return blob[:n], err
	})
	release := sync.OnceFunc(func() {
		blobs.Stop()
		_ = from.Close() // the next start removes a remaining temporary file
	})
	defer release()
	idleTime := time.Duration(s.snapshotIdleTime.Load())
	send := func(blob []byte, remaining int64) error {
		// The caller may have lost its role since the call began.
		if err := s.authorizeSnapshot(stream.Context()); err != nil {
			return err
		}
		// Send cannot be interrupted, so the timer frees the checkpoint and the backup slot.
		idle := time.AfterFunc(idleTime, release)
		err := stream.Send(&pb.SnapshotResponse{RemainingBytes: uint64(remaining), Blob: blob, Version: Version})
		if !idle.Stop() {
			return errSnapshotUnread
		}
		return err
	}
	sum := sha256.New()
	for remaining := size; ; {
		blob, err := blobs.Next()
		// Only reading to the end of the argument from confirms that the encoder has found no fault.
		if err == io.EOF && remaining == 0 {
			return send(sum.Sum(nil), 0)
		}
		if err != nil {
			return err
		}
		sum.Write(blob)
		remaining -= int64(len(blob))
		if err := send(blob, remaining); err != nil {
			return err
		}
	}
}

// snapshotError converts the failure of a snapshot to a status error. It avoids the code
// UNAVAILABLE, after which etcdctl repeats the call on the same node without any time limit.
func snapshotError(err error) error {
	code := codes.Aborted
	next := "try again, or use another node"
	refusal, refused := errors.AsType[*command.Error](err)
	switch {
	case errors.Is(err, errFeatureOff), refused && refusal.Code == command.CodeDenied:
		return statusOf(err)
	case refused && refusal.Code == command.CodeMaxConnections:
		return status.Error(codes.ResourceExhausted, "arakoon: no snapshot was taken: "+refusal.Message)
	case errors.Is(err, backend.ErrNoSpace):
		code = codes.ResourceExhausted
		next = "make space for an index of the etcd keys in the node's store directory, use another node, " +
			"or run arakoon backup create, which needs no space on the node"
	case errors.Is(err, replica.ErrUnconfirmed), errors.Is(err, replica.ErrNoBackupState):
		code = codes.FailedPrecondition
		next = "use another node. If the cluster has no master, arakoon backup create --allow-stale saves the state that a node " +
			"has, in a file for arakoon restore. To continue from this node's files, stop it and run arakoon cluster recover"
	case errors.Is(err, mvcc.ErrRestoring):
		code = codes.FailedPrecondition
		next = "restore a backup whose etcd key space is complete"
	}
	return status.Errorf(code, "arakoon: the snapshot failed: %v. Next: %s", err, next)
}
