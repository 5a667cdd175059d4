package wire

import "time"

// WATCH is ours, too. It is the last command on its connection, and has answers until one is a failure:
//
//	WATCH  string: prefix, string: a watch.ResumeToken as text  ->  i32: lease period in ms, string: a message; again and again
//
// The messages are those of package watch. One comes at least once per lease period.

// MaxWatchPrefix bounds the prefix of a watch, in bytes.
const MaxWatchPrefix = 4 << 10

// MsgInDoubt is the message of the failure that ends a watch if what it has told may be wrong.
const MsgInDoubt = "this node's state differs from that of others"

// AppendWatch appends WATCH.
func AppendWatch(b []byte, prefix, from string) []byte {
	return AppendString(AppendString(appendWord(b, OpWatch), prefix), from)
}

// AppendWatchHead appends what stands before a message of so many bytes in an answer to WATCH.
func AppendWatchHead(b []byte, leasePeriod time.Duration, messageBytes int) []byte {
	return AppendInt32(AppendInt32(AppendOK(b), int32(min(leasePeriod.Milliseconds(), 1<<31-1))), int32(messageBytes))
}
