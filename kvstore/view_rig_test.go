package kvstore

import (
	"cmp"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Get returns the value of key.
func (v *View) Get(key string) (value []byte, found bool, err error) {
	stored, found, err := v.find(key)
	if !found || err != nil {
		return nil, false, v.countFailure(err)
	}
	value, err = stored.Read()
	return value, err == nil, v.countFailure(err)
}

// Descend calls fn for the last limit entries between low and high, in descending order. A negative
// limit means no limit. If Descend returns an error, fn may already have been called for earlier
// entries.
func (v *View) Descend(high, low command.Bound, limit int, fn func(key string, value []byte)) error {
	var failed error
	err := descend(v.memtable, v.base, high, low, limit, readingVisitor(fn, &failed))
	return v.countFailure(cmp.Or(err, failed))
}

// Check reads all entries and verifies that they are in order and that their number matches
// KeyCount.
func (v *View) Check() error {
	count := 0
	last := ""
	wrong := ""
	err := v.Ascend(command.Open(), command.Open(), -1, func(key string, _ []byte) {
		if count > 0 && key <= last && wrong == "" {
			wrong = fmt.Sprintf("key %q is out of order after %q", key, last)
		}
		count++
		last = key
	})
	if err != nil {
		return err
	}
	expected, err := v.KeyCount()
	switch {
	case err != nil:
		return err
	case wrong != "":
		return fmt.Errorf("kvstore: %s", wrong)
	case count != expected:
		return fmt.Errorf("kvstore: scan found %d entries, but the key count is %d", count, expected)
	}
	return nil
}

// maxScratch is a size, in bytes, that is well above that of the hash buffer (chainBuffer).
const maxScratch = 64 << 10
