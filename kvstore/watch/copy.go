package watch

import (
	"maps"
	"strings"
)

// Copy holds what a prefix holds, kept up to date by the batches of a watch. The zero Copy is ready. It is
// not safe for concurrent use.
type Copy struct {
	// Entries is exactly what the prefix held at Place; nil until the first content is complete. While
	// content arrives anew, both stay as they were.
	Entries map[string][]byte
	Place   ResumeToken

	arriving map[string][]byte // content that is not complete yet
}

// Apply takes in the next batch, and reports whether Entries has been changed or replaced.
func (c *Copy) Apply(b Batch) (changed bool) {
	if b.Reset || c.Entries == nil && c.arriving == nil {
		c.arriving = map[string][]byte{}
	}
	if c.arriving == nil {
		apply(c.Entries, b.Changes)
		c.Place = b.Place
		return len(b.Changes) > 0
	}
	apply(c.arriving, b.Changes)
	if !b.Place.Partial {
		c.Entries = c.arriving
		c.Place = b.Place
		c.arriving = nil
	}
	return !b.Place.Partial
}

func apply(entries map[string][]byte, changes []Change) {
	for _, c := range changes {
		switch c.Kind {
		case Set:
			entries[c.Key] = c.Value
		case Delete:
			delete(entries, c.Key)
		case DeletePrefix:
			maps.DeleteFunc(entries, func(key string, _ []byte) bool { return strings.HasPrefix(key, c.Key) })
		}
	}
}
