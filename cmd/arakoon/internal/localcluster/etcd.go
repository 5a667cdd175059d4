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

// EnableEtcd enables the cluster's etcd key space (the "revisions" feature) and returns
// instructions for connecting with etcdctl. If no node has an etcd port, it does nothing and
// returns "". It retries until ctx is done, because the nodes must first agree on a protocol
// version.
func (c *Cluster) EnableEtcd(ctx context.Context) (usage string, err error) {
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
	usage = "etcd clients use a separate key space:\n\n  export ETCDCTL_ENDPOINTS=" + strings.Join(endpoints, ",") + "\n"
	if t := &c.Config().TLS; t.CA != "" {
		usage += fmt.Sprintf("  export ETCDCTL_CACERT=%s ETCDCTL_CERT=%s ETCDCTL_KEY=%s\n", t.CA, t.Cert, t.Key)
	}
	return usage + "  etcdctl put colour blue\n\n", err
}
