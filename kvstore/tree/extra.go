package tree

// If Meta.Extra is not empty, a checkpoint stores Meta.State followed by Meta.Extra in a blob. A
// checkpoint with two trees or Meta.Packed does the same, because its meta page has no space for a long State.
// Every checkpoint writes a new blob and frees the previous one, so vacuum never has to move the
// blob.

// MaxExtra is the maximum length of Meta.Extra, in bytes.
const MaxExtra = 128 << 10

// stateBlob refers to the blob that holds Meta.State and Meta.Extra. It is zero if the checkpoint
// has no such blob.
type stateBlob struct {
	blobRef
	stateBytes, extraBytes int
}

// writeStateBlob writes State and Extra to a blob, unless they can be stored in the meta page.
func (m *metaPage) writeStateBlob(w *writer) error {
	if len(m.Extra) == 0 && (!m.stateInBlob() || len(m.State) == 0) {
		return nil
	}
	if len(m.Extra) > MaxExtra {
		assertf("Meta.Extra has %d bytes, which exceeds MaxExtra", len(m.Extra))
	}
	b := blobWriter{head: m.State, body: m.Extra, left: len(m.State) + len(m.Extra)}
	err := b.next(w) // the blob always fits in a single run
	m.blob = stateBlob{b.ref, len(m.State), len(m.Extra)}
	return err
}

// readStateBlob loads State and Extra from the state blob, if the meta page refers to one.
func (m *metaPage) readStateBlob(f *pageReader) error {
	if !m.blob.valid() {
		return nil
	}
	n := m.blob.stateBytes
	b, err := f.readBlob(m.blob.blobRef, n+m.blob.extraBytes, true)
	if err == nil {
		m.State = b[:n:n]
		m.Extra = b[n:]
	}
	return err
}

// replaceStateBlob frees the state blob of the previous checkpoint and writes the new one.
func (c *Checkpoint) replaceStateBlob() error {
	if old := c.t.newest().blob; old.valid() {
		c.w.free(old.page, old.pages)
	}
	return c.meta.writeStateBlob(&c.w)
}
