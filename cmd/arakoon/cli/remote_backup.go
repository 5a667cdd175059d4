package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file requests a backup from one node.
//
// A node normally confirms by itself that it has every acknowledged write. Until the cluster's version
// is core.ForwardVersion, followers cannot do so, and nodes of release 0.1.0 never do. In these cases,
// the client obtains the required instance from the master.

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

// openBackup returns a reader for the node's backup. cfg is used to connect to the master.
func (r *remote) openBackup(ctx context.Context, cfg *config.Config, call backupCall) (*backupReader, error) {
	m, err := r.membership(ctx)
	if err != nil {
		return nil, err
	}
	health := cmp.Or(m.Health, &client.Health{})
	isOld := health.Speaks < core.ForwardVersion
	switch {
	case m.Cluster == "" && m.Source != "":
		return nil, fmt.Errorf("%s has not joined a cluster, so it has no data to back up", r.label)
	case call.cluster != "" && m.Cluster != call.cluster:
		return nil, fmt.Errorf("%s has cluster_incarnation %s instead of %s", r.label, m.Cluster, call.cluster)
	case isOld && !call.storeFile:
		return nil, fmt.Errorf("%s runs a release without this backup format: upgrade it, or use arakoon node backup", r.label)
	}
	var consistency wire.Consistency
	if call.stale {
		consistency.Strictness = wire.NoGuarantees
	} else if isOld || health.Version < core.ForwardVersion {
		consistency.Strictness = wire.AtLeast
		if consistency.Stamp, err = r.awaitMastersInstance(ctx, cfg, call.wait); err != nil {
			return nil, err
		}
	}
	b := &backupReader{ctx: ctx, remote: r, atLeast: core.Instance(consistency.Stamp)}
	switch {
	case isOld:
		return b, b.requestFromOldNode(call.followerOnly)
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

// awaitMastersInstance returns an instance that includes every acknowledged write, once the node has
// applied it.
func (r *remote) awaitMastersInstance(ctx context.Context, cfg *config.Config, wait time.Duration) (int64, error) {
	const pollInterval = 100 * time.Millisecond
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var required int64
	var obstacle error
	for limited.Err() == nil {
		m, err := r.membership(ctx)
		if err != nil {
			return 0, err
		}
		if m.Source == "" {
			return 0, fmt.Errorf("%s: %w: the node is too old to report the address of its master", r.label, errMayBeStale)
		}
		if required == 0 {
			required, obstacle = mastersInstance(limited, cfg, m, r.timeout)
		}
		if errors.Is(obstacle, client.ErrDenied) {
			return 0, obstacle
		}
		if required > 0 {
			applied, err := r.applied(ctx)
			if err != nil || applied >= required {
				return required, err
			}
			obstacle = fmt.Errorf("the node has applied instance %d of %d", applied, required)
		}
		select {
		case <-time.After(pollInterval):
		case <-limited.Done():
		}
	}
	return 0, cmp.Or(ctx.Err(), fmt.Errorf("%s: %w: %v", r.label, errMayBeStale, obstacle))
}

// mastersInstance returns the instance that the master named in m has applied after a linearizable
// read. The read proves that the node still held the lease, so a deposed master cannot respond.
func mastersInstance(ctx context.Context, cfg *config.Config, m *client.Membership, timeout time.Duration) (int64, error) {
	member := m.Find(m.Master)
	if member == nil {
		return 0, errors.New("the node reaches no master")
	}
	n := cmp.Or(cfg.Node(member.Name), &config.Node{Name: member.Name, IPs: member.IPs, ClientPort: member.ClientPort})
	master, err := dialRemote(ctx, cfg, n, timeout)
	if err != nil {
		return 0, err
	}
	defer master.close()
	own, err := master.membership(ctx)
	if err != nil {
		return 0, err
	}
	if own.Cluster != m.Cluster {
		return 0, fmt.Errorf("%s belongs to another cluster", master.label)
	}
	if _, err := master.ask(ctx, wire.OpExists, wire.AppendQuery(nil, wire.Consistency{}, command.Exists{})); err != nil {
		return 0, err
	}
	return master.applied(ctx)
}

// backupReader is an io.Reader for the response to a backup command.
type backupReader struct {
	ctx     context.Context
	remote  *remote
	op      wire.Op
	atLeast core.Instance // instance that the client has required, or 0
	// headerLast is true if the response is a store file whose header comes last.
	headerLast bool
	// onWait, if not nil, is called for each frame that the node sends while it prepares the backup.
	onWait func()

	left        int64 // unread bytes of the current frame
	last        bool  // true if the current frame is the last one
	done, total int64 // bytes read, and the size of the backup or 0 if it is unknown
}

// requestFromOldNode requests a store file with the commands that release 0.1.0 knows. Their response
// is treated as a single frame.
func (b *backupReader) requestFromOldNode(followerOnly bool) error {
	r := b.remote
	reply, err := r.call(b.ctx, wire.OpGetDB, wire.AppendCommand(nil, wire.OpGetDB))
	if !followerOnly && reply.Err != nil && reply.Err.Message == wire.MsgOnMaster {
		if err := r.reconnect(); err != nil {
			return err
		}
		reply, err = r.call(b.ctx, wire.OpBackup, wire.AppendCommand(nil, wire.OpBackup))
	}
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
