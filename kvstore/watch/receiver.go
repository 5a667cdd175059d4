package watch

// Batch is the unit of delivery of a watch. It contains the changes of one log instance, a page of
// the prefix's contents, or only a new resume token.
//
// Applying all batches in order yields the exact contents of the prefix as of ResumeToken. While
// ResumeToken.Partial is set, this holds only up to the last key of the contents received so far.
type Batch struct {
	// ResumeToken is the position from which a new watch continues after this batch.
	ResumeToken ResumeToken
	// Reset indicates that the contents of the prefix are being sent from the start. The receiver
	// must discard its state before applying this batch. Reset is set on the first batch of a
	// watch, unless the watch was able to resume from its token.
	Reset bool
	// Content indicates that Changes lists existing entries under the prefix, in key order, rather
	// than the changes made by an instance.
	Content bool
	Changes []Change // in the order in which they took effect
}

// maxBatchBytes limits the memory that a client uses to reassemble one batch. A valid batch never
// reaches it, because nodes do not retain that many changes for one instance.
const maxBatchBytes = 256 << 20

// Receiver holds the client-side state of one watch, across reconnects to different nodes. It
// assembles messages into batches and tracks the resume token. It is not safe for concurrent use.
type Receiver struct {
	token    ResumeToken
	gathered []byte // encoded changes of a batch whose last part has not arrived yet
}

// NewReceiver returns a Receiver for a watch that starts at the resume token from.
func NewReceiver(from ResumeToken) *Receiver { return &Receiver{token: from} }

// Resume returns the resume token to send when reconnecting. It discards any partially received
// batch, because the next node sends that batch again from the start.
func (r *Receiver) Resume() ResumeToken {
	r.gathered = nil
	return r.token
}

// Invalidate marks the resume token as partial, so that the next node sends the full contents
// again. It is called when a node reports that its state may have diverged, because the changes
// received from that node may be wrong.
func (r *Receiver) Invalidate() { r.token.Partial = true }

// Receive decodes a message and returns the batches that it completes. If it returns ErrMalformed,
// the returned batches are still valid, but the connection must be closed.
func (r *Receiver) Receive(message []byte) (batches []Batch, err error) {
	for len(message) > 0 {
		var p Part
		if p, message, err = cutPart(message, r.token.Cluster); err != nil {
			return batches, err
		}
		encoded, err := r.gather(p)
		if err != nil {
			return batches, err
		}
		if p.More {
			continue
		}
		changes, err := decodeChanges(encoded)
		if err != nil {
			return batches, err
		}
		r.token = p.Token
		r.gathered = nil
		batches = append(batches, Batch{ResumeToken: p.Token, Reset: p.Reset, Content: p.Content, Changes: changes})
	}
	return batches, nil
}

// gather returns the encoded changes of p, appended to those of the earlier parts of the same
// batch.
func (r *Receiver) gather(p Part) ([]byte, error) {
	if p.Reset {
		r.gathered = nil
	}
	if !p.More && len(r.gathered) == 0 {
		return p.Changes, nil
	}
	if len(r.gathered)+len(p.Changes) > maxBatchBytes {
		return nil, ErrMalformed
	}
	r.gathered = append(r.gathered, p.Changes...)
	return r.gathered, nil
}
