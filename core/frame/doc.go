// Package frame encodes and decodes the frames in which nodes send messages: length, checksum,
// version, and any number of envelopes. It knows no socket. The server and the simulator both
// send every message through it, so a damaged byte has the same result in both: an error with a
// reason, never a message that no node sent.
//
// [Begin], [AppendMessage] or [AppendEnvelope], and [End] build a frame; a [Reader]
// cuts frames out of a stream, and [Envelopes] takes one apart.
//
//	Begin, AppendEnvelope…, End ──> connection ──> Reader.Next ──> Envelopes
//
// Read frame.go first, which has the format, then reader.go.
package frame
