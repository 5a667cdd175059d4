package oracle

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Hashed scans states as [kvstore.View.Scan] does. States of one run hold mostly the
// same entries: a value that was seen under its key is compared, not hashed again.
// Never ranged over.
type DigestCache map[string]cachedDigest

type cachedDigest struct {
	value  []byte
	digest kvstore.Digest
}

// Scan reads all entries of a state, and their digest.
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
