package oracle

import (
	"bytes"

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

// Scan returns the number of entries in v and their combined digest, like [kvstore.View.Scan].
func (h DigestCache) Scan(v *kvstore.View) (entries uint64, content kvstore.Digest, err error) {
	err = v.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		seen, known := h[key]
		if !known || !bytes.Equal(seen.value, value) {
			seen.value = append(seen.value[:0], value...)
			seen.digest, _ = tree.EntryDigest(nil, key, value)
			h[key] = seen
		}
		content = content.Add(seen.digest)
		entries++
	})
	return entries, content, err
}
