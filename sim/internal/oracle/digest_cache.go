package oracle

import (
	"bytes"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// DigestCache caches the digest of the last value seen for each key. The states of one run contain
// mostly the same entries, and comparing a value is cheaper than hashing it again. The map is never
// iterated.
type DigestCache map[string]cachedDigest

type cachedDigest struct {
	value  []byte
	digest kvstore.Digest
}

// digest returns the digest of an entry, which it computes with hash unless it is cached.
func (h DigestCache) digest(key string, value []byte,
	hash func([]byte, string, []byte) (kvstore.Digest, []byte)) kvstore.Digest {
	seen, known := h[key]
	if !known || !bytes.Equal(seen.value, value) {
		seen.value = append(seen.value[:0], value...)
		seen.digest, _ = hash(nil, key, value)
		h[strings.Clone(key)] = seen
	}
	return seen.digest
}

// Scan returns the number of entries in v and their combined digest, like [kvstore.View.Scan].
func (h DigestCache) Scan(v *kvstore.View) (entries uint64, content kvstore.Digest, err error) {
	err = v.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		content = content.Add(h.digest(key, value, tree.EntryDigest))
		entries++
	})
	return entries, content, err
}

// scanMVCC returns the encoded count and digest of all entries in the MVCC store, including old
// revisions. It returns nil if the MVCC store is disabled. A cache must not be used for both key spaces.
func (h DigestCache) scanMVCC(v *kvstore.View) ([]byte, error) {
	r := v.MVCC()
	if r == nil {
		return nil, nil
	}
	var all tree.Totals
	r.Ascend("", "\xff", func(key string, value []byte) bool {
		all = tree.Totals{Keys: all.Keys + 1, Sum: all.Sum.Add(h.digest(key, value, tree.SecondEntryDigest))}
		return true
	})
	return appendTotals(nil, all.Keys, all.Sum), r.Err()
}
