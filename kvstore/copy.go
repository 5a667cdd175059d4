package kvstore

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Copy describes a new store file to be built from a checkpoint, for example a backup.
type Copy struct {
	Disk disk.Disk
	// Path is the destination. An existing file is replaced only after the copy is complete and
	// verified.
	Path string
	// Owner identifies the log directory that the copy belongs to. If it is zero, the copy is a
	// backup. A backup omits the users, so that it contains no token hashes, and a node cannot
	// start from it.
	Owner core.Incarnation
	// BeforeChunk, if not nil, is called with the size of each chunk before the chunk is written.
	// Returning an error aborts the copy.
	BeforeChunk func(bytes int) error
}

// copyChunk is the number of bytes read from the checkpoint at a time.
const copyChunk = 1 << 20

// Build writes the store file from the exported checkpoint e.
func (c Copy) Build(e core.Export) error {
	m, err := decodeManifest(e.Manifest())
	if err != nil {
		return err
	}
	m.meta.incarnation = c.Owner
	if c.Owner.IsZero() {
		m.policy = nil
		m.meta.log.Fence = core.Ballot{} // ballots mean nothing in another cluster
		m.meta.revisionFloor = 0
		m.meta.log.Clock = core.LogClock{}
	}
	b, err := tree.Build(c.Disk, c.Path)
	if err != nil {
		return err
	}
	if !c.Owner.IsZero() {
		b.Pack()
	}
	in := &snapshotImport{manifest: m, builder: b}
	defer in.Abort()
	if err := c.fill(in, e); err != nil {
		return err
	}
	return in.Finish()
}

func (c Copy) fill(in core.Import, e core.Export) (err error) {
	var chunk, last []byte
	for begin, done := true, false; !done && err == nil; begin = false {
		chunk, last, done, err = e.Read(last, begin, copyChunk)
		if err == nil && c.BeforeChunk != nil {
			err = c.BeforeChunk(len(chunk))
		}
		if err == nil {
			err = in.Add(chunk)
		}
	}
	return err
}

// Cluster returns the incarnation of the cluster that the store belongs to, or zero if the store
// does not record it.
func (s *Store) Cluster() core.Incarnation { return s.setting.Members.Cluster }

// SetInFile sets a key directly in a store file, bypassing the log. The file must not be open
// elsewhere. Because its content no longer corresponds to any log, the file is marked as a backup,
// and a node cannot start from it.
func SetInFile(d disk.Disk, path, key string, value []byte) (err error) {
	t, err := tree.Open(d, path, tree.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	state := t.Meta()
	m, err := decodeMeta(state.State)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	m.incarnation = core.Incarnation{}
	state.State = m.encode()
	c := t.Begin(state, &oneEdit{edit: tree.Edit{Key: key, Value: value}})
	for failed := error(nil); failed == nil && !c.Done(); {
		failed = c.Run() // Finish returns this error
	}
	return t.Finish(c)
}

// oneEdit implements tree.Changes and tree.Edits for a single key.
type oneEdit struct {
	edit  tree.Edit
	given bool
}

// Cleared implements tree.Changes.
func (*oneEdit) Cleared() []tree.Range { return nil }

// Edits implements tree.Changes.
func (e *oneEdit) Edits() tree.Edits { return e }

// Len implements tree.Changes.
func (*oneEdit) Len() int { return 1 }

// Next implements tree.Edits.
func (e *oneEdit) Next() (tree.Edit, bool) {
	first := !e.given
	e.given = true
	return e.edit, first
}
