package mvcctest

import (
	"bytes"
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Space implements mvcc.Space in memory. The zero value is an empty key space.
type Space struct {
	btree.Map[string, []byte]
	Failure error // result of Err
}

// Ascend implements mvcc.Reader.
func (s *Space) Ascend(from, to string, visit func(key string, value []byte) bool) {
	s.Map.Ascend(from, func(key string, value []byte) bool { return key < to && visit(key, value) })
}

// Count implements mvcc.Reader.
func (s *Space) Count(from, to string) (n int) {
	s.Ascend(from, to, func(string, []byte) bool {
		n++
		return true
	})
	return n
}

// Err implements mvcc.Reader.
func (s *Space) Err() error { return s.Failure }

// Set implements mvcc.Space.
func (s *Space) Set(key string, value []byte) { s.Map.Set(key, bytes.Clone(value)) }

// SetKnown implements mvcc.Space.
func (s *Space) SetKnown(key string, value []byte, _ bool) { s.Set(key, value) }

// Insert implements mvcc.Space.
func (s *Space) Insert(key, value []byte) { s.Set(string(key), value) }

// Copy implements mvcc.Space.
func (s *Space) Copy(key []byte, from mvcc.Source) {
	value, _ := s.Get(from.Key)
	s.Insert(key, value)
}

// Delete implements mvcc.Space.
func (s *Space) Delete(key string) { s.Map.Delete(key) }

// DeleteKnown implements mvcc.Space.
func (s *Space) DeleteKnown(key []byte) { s.Delete(string(key)) }

// DeletePrefix implements mvcc.Space.
func (s *Space) DeletePrefix(prefix string) {
	for _, key := range s.Keys() {
		if strings.HasPrefix(key, prefix) {
			s.Delete(key)
		}
	}
}
