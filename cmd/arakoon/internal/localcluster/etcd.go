package localcluster

import (
	"context"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// EnableEtcd enables the etcd key space (the "revisions" feature) of a cluster that does not have the
// option enable_etcd. It retries until ctx is done, because the nodes must first agree on a protocol
// version.
func (c *Cluster) EnableEtcd(ctx context.Context) (err error) {
	own, err := client.New(c.ClientConfig())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Close()) }()
	for {
		err := own.EnableFeature(ctx, command.FeatureRevisions)
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}
