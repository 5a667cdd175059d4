package tree

// A checkpoint with a Meta.Extra keeps that, behind its State, in a blob. So does one with two
// trees, whose meta page has no space for a long State. Each checkpoint writes
// the blob anew and frees the one before, so vacuum never has to move it.

// MaxExtra is the longest Meta.Extra, in bytes.
const MaxExtra = 128 << 10

// stateBlob is what a meta page says of that blob. It is zero if there is none.
type stateBlob struct {
	blobRef
	stateBytes, extraBytes int
}

// writeStateBlob writes the blob of m, if it needs one.
func (m *metaPage) writeStateBlob(w *writer) error {
	if len(m.Extra) == 0 && (!m.TwoTrees || len(m.State) == 0) {
		return nil
	}
	if len(m.Extra) > MaxExtra {
		assertf("extra state of %d bytes", len(m.Extra))
	}
	b := blobWriter{head: m.State, body: m.Extra, left: len(m.State) + len(m.Extra)}
	err := b.next(w) // one run holds it
	m.blob = stateBlob{b.ref, len(m.State), len(m.Extra)}
	return err
}

// readStateBlob fills in State and Extra of a decoded meta page that has a blob.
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

// replaceStateBlob writes the checkpoint's blob, and frees that of the checkpoint before.
func (c *Checkpoint) replaceStateBlob() error {
	if old := c.t.newest().blob; old.valid() {
		c.w.free(old.page, old.pages)
	}
	return c.meta.writeStateBlob(&c.w)
}
