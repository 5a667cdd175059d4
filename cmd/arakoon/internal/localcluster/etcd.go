package localcluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// OpenToEtcd enables revisions if the nodes have ports for etcd's clients, and returns the lines that point
// etcdctl at them; "" without such ports. It tries until ctx ends, since the nodes first agree on a version.
func (c *Cluster) OpenToEtcd(ctx context.Context) (usage string, err error) {
	var endpoints []string
	for _, n := range c.Config().Nodes {
		if n.EtcdPort != 0 {
			endpoints = append(endpoints, fmt.Sprint("127.0.0.1:", n.EtcdPort))
		}
	}
	if len(endpoints) == 0 {
		return "", nil
	}
	own, err := client.New(c.ClientConfig())
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, own.Close()) }()
	for err = own.EnableFeature(ctx, command.FeatureRevisions); err != nil && ctx.Err() == nil; err = own.EnableFeature(ctx, command.FeatureRevisions) {
		time.Sleep(50 * time.Millisecond)
	}
	usage = "etcd's clients have keys of their own:\n\n  export ETCDCTL_ENDPOINTS=" + strings.Join(endpoints, ",") + "\n"
	if t := &c.Config().TLS; t.CA != "" {
		usage += fmt.Sprintf("  export ETCDCTL_CACERT=%s ETCDCTL_CERT=%s ETCDCTL_KEY=%s\n", t.CA, t.Cert, t.Key)
	}
	return usage + "  etcdctl put colour blue\n\n", err
}
