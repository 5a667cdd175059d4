package wire

import "time"

// WATCH is an extension to the Arakoon protocol. It must be the last command on its connection. The
// server replies with a stream of responses that ends with an error response.
//
//	request:   prefix string, resume token string (see watch.ResumeToken)
//	response:  lease period in milliseconds i32, message string
//
// Package watch defines the format of the messages. The server sends at least one message per lease
// period.

// MaxWatchPrefix is the maximum length in bytes of a watched prefix.
const MaxWatchPrefix = 4 << 10

// MsgInDoubt is the error message that ends a watch when the node's state may have diverged, so
// that changes already delivered may be wrong. Clients match on this text, so it must not change.
const MsgInDoubt = "this node's state differs from that of others"

// AppendWatch appends a WATCH command for prefix. from is a resume token in text form, or empty to
// start with the current contents.
func AppendWatch(b []byte, prefix, from string) []byte {
	return AppendString(AppendString(appendWord(b, OpWatch), prefix), from)
}

// AppendWatchHeader appends the header of a WATCH response. The caller must send a message of
// messageBytes bytes after it.
func AppendWatchHeader(b []byte, leasePeriod time.Duration, messageBytes int) []byte {
	return AppendInt32(AppendInt32(AppendOK(b), int32(min(leasePeriod.Milliseconds(), 1<<31-1))), int32(messageBytes))
}
