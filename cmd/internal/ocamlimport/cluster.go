package ocamlimport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// UnfinishedKey marks an incomplete import. It is written before the first imported key, and
// deleted after all keys have been read back and verified.
const UnfinishedKey = "arakoon cluster import has not finished"

// Cluster imports data into a running cluster.
type Cluster struct {
	Client   *client.Client
	Timeout  time.Duration // timeout for each request
	Progress Progress
}

// CheckEmpty returns an error if the cluster contains any keys.
func (c *Cluster) CheckEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	keys, err := c.Client.KeyCount(ctx)
	if err != nil || keys == 0 {
		return err
	}
	// The error from Exists is ignored, because the result only selects the error message.
	if unfinished, _ := c.Client.Exists(ctx, UnfinishedKey); unfinished {
		return fmt.Errorf("the cluster holds %d keys from an import that has not finished. Next: remove all keys with arakoon delete --prefix '' --yes and run the import again", keys)
	}
	return fmt.Errorf("the cluster holds %d keys, but an import requires an empty cluster. Next: check that --into refers to the new cluster and that the old cluster is stopped", keys)
}

// Import writes content to the cluster, which must be empty, and verifies it by reading it back.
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
			return fmt.Errorf("the import failed after storing %d of %d keys: %w", w.Stored, content.Keys, err)
		}
	}
	return nil
}

func (c *Cluster) store(ctx context.Context, w *bulk.Writer, content *Content) error {
	err := content.Entries(ctx, func(key string, value []byte) error {
		c.Progress.report(int64(w.Added()), "stored %d of %d keys", w.Stored, content.Keys)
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
			c.Progress.report(keys, "read back %d of %d keys", keys, content.Keys)
		}
	}
	if sum.String() != content.SHA256 {
		return errors.New("the data read back differs from the imported data, possibly because another client wrote to the cluster. Next: stop all other clients and repeat the import")
	}
	return nil
}
