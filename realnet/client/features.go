package client

import (
	"context"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// FeatureRevisions is the feature that adds the key space of etcd's clients.
const FeatureRevisions = command.FeatureRevisions

// EnableFeature turns a feature of the cluster on for good, unless it is on. It needs the role admin on all
// keys. ErrRefused if there is no such feature, or while a node runs a build that is too old for it.
func (c *Client) EnableFeature(ctx context.Context, name string) error {
	_, err := c.update(ctx, command.EnableFeature{Name: name}, name)
	return err
}

// Features returns the names of the features that are on, ascending.
func (c *Client) Features(ctx context.Context, opts ...ReadOption) ([]string, error) {
	reply, err := c.query(ctx, command.ListFeatures{}, "", opts)
	if err != nil {
		return nil, err
	}
	return reply.Keys, nil
}
