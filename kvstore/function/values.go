package function

import (
	"encoding/json"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Get reads the value of key as JSON. An absent key gives the zero value and false.
func Get[T any](tx Tx, key string) (value T, found bool, err error) {
	stored := tx.Get(key)
	if stored.Some && json.Unmarshal(stored.Bytes, &value) != nil {
		return value, true, fmt.Errorf("the value of %s is not JSON of the type that is wanted", command.QuoteShort(key))
	}
	return value, stored.Some, nil
}

// Set stores value under key as JSON.
func Set(tx Tx, key string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("the value for %s can't be written as JSON", command.QuoteShort(key))
	}
	tx.Set(key, b)
	return nil
}

// Prefix returns the entries whose keys begin with prefix, ascending, limit at most (limit < 0: all).
func Prefix(tx Tx, prefix string, limit int) []command.Entry {
	first, last := command.PrefixBounds(prefix)
	return tx.Range(first, last, limit)
}
