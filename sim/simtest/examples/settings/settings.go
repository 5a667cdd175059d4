// Package settings is a recipe: a configuration that several people edit, and that programs follow.
//
// It is one value with a version. An editor reads it, changes it, and writes it back only if it is still what
// was read; else the editor begins again (optimistic concurrency). A program watches the key, and so sees every
// version in order, whatever fails.
package settings

import (
	"context"
	"encoding/json"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

const key = "settings"

// Settings is the configuration.
type Settings struct {
	Version int // rises by one with each edit
	Values  map[string]string
}

// Edit applies change to the newest settings. It tries until that is stored or ctx ends. After an unknown
// outcome change is applied again, maybe to its own result: let it set values, not add to them.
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

// prepare returns the stored value, and what change makes of it.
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

// Follow calls use with the present settings and then with each later version, until ctx ends. A program that
// was cut off for very long goes on with the newest one.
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
