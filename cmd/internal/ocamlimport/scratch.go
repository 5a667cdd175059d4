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

// Memory limits of the scratch map, in bytes.
const (
	changesBytes   = 32 << 20
	cacheBytes     = 32 << 20
	bytesPerChange = 96 // overhead of a buffered change, in addition to its key and value
)

// orderedMap is implemented by *scratch. It keeps the importers of this package from compiling the B-trees of
// that type (see kvstore/internal/sorted).
type orderedMap interface {
	get(key string) command.Option
	put(key string, value command.Option)
	deletePrefix(prefix string)
	ascend(first string) iter.Seq2[string, []byte]
	failure() error
	close()
}

// scratch is an ordered map that can grow larger than memory. Recent changes are buffered in memory
// on top of a B+tree in a temporary file. After an I/O error, err is set and reads behave as if the
// file were empty.
type scratch struct {
	file    *tree.Tree
	root    *tree.Root
	changes btree.Map[string, command.Option]
	// cleared holds deleted prefixes, which hide the matching keys in the file. No element is a
	// prefix of another.
	cleared btree.Set[string]
	bytes   int // memory used by buffered changes and deleted prefixes
	limit   int // buffer size in bytes above which the changes are written to the file
	err     error
}

// newScratch creates an empty scratch map. Its file is unlinked immediately, so that nothing is
// left on disk even if the process crashes.
func newScratch(limit int) (*scratch, error) {
	dir, err := os.MkdirTemp("", "arakoon-import-")
	if err != nil {
		return nil, scratchError(err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // on error, a temporary file is left behind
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

// failure returns the first I/O error, or nil.
func (s *scratch) failure() error { return s.err }

func scratchError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot use the scratch file in %s: %w. Set TMPDIR to a directory with free space for twice the size of the data", os.TempDir(), err)
}

func (s *scratch) fail(err error) { s.err = cmp.Or(s.err, scratchError(err)) }

func (s *scratch) close() {
	s.root.Release()
	_ = s.file.Close() // the contents are no longer needed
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

// put stores a copy of value under key, or deletes the key if value is None.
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

// withPrefix returns the leading elements of keys that have the given prefix.
func withPrefix(prefix string, keys iter.Seq[string]) (found []string) {
	for key := range keys {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		found = append(found, key)
	}
	return found
}

// clearedPrefix returns the deleted prefix, if any, that hides key in the file.
func (s *scratch) clearedPrefix(key string) (prefix string, hidden bool) {
	s.cleared.Descend(key, func(p string) bool {
		prefix = p
		hidden = strings.HasPrefix(key, p)
		return false
	})
	return prefix, hidden
}

// ascend returns an iterator over the entries in ascending order, starting at the key first. Each
// value is only valid until the next iteration, and the map must not be modified while iterating.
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

// skipCleared advances the cursor past keys with a deleted prefix, and reports whether the cursor
// is still valid.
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

// spill writes the buffered changes to the file and clears the buffer.
func (s *scratch) spill() {
	if s.err == nil {
		c := s.file.Begin(tree.Meta{}, spilled{s})
		// An error from Run is returned again by Finish.
		for !c.Done() && c.Run() == nil {
		}
		s.fail(s.file.Finish(c))
		s.root.Release()
		s.root = s.file.Root()
	}
	s.changes.Clear()
	s.cleared.Clear()
	s.bytes = 0
}

// spilled adapts the buffered changes of a scratch map to the tree.Changes interface.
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
