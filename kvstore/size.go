package kvstore

import (
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// EachSize calls visit for each key that has the prefix and is not less than from, in ascending order, until visit
// returns false. It reads the etcd key space if etcd is true, and finds no key if that key space is disabled.
//
// bytes is the length of the key and its current value. For an etcd key, it includes about ten bytes of metadata.
// EachSize reads no large values, adds no pages to the cache, and does not check permissions.
func (v *View) EachSize(etcd bool, prefix, from string, visit func(key string, bytes int64) bool) error {
	memtable, b, tag := v.memtable, v.base, ""
	if etcd && v.mvcc == nil {
		return nil
	} else if etcd {
		memtable, b, tag = v.mvcc, v.base.second(), mvcc.CurrentKey("")
	}
	c := newCursor(b, memtable)
	if b.root != nil {
		c.tree.c = b.root.Scanner()
	}
	c.seek(tag + max(prefix, from))
	prefix = tag + prefix
	inside := func(key string) bool { return strings.HasPrefix(key, prefix) }
	return v.countFailure(walkKeys(&c, inside, -1, func(stored string) bool {
		key := stored[len(tag):]
		return visit(key, int64(len(key)+c.valueLen()))
	}))
}

// MeasureData implements core.View. It adds up the sizes of EachSize for both key spaces. A position is a key,
// preceded by 0 for the native key space or 1 for the etcd key space.
func (v *View) MeasureData(from []byte, keys int) (bytes int64, next []byte, err error) {
	if from == nil {
		from = []byte{0}
	}
	space := from[0]
	err = v.EachSize(space == 1, "", string(from[1:]), func(key string, size int64) bool {
		if keys == 0 {
			next = append([]byte{space}, key...)
			return false
		}
		keys--
		bytes += size
		return true
	})
	if next == nil && space == 0 {
		next = []byte{1}
	}
	return bytes, next, err
}

// AddsData implements core.View. An update adds data if any of its steps or branches may create a key or lengthen a
// value. That includes every call of a user function.
func (v *View) AddsData(update []byte) bool {
	u, err := command.Decode(update)
	return err == nil && grows(u, v)
}

// lengthens reports whether setting a native key would create it or lengthen its value. It returns true if v is nil or
// the read fails.
func (v *View) lengthens(key string, value []byte) bool {
	if v == nil {
		return true
	}
	stored, found, err := v.find(key)
	return v.countFailure(err) != nil || !found || len(value) > stored.Len()
}
