package watch

// Batch is what a watch delivers at a time: the changes of one instance, a piece of the content, or just
// a place. Applied in their order, the batches give exactly what the prefix held at Place; while
// Place.Partial is set, up to the last key that content has brought.
type Batch struct {
	Place ResumeToken // from which a watch goes on behind this batch
	// Reset says that the content begins anew: forget everything, then apply this batch. The first batch
	// of a watch has it, unless the watch could go on from its place.
	Reset bool
	// Content says that Changes are entries that the prefix holds, in the order of their keys, and not
	// what the instance did.
	Content bool
	Changes []Change // in the order in which they took effect
}

// maxBatchBytes bounds what a client gathers for one batch. No node keeps an instance of that size.
const maxBatchBytes = 256 << 20

// Receiver is the client's side of one watch, on whichever nodes it runs. It makes batches of messages,
// and knows from where to go on.
type Receiver struct {
	place    ResumeToken
	gathered []byte // of a batch whose last part has not arrived
}

// NewReceiver returns a Receiver that has been told everything up to from.
func NewReceiver(from ResumeToken) *Receiver { return &Receiver{place: from} }

// Resume returns the place to ask the next node for. That node tells an unfinished batch from its
// beginning, so what has arrived of it is thrown away.
func (r *Receiver) Resume() ResumeToken {
	r.gathered = nil
	return r.place
}

// Distrust makes the next node send the content anew. It is for when a node says that its state is in
// doubt: what it has told may be wrong.
func (r *Receiver) Distrust() { r.place.Partial = true }

// Receive returns the batches that a message completes. After ErrMalformed the batches before the flaw
// count, and the connection is of no more use.
func (r *Receiver) Receive(message []byte) (batches []Batch, err error) {
	for len(message) > 0 {
		var p Part
		if p, message, err = cutPart(message, r.place.Cluster); err != nil {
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
		r.place = p.Place
		r.gathered = nil
		batches = append(batches, Batch{Place: p.Place, Reset: p.Reset, Content: p.Content, Changes: changes})
	}
	return batches, nil
}

// gather returns the changes of a part, behind those of the earlier parts of its batch.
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
