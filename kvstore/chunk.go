package kvstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// This file encodes and decodes the chunks of a snapshot. The comment on manifest describes their
// format.

// chunkWriter encodes entries into one chunk. It leaves a gap for each value that is not stored in a
// leaf, and then loads all of these values with parallel reads.
type chunkWriter struct {
	limit int
	chunk []byte
	count uint32
	last  []byte // last key in the chunk, including its tag

	// If headsOnly is true, a value whose head is in the leaf is cut off after that head, and lengths
	// holds the whole length of each value.
	headsOnly bool
	lengths   []int

	values tree.ValueReader
	unread []tree.Value
	gaps   []int // gaps[k] is the offset in chunk of unread[k]
}

// reset starts a chunk of at most limit bytes. Only a chunk with a single entry can be larger. The
// memory of the previous chunk is reused.
func (w *chunkWriter) reset(limit int) {
	w.limit = limit
	w.chunk = slices.Grow(w.chunk[:0], chunkHeader+min(limit, copyChunk))[:chunkHeader]
	w.count = 0
	w.lengths = w.lengths[:0]
}

// fill appends the entries of root until the chunk is full, prefixing each key with tag. It starts at
// the tagged key from. If to is not empty, it stops before that untagged key. It reports whether it has
// reached the end of this range.
func (w *chunkWriter) fill(root *tree.Root, tag, from, to string) (done bool, err error) {
	from, inside := strings.CutPrefix(max(from, tag), tag)
	if !inside {
		return true, nil // earlier chunks covered this whole tree
	}
	done = true
	c := root.Scanner()
	for at := c.SeekGE(from); at && (to == "" || string(c.Key()) < to); at = c.Next() {
		value := c.Find()
		length := value.Len()
		if w.headsOnly && value.HasHead() {
			head, _ := value.Head() // only a read can fail
			value = tree.ValueOf(head)
		}
		if size := entryHeader + len(tag) + len(c.Key()) + value.Len(); w.count > 0 && len(w.chunk)+size > w.limit {
			done = false
			break
		}
		if err := w.add(tag, c.Key(), value); err != nil {
			return false, err
		}
		if w.headsOnly {
			w.lengths = append(w.lengths, length)
		}
	}
	if err := c.Err(); err != nil {
		return false, err
	}
	return done, w.fillGaps()
}

func (w *chunkWriter) add(tag string, key []byte, value tree.Value) error {
	w.count++
	w.last = append(append(w.last[:0], tag...), key...)
	w.chunk = appendKey(w.chunk, tag, key, value.Len())
	if value.InFile() {
		w.unread = append(w.unread, value)
		w.gaps = append(w.gaps, len(w.chunk))
		w.chunk = slices.Grow(w.chunk, value.Len())[:len(w.chunk)+value.Len()]
		return nil
	}
	b, err := value.Read()
	w.chunk = append(w.chunk, b...)
	return err
}

// fillGaps copies the values that add has skipped into the chunk.
func (w *chunkWriter) fillGaps() error {
	if err := w.values.Read(w.unread); err != nil {
		return err
	}
	for k := range w.unread {
		b, err := w.unread[k].Read()
		if err != nil {
			return err
		}
		copy(w.chunk[w.gaps[k]:], b)
	}
	clear(w.unread)
	w.unread = w.unread[:0]
	w.gaps = w.gaps[:0]
	return nil
}

// appendKey appends the part of an entry that precedes its value.
func appendKey(chunk []byte, tag string, key []byte, valueLen int) []byte {
	chunk = binary.LittleEndian.AppendUint32(chunk, uint32(len(tag)+len(key)))
	chunk = binary.LittleEndian.AppendUint32(chunk, uint32(valueLen))
	return append(append(chunk, tag...), key...)
}

// finishChunk writes the entry count and the checksum into the chunk's header.
func finishChunk(chunk []byte, count uint32) {
	binary.LittleEndian.PutUint32(chunk[4:], count)
	binary.LittleEndian.PutUint32(chunk, crc32.Checksum(chunk[4:], castagnoli))
}

// cutEntry splits b into its first entry and the remaining bytes. It returns false if the entry is
// truncated.
func cutEntry(b []byte) (key, value, rest []byte, ok bool) {
	if len(b) < entryHeader {
		return nil, nil, nil, false
	}
	keyEnd := entryHeader + uint64(binary.LittleEndian.Uint32(b))
	end := keyEnd + uint64(binary.LittleEndian.Uint32(b[4:]))
	if end > uint64(len(b)) {
		return nil, nil, nil, false
	}
	return b[entryHeader:keyEnd], b[keyEnd:end], b[end:], true
}

// chunkReader decodes the consecutive chunks of one snapshot.
type chunkReader struct {
	lastKey string // last key that was visited, including its tag
	begun   bool   // true once a key has been visited
	keys    []byte // concatenated keys of the chunk that was checked last
}

// each calls visit for each entry of the next chunk, and stops at the first error. It visits no entry
// of a malformed chunk. If tagged is true, the snapshot has two trees, and visit receives each key
// without its tag. The values alias chunk.
func (r *chunkReader) each(chunk []byte, tagged bool, visit func(second bool, key string, value []byte) error) error {
	if err := r.check(chunk, tagged); err != nil {
		return err
	}
	keys := string(r.keys) // one allocation for all keys
	for rest := chunk[chunkHeader:]; len(rest) > 0; {
		var encoded, value []byte
		encoded, value, rest, _ = cutEntry(rest) // check has found no truncated entry
		key := keys[:len(encoded)]
		keys = keys[len(encoded):]
		r.lastKey = key
		r.begun = true
		second := tagged && key[:1] == secondTreeTag
		if tagged {
			key = key[1:]
		}
		if err := visit(second, key, value); err != nil {
			return err
		}
	}
	return nil
}

// check verifies that chunk is well formed and that its keys ascend from the last visited key. It
// collects the keys in r.keys.
func (r *chunkReader) check(chunk []byte, tagged bool) error {
	if len(chunk) < chunkHeader || crc32.Checksum(chunk[4:], castagnoli) != binary.LittleEndian.Uint32(chunk) {
		return fmt.Errorf("%w: bad checksum over %d bytes", errChunk, len(chunk))
	}
	r.keys = r.keys[:0]
	last := []byte(r.lastKey)
	rest := chunk[chunkHeader:]
	for k := range ChunkEntries(chunk) {
		key, _, after, ok := cutEntry(rest)
		switch {
		case !ok:
			return fmt.Errorf("%w: truncated entry", errChunk)
		case (k > 0 || r.begun) && string(key) <= string(last):
			return fmt.Errorf("%w: key %.40q is out of order after %.40q", errChunk, key, last)
		case tagged && (len(key) == 0 || key[0] > secondTreeTag[0]):
			return fmt.Errorf("%w: key %.40q belongs to neither tree", errChunk, key)
		}
		r.keys = append(r.keys, key...)
		last = key
		rest = after
	}
	if len(rest) > 0 {
		return fmt.Errorf("%w: %d trailing bytes after the entries", errChunk, len(rest))
	}
	return nil
}
