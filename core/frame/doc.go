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
// A [Queue] builds the frames for a connection that all lanes share (see [core.Lane]). It cuts
// large frames into fragments, so that an urgent message can overtake them. The Reader joins the
// fragments again.
//
// # Reading order
//
//	frame.go     the format of a frame
//	fragment.go  the format of a fragment
//	queue.go     the send queue of one connection
//	reader.go    reading frames from a stream
package frame
