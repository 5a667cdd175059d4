package client

import (
	"maps"
	"strings"
)

// Copy is a local replica of the keys under a watched prefix. It is kept up to date by applying the
// batches of a watch. The zero Copy is ready to use with a watch that starts from the zero
// ResumeToken. A Copy is not safe for concurrent use.
type Copy struct {
	// Entries holds the keys and values under the prefix, as of ResumeToken. It
	// is nil until the initial contents have been received completely. If the server sends the
	// contents again, Entries and ResumeToken keep their old values until that transfer completes.
	Entries map[string][]byte
	// ResumeToken is the position of Entries in the log. A watch that starts from it continues
	// with the next change.
	ResumeToken ResumeToken

	arriving map[string][]byte // entries received so far in an incomplete transfer of the contents
}

// Apply applies the next batch of the watch, and reports whether Entries was modified or replaced.
func (c *Copy) Apply(b Batch) (changed bool) {
	if !b.Content && !b.ResumeToken.Partial {
		// Only a batch with contents completes a transfer. If a transfer is still in progress, its watch
		// has ended, and b is from a new watch that has resumed from c.ResumeToken. Completing the transfer
		// with b would drop the entries that had not arrived yet.
		c.arriving = nil
	}
	if b.Reset || c.Entries == nil && c.arriving == nil {
		c.arriving = map[string][]byte{}
	}
	if c.arriving == nil {
		applyChanges(c.Entries, b.Changes)
		c.ResumeToken = b.ResumeToken
		return len(b.Changes) > 0
	}
	applyChanges(c.arriving, b.Changes)
	if !b.ResumeToken.Partial {
		c.Entries = c.arriving
		c.ResumeToken = b.ResumeToken
		c.arriving = nil
	}
	return !b.ResumeToken.Partial
}

func applyChanges(entries map[string][]byte, changes []Change) {
	for _, c := range changes {
		switch c.Kind {
		case ChangeSet:
			entries[c.Key] = c.Value
		case ChangeDelete:
			delete(entries, c.Key)
		case ChangeDeletePrefix:
			maps.DeleteFunc(entries, func(key string, _ []byte) bool { return strings.HasPrefix(key, c.Key) })
		}
	}
}
