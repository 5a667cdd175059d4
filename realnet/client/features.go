package client

import (
	"context"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// FeatureRevisions is the name of the feature that enables the etcd key space.
const FeatureRevisions = command.FeatureRevisions

// EnableFeature permanently enables the named cluster feature. It has no effect if the feature is
// already enabled. The caller must have the admin role on all keys.
//
// It returns [ErrRefused] if the feature does not exist, or if any node runs a version that does
// not support it.
func (c *Client) EnableFeature(ctx context.Context, name string) error {
	_, err := c.update(ctx, command.EnableFeature{Name: name}, name)
	return err
}

// Features returns the names of the enabled features in ascending order.
func (c *Client) Features(ctx context.Context, opts ...ReadOption) ([]string, error) {
	reply, err := c.query(ctx, command.ListFeatures{}, "", opts)
	if err != nil {
		return nil, err
	}
	return reply.Keys, nil
}
