package connect

import (
	"context"
	"errors"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// MasterMembership returns the membership and health according to the master. Health is not nil.
// Both are empty for the OCaml Arakoon.
func MasterMembership(ctx context.Context, c *client.Client) (*clusterinfo.Membership, error) {
	// Any node responds to Members, so a linearizable read must locate the master first.
	_, err := c.Admin().Features(ctx)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, err
	}
	m, err := c.Admin().Members(ctx, "")
	if errors.Is(err, client.ErrRefused) {
		return &clusterinfo.Membership{Health: &clusterinfo.Health{}}, nil
	}
	return m, err
}
