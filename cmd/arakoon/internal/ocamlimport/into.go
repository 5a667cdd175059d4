package ocamlimport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/bulk"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// UnfinishedKey is in a cluster from before the first imported key until all were read back.
const UnfinishedKey = "arakoon import has not finished"

// Cluster is a cluster that runs.
type Cluster struct {
	Client   *client.Client
	Timeout  time.Duration // for each request
	Progress Progress
}

// CheckEmpty refuses a cluster that holds keys.
func (c *Cluster) CheckEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	keys, err := c.Client.KeyCount(ctx)
	if err != nil || keys == 0 {
		return err
	}
	if unfinished, _ := c.Client.Exists(ctx, UnfinishedKey); unfinished { // only the advice depends on it
		return fmt.Errorf("the cluster holds %d keys, and an import into it has not finished; remove all of them (arakoon delete-prefix ''), and import again", keys)
	}
	return fmt.Errorf("the cluster holds %d keys, and only an empty one takes an import; if it is the old one, stop it first", keys)
}

// Import stores a content in the cluster, which must be empty, and reads it back.
func (c *Cluster) Import(ctx context.Context, content *Content) error {
	if err := c.CheckEmpty(ctx); err != nil {
		return err
	}
	w := &bulk.Writer{Client: c.Client, Timeout: c.Timeout}
	for _, phase := range []func() error{
		func() error { return w.Apply(ctx, client.NewSequence().Set(UnfinishedKey, nil)) },
		func() error { return c.store(ctx, w, content) },
		func() error { return c.readBack(ctx, content) },
		func() error { return w.Apply(ctx, client.NewSequence().Replace(UnfinishedKey, client.Option{})) },
	} {
		if err := phase(); err != nil {
			return fmt.Errorf("the import has not finished, with %d of %d keys stored: %w", w.Stored, content.Keys, err)
		}
	}
	return nil
}

func (c *Cluster) store(ctx context.Context, w *bulk.Writer, content *Content) error {
	err := content.Entries(ctx, func(key string, value []byte) error {
		c.Progress.tell(int64(w.Added()), "stored %d of %d keys", w.Stored, content.Keys)
		return w.Set(ctx, key, bytes.Clone(value))
	})
	if err != nil {
		return err
	}
	return w.Flush(ctx)
}

func (c *Cluster) readBack(ctx context.Context, content *Content) error {
	sum := newEntryHash()
	keys := int64(0)
	for entry, err := range c.Client.Scan(ctx, client.All()) {
		if err != nil {
			return err
		}
		if entry.Key != UnfinishedKey {
			sum.writeEntry(entry.Key, entry.Value)
			keys++
			c.Progress.tell(keys, "read back %d of %d keys", keys, content.Keys)
		}
	}
	if sum.String() != content.SHA256 {
		return errors.New("the cluster holds something else than was stored: keep other clients away until the import has ended")
	}
	return nil
}
