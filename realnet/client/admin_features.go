package client

import (
	"context"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// EnableFeature permanently enables the named cluster feature. It has no effect if the feature is
// already enabled. The caller must have the admin role on all keys.
//
// It returns [ErrRefused] if the feature does not exist, or if any node runs a version that does
// not support it.
func (a Admin) EnableFeature(ctx context.Context, name string) error {
	_, err := a.client.update(ctx, command.EnableFeature{Name: name}, name)
	return err
}

// Features returns the names of the enabled features in ascending order.
func (a Admin) Features(ctx context.Context, opts ...ReadOption) ([]string, error) {
	reply, err := a.client.query(ctx, command.ListFeatures{}, "", opts)
	if err != nil {
		return nil, err
	}
	return reply.Keys, nil
}
