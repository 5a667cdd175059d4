package wire

import (
	"math"
	"time"
)

// CREATE_BACKUP and COPY_STORE are extensions to the Arakoon protocol. CREATE_BACKUP returns a full
// backup in the format of package archive. COPY_STORE returns a store file, as GET_DB does. Both
// respond with a stream of frames, which ends with the last frame or with an error response.
//
//	request:  consistency, wait in milliseconds i32, and for COPY_STORE: follower only bool, header last bool
//	frame:    last bool, total size i64 (0 if unknown), length i32, bytes
//
// The consistency specifies the writes that the backup must contain, as it does for a read. The wait
// limits how long the node tries to obtain them.

// BackupKeepAlive is the interval between the empty frames that a node sends while it prepares a
// backup.
const BackupKeepAlive = time.Second

// AppendCreateBackup appends a CREATE_BACKUP command. If wait is 0, the node chooses the limit.
func AppendCreateBackup(b []byte, c Consistency, wait time.Duration) []byte {
	return appendWait(appendConsistency(appendWord(b, OpCreateBackup), c), wait)
}

// AppendCopyStore appends a COPY_STORE command. If followerOnly is set, a master rejects the command
// in the same way as GET_DB. If headerLast is set, the node sends the first 12,288 bytes of the file
// after all others, which allows it to start at once.
func AppendCopyStore(b []byte, c Consistency, wait time.Duration, followerOnly, headerLast bool) []byte {
	b = appendWait(appendConsistency(appendWord(b, OpCopyStore), c), wait)
	return AppendBool(AppendBool(b, followerOnly), headerLast)
}

func appendWait(b []byte, wait time.Duration) []byte {
	return AppendInt32(b, int32(min(wait.Milliseconds(), math.MaxInt32)))
}

// AppendBackupFrame appends the header of a frame. The caller must send length bytes after it.
func AppendBackupFrame(b []byte, last bool, total int64, length int) []byte {
	return AppendInt32(AppendInt64(AppendBool(AppendOK(b), last), total), int32(length))
}
