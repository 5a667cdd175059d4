package native

import (
	"errors"
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// backupRequestOf translates a backup command. GET_DB has no consistency argument, and so always
// requires every acknowledged write.
func backupRequestOf(r *wire.Request) BackupRequest {
	req := BackupRequest{Format: StoreFile}
	switch {
	case r.Op == wire.OpCreateBackup:
		req.Format = FullBackup
	case r.HeaderLast:
		req.Format = StoreFileHeaderLast
	}
	req.Wait = r.Wait
	req.Confirm = r.Consistency.Strictness == wire.Consistent
	if r.Consistency.Strictness == wire.AtLeast {
		req.AtLeast = core.Instance(max(r.Consistency.LogIndex, 0))
	}
	return req
}

// backup serves the backup commands. The backup is aborted if the client closes its side of the
// connection.
func (s *session) backup(r *wire.Request) bool {
	defer s.watchHangUp(s.kill)()
	framed := r.Op == wire.OpCreateBackup || r.Op == wire.OpCopyStore
	size, from, err := s.openBackup(backupRequestOf(r), framed)
	if err != nil {
		return s.failWith(adminError(err))
	}
	defer func() { _ = from.Close() }() // errors from closing a reader do not matter
	// Authorize again. A node that is catching up may have applied new users since the command
	// arrived, along with keys that their roles protect.
	if err := s.authorizeAdmin(r.Op); err != nil {
		return s.failWith(err)
	}
	authorized := authorizedReader{from, s, r.Op}
	if framed {
		return s.sendBackupFrames(size, authorized)
	}
	return s.sendBackupFile(size, authorized)
}

// authorizedReader reads a backup for as long as the session may run op. A transfer can take hours,
// and must end when its user is removed or loses its role or token.
type authorizedReader struct {
	from    io.Reader
	session *session
	op      wire.Op
}

// Read implements io.Reader.
func (a authorizedReader) Read(b []byte) (int, error) {
	s := a.session
	if err := s.server.backend.Policy().Require(s.user, command.Grant{Role: adminRoles[a.op]}); err != nil {
		return 0, err
	}
	if err := s.checkToken(); err != nil {
		return 0, &command.Error{Code: command.CodeDenied, Message: "the token of this connection was revoked during the backup"}
	}
	return a.from.Read(b)
}

// openBackup waits for the backend to prepare a backup. If keepAlive is set, it sends empty frames in
// the meantime, so that the client can distinguish a busy node from a lost connection.
func (s *session) openBackup(req BackupRequest, keepAlive bool) (size int64, from io.ReadCloser, err error) {
	if !keepAlive {
		return s.server.backend.Backup(req, s.closed)
	}
	opened := make(chan struct{})
	go func() {
		defer close(opened)
		size, from, err = s.server.backend.Backup(req, s.closed)
	}()
	ticker := time.NewTicker(wire.BackupKeepAlive)
	defer ticker.Stop()
	for {
		select {
		case <-opened:
			return size, from, err
		case <-ticker.C:
			s.replies = wire.AppendBackupFrame(s.replies, false, 0, 0)
			s.flushReplies() // a failure closes s.closed, which ends the call above
		}
	}
}

// sendBackupFrames sends the response to CREATE_BACKUP or COPY_STORE.
func (s *session) sendBackupFrames(size int64, from io.Reader) bool {
	if !s.flushReplies() {
		return false
	}
	headerBytes := len(wire.AppendBackupFrame(nil, false, 0, 0))
	frame := make([]byte, writeChunk)
	for {
		n, err := from.Read(frame[headerBytes:])
		last := errors.Is(err, io.EOF)
		if err != nil && !last {
			s.warnBackupAborted(err)
			return s.failWith(adminError(err))
		}
		wire.AppendBackupFrame(frame[:0], last, size, n)
		if s.send(nil, frame[:headerBytes+n]) != nil {
			return false
		}
		if last {
			return true
		}
	}
}

// sendBackupFile sends the response to GET_DB. Once the size has been sent, a failure can
// only be reported by closing the connection.
func (s *session) sendBackupFile(size int64, from io.Reader) bool {
	s.replies = wire.AppendBackupSize(s.replies, size)
	if !s.flushReplies() {
		return false
	}
	piece := make([]byte, writeChunk)
	for size > 0 {
		n, err := io.ReadFull(from, piece[:min(size, writeChunk)])
		if err != nil {
			s.warnBackupAborted(err)
			return false
		}
		if s.send(nil, piece[:n]) != nil {
			return false
		}
		size -= int64(n)
	}
	return true
}

func (s *session) warnBackupAborted(reason error) {
	s.server.warnings.Warn("backup aborted", "client", s.nc.RemoteAddr().String(), "reason", reason)
}

// BackupRequest specifies the format of a backup and the writes that it must contain.
type BackupRequest struct {
	replica.BackupRequest
	Format BackupFormat
}

// BackupFormat is the encoding of a backup.
type BackupFormat uint8

// The formats of a backup.
const (
	// FullBackup is the format of package archive.
	FullBackup BackupFormat = iota
	// StoreFile is a store file without users. The node must read its store once before it can send
	// the first byte.
	StoreFile
	// StoreFileHeaderLast is the same file with its header moved to the end, which the node can send
	// at once (see kvstore.StreamBackup).
	StoreFileHeaderLast
)
