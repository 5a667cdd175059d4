package scale

import (
	"context"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// behind says how many instances a node has to apply until it has what another
// one had committed a moment before.
func behind(ctx context.Context, c *localcluster.Cluster, name, master string) (int64, error) {
	m, err := c.Brief(ctx, master)
	if err != nil {
		return 0, err
	}
	p, err := c.Brief(ctx, name)
	if err != nil {
		return 0, err
	}
	return int64(m.Commit) - int64(p.Applied), nil
}

// others are the nodes besides one.
func others(c *localcluster.Cluster, name string) []string {
	var names []string
	for _, n := range c.Names() {
		if n != name {
			names = append(names, n)
		}
	}
	return names
}

// collapse makes a node drop what its log need not keep, but so many segments.
func collapse(ctx context.Context, c *localcluster.Cluster, name string, leave int) (int, error) {
	conn, err := load.Dial(ctx, c.Dialer(), c.Address(name), c.Config().ClusterID)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return conn.Collapse(leave)
}
