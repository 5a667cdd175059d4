package ocamlimport

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"os"
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// The memory of a scratch, in bytes.
const (
	changesBytes   = 32 << 20
	cacheBytes     = 32 << 20
	bytesPerChange = 96 // beside its key and value
)

// scratch is an ordered map that may be larger than memory: the newest changes, over a temporary file.
// After an error of the file it reads as if that were empty, and err is set.
type scratch struct {
	file    *tree.Tree
	root    *tree.Root
	changes btree.Map[string, command.Option]
	cleared btree.Set[string] // prefixes that are deleted in the file; none begins with another
	bytes   int               // of changes and cleared
	limit   int               // of bytes
	err     error
}

// newScratch removes the file's name at once, so that nothing is left however the process ends.
func newScratch(limit int) (*scratch, error) {
	dir, err := os.MkdirTemp("", "arakoon-import-")
	if err != nil {
		return nil, scratchError(err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // at worst a temporary file stays
	d, err := osdisk.New(dir)
	if err != nil {
		return nil, scratchError(err)
	}
	file, err := tree.Create(d, "scratch", tree.Meta{}, tree.Options{Cache: tree.NewCache(cacheBytes), SlicePages: 4096})
	if err != nil {
		return nil, scratchError(err)
	}
	return &scratch{file: file, root: file.Root(), limit: limit}, nil
}

func scratchError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("scratch file in %s: %w; let TMPDIR name a directory with room for twice the data", os.TempDir(), err)
}

func (s *scratch) fail(err error) { s.err = cmp.Or(s.err, scratchError(err)) }

func (s *scratch) close() {
	s.root.Release()
	_ = s.file.Close() // nobody reads it again
}

func (s *scratch) get(key string) command.Option {
	if value, changed := s.changes.Get(key); changed {
		return value
	}
	if _, hidden := s.clearedPrefix(key); hidden {
		return command.None
	}
	value, found, err := s.root.Get(key)
	s.fail(err)
	return command.Option{Bytes: value, Some: found}
}

// put stores a copy of the value, or deletes the key.
func (s *scratch) put(key string, value command.Option) {
	value.Bytes = bytes.Clone(value.Bytes)
	if old, replaced := s.changes.Set(key, value); replaced {
		s.grow(len(value.Bytes) - len(old.Bytes))
	} else {
		s.grow(len(key) + len(value.Bytes) + bytesPerChange)
	}
}

func (s *scratch) deletePrefix(prefix string) {
	for _, key := range withPrefix(prefix, func(visit func(string) bool) {
		s.changes.Ascend(prefix, func(key string, _ command.Option) bool { return visit(key) })
	}) {
		s.changes.Delete(key)
	}
	if _, hidden := s.clearedPrefix(prefix); hidden {
		return
	}
	for _, longer := range withPrefix(prefix, func(visit func(string) bool) { s.cleared.Ascend(prefix, visit) }) {
		s.cleared.Delete(longer)
	}
	s.cleared.Insert(prefix)
	s.grow(len(prefix) + bytesPerChange)
}

// withPrefix collects keys up to the first that lacks the prefix.
func withPrefix(prefix string, keys iter.Seq[string]) (found []string) {
	for key := range keys {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		found = append(found, key)
	}
	return found
}

// clearedPrefix returns the deleted prefix that hides a key of the file.
func (s *scratch) clearedPrefix(key string) (prefix string, hidden bool) {
	s.cleared.Descend(key, func(p string) bool {
		prefix, hidden = p, strings.HasPrefix(key, p)
		return false
	})
	return prefix, hidden
}

// ascend gives the entries from a key on, ascending. A value is valid until the next one is given, and
// nothing may be changed meanwhile.
func (s *scratch) ascend(first string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		old := s.root.Cursor()
		changes := s.changes.Iter()
		defer func() { s.fail(old.Err()) }()
		old.SeekGE(first)
		for changed := changes.Seek(first); s.skipCleared(old) || changed; {
			if !changed || old.Valid() && string(old.Key()) < changes.Key() {
				if !yield(string(old.Key()), old.Value()) {
					return
				}
				old.Next()
				continue
			}
			if old.Valid() && string(old.Key()) == changes.Key() {
				old.Next()
			}
			if value := changes.Value(); value.Some && !yield(changes.Key(), value.Bytes) {
				return
			}
			changed = changes.Next()
		}
	}
}

// skipCleared moves a cursor over deleted prefixes, and reports whether it is at an entry then.
func (s *scratch) skipCleared(c *tree.Cursor) bool {
	for c.Valid() && s.cleared.Len() > 0 {
		prefix, hidden := s.clearedPrefix(string(c.Key()))
		if !hidden {
			break
		}
		if _, end := command.PrefixBounds(prefix); end.Some {
			c.SeekGE(end.Key)
		} else if c.Last() {
			c.Next()
		}
	}
	return c.Valid()
}

func (s *scratch) grow(bytes int) {
	s.bytes += bytes
	if s.bytes > s.limit {
		s.spill()
	}
}

// spill moves the changes into the file.
func (s *scratch) spill() {
	if s.err == nil {
		c := s.file.Begin(tree.Meta{}, spilled{s})
		for !c.Done() && c.Run() == nil { // Finish returns the error
		}
		s.fail(s.file.Finish(c))
		s.root.Release()
		s.root = s.file.Root()
	}
	s.changes.Clear()
	s.cleared.Clear()
	s.bytes = 0
}

// spilled is a scratch as tree.Changes.
type spilled struct{ *scratch }

// Len implements tree.Changes.
func (s spilled) Len() int { return s.changes.Len() }

// Cleared implements tree.Changes.
func (s spilled) Cleared() (ranges []tree.Range) {
	for prefix := range s.cleared.Scan {
		_, end := command.PrefixBounds(prefix)
		ranges = append(ranges, tree.Range{Lo: prefix, Hi: tree.Bound{Key: end.Key, Some: end.Some}})
	}
	return ranges
}

// Edits implements tree.Changes.
func (s spilled) Edits() tree.Edits {
	e := &edits{iterator: s.changes.Iter()}
	e.more = e.iterator.First()
	return e
}

type edits struct {
	iterator btree.MapIter[string, command.Option]
	more     bool
}

// Next implements tree.Edits.
func (e *edits) Next() (edit tree.Edit, ok bool) {
	ok = e.more
	if ok {
		edit = tree.Edit{Key: e.iterator.Key(), Value: e.iterator.Value().Bytes, Deleted: !e.iterator.Value().Some}
		e.more = e.iterator.Next()
	}
	return edit, ok
}
