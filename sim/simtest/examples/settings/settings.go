// Package settings is an example of a shared configuration that several clients edit and watch
// concurrently.
//
// The configuration is stored as a single value with a version number. Editors use optimistic
// concurrency control: they read the value, modify it, and write it back only if it has not changed
// in the meantime, retrying otherwise. Readers watch the key, so they see the versions in order
// even when nodes or connections fail.
package settings

import (
	"context"
	"encoding/json"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

const key = "settings"

// Settings is one version of the shared configuration.
type Settings struct {
	Version int // incremented by each edit
	Values  map[string]string
}

// Edit applies change to the latest settings and stores the result. It retries until the write
// succeeds, and returns an error if the settings cannot be read, for example because ctx is done.
//
// The change function must be idempotent. After a write with an unknown outcome, it is called
// again, possibly on its own result.
func Edit(ctx context.Context, c *client.Client, change func(values map[string]string)) error {
	for ; ; time.Sleep(20 * time.Millisecond) {
		read, edited, err := prepare(ctx, c, change)
		if err != nil {
			return err
		}
		if before, err := c.TestAndSet(ctx, key, read, edited); err == nil && before.Equal(read) {
			return nil
		}
	}
}

// prepare reads the stored settings. It returns their current encoding and the encoding after
// applying change.
func prepare(ctx context.Context, c *client.Client, change func(map[string]string)) (read, edited client.Option, err error) {
	stored, err := c.MultiGetOption(ctx, []string{key})
	if err != nil {
		return read, edited, err
	}
	s, err := decode(stored[0].Bytes)
	if err != nil {
		return read, edited, err
	}
	s.Version++
	change(s.Values)
	text, err := json.Marshal(s)
	return stored[0], client.Some(text), err
}

// Follow calls use with the current settings, and then with each later version, until ctx is done.
// After a very long disconnection, it skips ahead to the latest version.
func Follow(ctx context.Context, c *client.Client, use func(Settings)) error {
	for batch, err := range c.Watch(ctx, key, client.ResumeToken{}) {
		if err != nil {
			return err
		}
		for _, change := range batch.Changes {
			if s, err := decode(change.Value); err == nil && change.Key == key {
				use(s)
			}
		}
	}
	return nil
}

func decode(value []byte) (Settings, error) {
	s := Settings{Values: map[string]string{}}
	if len(value) == 0 {
		return s, nil
	}
	err := json.Unmarshal(value, &s)
	return s, err
}
