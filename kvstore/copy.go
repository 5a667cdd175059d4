package kvstore

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Copy describes a store file that is built from a checkpoint.
type Copy struct {
	Disk disk.Disk
	Path string // a file there is replaced only by a whole and verified copy
	// Owner is the log directory that the checkpoint was written beside. Zero makes a backup: it
	// has no users, so that it holds no hashes of tokens, and no node starts from it.
	Owner core.Incarnation
	// BeforeChunk is told the bytes that are about to be added; an error ends the copy. It may be nil.
	BeforeChunk func(bytes int) error
}

// copyChunk is how much of a checkpoint is read at a time, in bytes.
const copyChunk = 1 << 20

// Build makes the file from a checkpoint.
func (c Copy) Build(e core.Export) error {
	m, err := decodeManifest(e.Manifest())
	if err != nil {
		return err
	}
	m.meta.incarnation = c.Owner
	if c.Owner.IsZero() {
		m.policy = nil
	}
	b, err := tree.Build(c.Disk, c.Path)
	if err != nil {
		return err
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
		if chunk, last, done, err = e.Read(last, begin, copyChunk); err == nil && c.BeforeChunk != nil {
			err = c.BeforeChunk(len(chunk))
		}
		if err == nil {
			err = in.Add(chunk)
		}
	}
	return err
}

// Cluster returns the incarnation of the cluster that the state is of; zero: it doesn't say.
func (s *Store) Cluster() core.Incarnation {
	setting, _ := core.DecodeSetting(s.Setting()) // one that can't be read names no cluster
	return setting.Members.Cluster
}

// SetInFile sets a key in a store file that nobody has open, without an instance. The file holds
// what no log led to then, so it becomes a backup: no node starts from it.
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
		failed = c.Run() // Finish returns it
	}
	return t.Finish(c)
}

// oneEdit is the tree.Changes, and the tree.Edits, of one key.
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
