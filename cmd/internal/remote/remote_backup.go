package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file requests a backup from one node. The node itself confirms that it has every acknowledged
// write. A node of the OCaml Arakoon cannot do so, and provides only possibly stale store files.

// ErrMayBeStale is returned if only a possibly stale backup can be taken from a node.
var ErrMayBeStale = errors.New("the backup may lack acknowledged writes")

// BackupCall specifies a request for a backup.
type BackupCall struct {
	StoreFile    bool          // request a store file instead of a full backup
	HeaderLast   bool          // accept a store file whose header comes last
	FollowerOnly bool          // let a master refuse, as the OCaml Arakoon does
	Stale        bool          // accept the node's state as it is
	Cluster      string        // incarnation that the node must have, or "" for any
	Wait         time.Duration // time in which the node must obtain all acknowledged writes
}

// OpenBackup returns a reader for the node's backup.
func (r *Conn) OpenBackup(ctx context.Context, call BackupCall) (*BackupReader, error) {
	m, err := r.membership(ctx)
	if err != nil {
		return nil, err
	}
	isOCaml := m.Source == ""
	switch {
	case m.Cluster == "" && !isOCaml:
		return nil, fmt.Errorf("%s has not joined a cluster, so it has no data to back up", r.Label)
	case call.Cluster != "" && m.Cluster != call.Cluster:
		return nil, fmt.Errorf("%s has cluster_incarnation %s instead of %s", r.Label, m.Cluster, call.Cluster)
	case isOCaml && !call.StoreFile:
		return nil, fmt.Errorf("%s runs the OCaml Arakoon, which lacks this backup format: pass --store-file and --node",
			r.Label)
	case isOCaml && !call.Stale:
		return nil, fmt.Errorf("%s runs the OCaml Arakoon, so %w", r.Label, ErrMayBeStale)
	}
	var consistency wire.Consistency
	if call.Stale {
		consistency.Strictness = wire.NoGuarantees
	}
	b := &BackupReader{ctx: ctx, Remote: r}
	switch {
	case isOCaml:
		return b, b.requestFromOCaml()
	case call.StoreFile:
		b.op = wire.OpCopyStore
		b.HeaderLast = call.HeaderLast
		return b, r.send(ctx, wire.AppendCopyStore(nil, consistency, call.Wait, call.FollowerOnly, call.HeaderLast))
	default:
		b.op = wire.OpCreateBackup
		return b, r.send(ctx, wire.AppendCreateBackup(nil, consistency, call.Wait))
	}
}

// membership returns the membership that the node reports. It is empty for the OCaml Arakoon.
func (r *Conn) membership(ctx context.Context) (*clusterinfo.Membership, error) {
	m := &clusterinfo.Membership{}
	reply, err := r.ask(ctx, wire.OpUserHook, wire.AppendUserHook(nil, wire.Consistency{Strictness: wire.NoGuarantees}, wire.HookMembers))
	if reply.Err != nil && reply.Err.Code == command.CodeUserHookNotFound {
		return m, r.reconnect()
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(reply.Bytes, m); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", r.Label, wire.ErrReply, err)
	}
	return m, nil
}

// Applied returns the last instance that the node has applied.
func (r *Conn) Applied(ctx context.Context) (int64, error) {
	reply, err := r.ask(ctx, wire.OpGetTxID, wire.AppendCommand(nil, wire.OpGetTxID))
	return reply.Count, err
}

// BackupReader is an io.Reader for the response to a backup command.
type BackupReader struct {
	ctx    context.Context
	Remote *Conn
	op     wire.Op
	// HeaderLast is true if the response is a store file whose header comes last.
	HeaderLast bool
	// OnWait, if not nil, is called for each frame that the node sends while it prepares the backup.
	OnWait func()

	left        int64 // unread bytes of the current frame
	last        bool  // true if the current frame is the last one
	Done, Total int64 // bytes read, and the size of the backup or 0 if it is unknown
}

// requestFromOCaml requests a store file from the OCaml Arakoon. The response is treated as a single
// frame.
func (b *BackupReader) requestFromOCaml() error {
	reply, err := b.Remote.call(b.ctx, wire.OpGetDB, wire.AppendCommand(nil, wire.OpGetDB))
	b.left = reply.Count
	b.Total = reply.Count
	b.last = true
	return explainBackupRefusal(reply.Err, err)
}

// Read implements io.Reader. It returns io.EOF only after the whole response.
func (b *BackupReader) Read(p []byte) (int, error) {
	for b.left <= 0 {
		if b.last {
			return 0, io.EOF
		}
		if err := b.nextFrame(); err != nil {
			return 0, err
		}
	}
	b.extendDeadline()
	n, err := b.Remote.r.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	b.Done += int64(n)
	if err != nil {
		return n, b.Remote.connectionError(b.ctx, err)
	}
	return n, nil
}

func (b *BackupReader) nextFrame() error {
	b.extendDeadline()
	frame, err := b.Remote.receive(b.ctx, b.op)
	if err != nil {
		return explainBackupRefusal(frame.Err, err)
	}
	b.left = frame.Count
	b.Total = frame.Total
	b.last = frame.Last
	if b.Done == 0 && b.left == 0 && b.OnWait != nil {
		b.OnWait()
	}
	return nil
}

// minBackupSilence is the shortest time without data after which a node counts as lost.
const minBackupSilence = 10 * wire.BackupKeepAlive

func (b *BackupReader) extendDeadline() {
	// The next read reports the error if the connection is closed.
	_ = b.Remote.nc.SetReadDeadline(time.Now().Add(max(b.Remote.timeout, minBackupSilence)))
}

// explainBackupRefusal returns err, annotated according to the node's error response, which may be nil.
func explainBackupRefusal(refusal *command.Error, err error) error {
	switch {
	case refusal == nil:
		return err
	case refusal.Message == wire.MsgOnWitness:
		return fmt.Errorf("%w. Next: back up a node that is not a witness (see arakoon status)", err)
	case refusal.Code == command.CodeInconsistentRead:
		return &mayBeStaleError{err}
	default:
		return err
	}
}

// mayBeStaleError is a node's own report of ErrMayBeStale.
type mayBeStaleError struct{ error }

func (*mayBeStaleError) Is(target error) bool { return target == ErrMayBeStale }

// ask is like call, but for a request to which a node responds at once, so a timeout applies.
func (r *Conn) ask(ctx context.Context, op wire.Op, request []byte) (wire.Reply, error) {
	// An error from SetDeadline means that the connection is closed, which the next call reports.
	_ = r.nc.SetDeadline(time.Now().Add(r.timeout))
	defer func() { _ = r.nc.SetDeadline(time.Time{}) }()
	return r.call(ctx, op, request)
}
