// Package frame encodes and decodes the frames in which nodes exchange messages. A frame consists
// of a length, checksums, a protocol version and any number of envelopes. The package does not
// depend on sockets. The server and the simulator both send every message through it, so corruption
// has the same effect in both: it produces a descriptive error rather than a message that was never
// sent.
//
// [Begin], [AppendMessage] or [AppendEnvelope], and [End] build a frame. A [Reader] splits a stream
// into frames, and [Envelopes] decodes the messages in a frame.
//
//	Begin, AppendEnvelope…, End ──> connection ──> Reader.Next ──> Envelopes
//
// Read frame.go first, which defines the format, and then reader.go.
package frame
