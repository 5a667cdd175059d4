package function

import (
	"encoding/json"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Get reads the value of key and decodes it as JSON. If the key does not exist, it returns the zero
// value and false. It returns an error if the value cannot be decoded into a T.
func Get[T any](tx Tx, key string) (value T, found bool, err error) {
	stored := tx.Get(key)
	if stored.Some && json.Unmarshal(stored.Bytes, &value) != nil {
		// This text must never change, because the errors of user functions are hashed and compared
		// across nodes.
		return value, true, fmt.Errorf("the value of %s is not JSON of the type that is wanted", command.QuoteShort(key))
	}
	return value, stored.Some, nil
}

// Set encodes value as JSON and stores it under key. It returns an error if value cannot be
// encoded.
func Set(tx Tx, key string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		// This text must never change, because the errors of user functions are hashed and compared
		// across nodes.
		return fmt.Errorf("the value for %s can't be written as JSON", command.QuoteShort(key))
	}
	tx.Set(key, b)
	return nil
}

// Prefix returns at most limit entries whose keys start with prefix, in ascending order. A negative
// limit means no limit.
func Prefix(tx Tx, prefix string, limit int) []command.Entry {
	first, last := command.PrefixBounds(prefix)
	return tx.Range(first, last, limit)
}
