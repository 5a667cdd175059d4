package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file requests a backup from one node. The node itself confirms that it has every acknowledged
// write. A node of the OCaml Arakoon cannot do so, and provides only possibly stale store files.

// errMayBeStale is returned if only a possibly stale backup can be taken from a node.
var errMayBeStale = errors.New("the backup may lack acknowledged writes")

// backupCall specifies a request for a backup.
type backupCall struct {
	storeFile    bool          // request a store file instead of a full backup
	headerLast   bool          // accept a store file whose header comes last
	followerOnly bool          // let a master refuse, as the OCaml Arakoon does
	stale        bool          // accept the node's state as it is
	cluster      string        // incarnation that the node must have, or "" for any
	wait         time.Duration // time in which the node must obtain all acknowledged writes
}

// openBackup returns a reader for the node's backup.
func (r *remote) openBackup(ctx context.Context, call backupCall) (*backupReader, error) {
	m, err := r.membership(ctx)
	if err != nil {
		return nil, err
	}
	isOCaml := m.Source == ""
	switch {
	case m.Cluster == "" && !isOCaml:
		return nil, fmt.Errorf("%s has not joined a cluster, so it has no data to back up", r.label)
	case call.cluster != "" && m.Cluster != call.cluster:
		return nil, fmt.Errorf("%s has cluster_incarnation %s instead of %s", r.label, m.Cluster, call.cluster)
	case isOCaml && !call.storeFile:
		return nil, fmt.Errorf("%s runs the OCaml Arakoon, which lacks this backup format: use arakoon node backup", r.label)
	case isOCaml && !call.stale:
		return nil, fmt.Errorf("%s runs the OCaml Arakoon, so %w", r.label, errMayBeStale)
	}
	var consistency wire.Consistency
	if call.stale {
		consistency.Strictness = wire.NoGuarantees
	}
	b := &backupReader{ctx: ctx, remote: r}
	switch {
	case isOCaml:
		return b, b.requestFromOCaml()
	case call.storeFile:
		b.op = wire.OpCopyStore
		b.headerLast = call.headerLast
		return b, r.send(ctx, wire.AppendCopyStore(nil, consistency, call.wait, call.followerOnly, call.headerLast))
	default:
		b.op = wire.OpCreateBackup
		return b, r.send(ctx, wire.AppendCreateBackup(nil, consistency, call.wait))
	}
}

// membership returns the membership that the node reports. It is empty for the OCaml Arakoon.
func (r *remote) membership(ctx context.Context) (*client.Membership, error) {
	m := &client.Membership{}
	reply, err := r.ask(ctx, wire.OpUserHook, wire.AppendUserHook(nil, wire.Consistency{Strictness: wire.NoGuarantees}, wire.HookMembers))
	if reply.Err != nil && reply.Err.Code == command.CodeUserHookNotFound {
		return m, r.reconnect()
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(reply.Bytes, m); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", r.label, wire.ErrReply, err)
	}
	return m, nil
}

// applied returns the last instance that the node has applied.
func (r *remote) applied(ctx context.Context) (int64, error) {
	reply, err := r.ask(ctx, wire.OpGetTxID, wire.AppendCommand(nil, wire.OpGetTxID))
	return reply.Count, err
}

// backupReader is an io.Reader for the response to a backup command.
type backupReader struct {
	ctx    context.Context
	remote *remote
	op     wire.Op
	// headerLast is true if the response is a store file whose header comes last.
	headerLast bool
	// onWait, if not nil, is called for each frame that the node sends while it prepares the backup.
	onWait func()

	left        int64 // unread bytes of the current frame
	last        bool  // true if the current frame is the last one
	done, total int64 // bytes read, and the size of the backup or 0 if it is unknown
}

// requestFromOCaml requests a store file from the OCaml Arakoon. The response is treated as a single
// frame.
func (b *backupReader) requestFromOCaml() error {
	reply, err := b.remote.call(b.ctx, wire.OpGetDB, wire.AppendCommand(nil, wire.OpGetDB))
	b.left = reply.Count
	b.total = reply.Count
	b.last = true
	return explainBackupRefusal(reply.Err, err)
}

// Read implements io.Reader. It returns io.EOF only after the whole response.
func (b *backupReader) Read(p []byte) (int, error) {
	for b.left <= 0 {
		if b.last {
			return 0, io.EOF
		}
		if err := b.nextFrame(); err != nil {
			return 0, err
		}
	}
	b.extendDeadline()
	n, err := b.remote.r.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	b.done += int64(n)
	if err != nil {
		return n, b.remote.connectionError(b.ctx, err)
	}
	return n, nil
}

func (b *backupReader) nextFrame() error {
	b.extendDeadline()
	frame, err := b.remote.receive(b.ctx, b.op)
	if err != nil {
		return explainBackupRefusal(frame.Err, err)
	}
	b.left = frame.Count
	b.total = frame.Total
	b.last = frame.Last
	if b.done == 0 && b.left == 0 && b.onWait != nil {
		b.onWait()
	}
	return nil
}

// minBackupSilence is the shortest time without data after which a node counts as lost.
const minBackupSilence = 10 * wire.BackupKeepAlive

func (b *backupReader) extendDeadline() {
	// The next read reports the error if the connection is closed.
	_ = b.remote.nc.SetReadDeadline(time.Now().Add(max(b.remote.timeout, minBackupSilence)))
}

// explainBackupRefusal returns err, annotated according to the node's error response, which may be nil.
func explainBackupRefusal(refusal *command.Error, err error) error {
	switch {
	case refusal == nil:
		return err
	case refusal.Message == wire.MsgOnWitness:
		return fmt.Errorf("%w. Next: back up a node that is not a witness (see arakoon node status)", err)
	case refusal.Code == command.CodeInconsistentRead:
		return &mayBeStaleError{err}
	default:
		return err
	}
}

// mayBeStaleError is a node's own report of errMayBeStale.
type mayBeStaleError struct{ error }

func (*mayBeStaleError) Is(target error) bool { return target == errMayBeStale }

// ask is like call, but for a request to which a node responds at once, so a timeout applies.
func (r *remote) ask(ctx context.Context, op wire.Op, request []byte) (wire.Reply, error) {
	// An error from SetDeadline means that the connection is closed, which the next call reports.
	_ = r.nc.SetDeadline(time.Now().Add(r.timeout))
	defer func() { _ = r.nc.SetDeadline(time.Time{}) }()
	return r.call(ctx, op, request)
}
