package harness

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Call retries an idempotent request to the native port until it succeeds.
func (c *Operator) Call(name string, request func(context.Context, *client.Client) error) {
	c.t.Helper()
	cl := c.NewClient()
	defer func() { _ = cl.Close() }()
	c.WaitFor(name, func(ctx context.Context) error { return request(ctx, cl) })
}

// EtcdClient is a client of the etcd port of one node.
type EtcdClient struct {
	pb.KVClient
	pb.LeaseClient
}

// CallEtcd retries a request to the etcd port until it succeeds. It tries the nodes in turn.
func (c *Operator) CallEtcd(name string, request func(context.Context, EtcdClient) error) {
	c.t.Helper()
	attempts := 0
	c.WaitFor(name, func(ctx context.Context) error {
		node := c.Names()[attempts%len(c.Names())]
		attempts++
		conn, err := DialEtcd(c.Cluster, node)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		return request(ctx, EtcdClient{pb.NewKVClient(conn), pb.NewLeaseClient(conn)})
	})
}

// ReadPlain returns the plain keys that begin with prefix, and their values.
func (c *Operator) ReadPlain(prefix string) map[string]string {
	c.t.Helper()
	entries := map[string]string{}
	c.Call("a scan of the plain keys", func(ctx context.Context, cl *client.Client) error {
		clear(entries)
		for entry, err := range cl.Scan(ctx, client.Prefix(prefix)) {
			if err != nil {
				return err
			}
			entries[entry.Key] = string(entry.Value)
		}
		return nil
	})
	return entries
}

// ReadEtcd returns all keys of the etcd key space, and their values.
func (c *Operator) ReadEtcd() map[string]string {
	c.t.Helper()
	entries := map[string]string{}
	c.CallEtcd("a read of the etcd keys", func(ctx context.Context, cl EtcdClient) error {
		response, err := cl.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		for _, kv := range response.GetKvs() {
			entries[string(kv.Key)] = string(kv.Value)
		}
		return err
	})
	return entries
}

// Differences describes the first few keys in which two maps differ, or returns "".
func Differences(want, got map[string]string) string {
	var found []string
	for key, value := range want {
		if actual, ok := got[key]; !ok {
			found = append(found, key+" is missing")
		} else if actual != value {
			found = append(found, fmt.Sprintf("%s is %.40q instead of %.40q", key, actual, value))
		}
	}
	for key := range got {
		if _, ok := want[key]; !ok {
			found = append(found, key+" is unexpected")
		}
	}
	if len(found) == 0 {
		return ""
	}
	slices.Sort(found)
	return fmt.Sprintf("%d keys differ: %s", len(found), strings.Join(found[:min(len(found), 10)], ", "))
}

// DialEtcd returns a connection to the etcd port of a node, which the caller must close.
func DialEtcd(c *localcluster.Cluster, name string) (*grpc.ClientConn, error) {
	node := c.Config().Node(name)
	return DialEtcdAddress(c.Dialer(), name, fmt.Sprintf("%s:%d", node.IPs[0], node.EtcdPort))
}

// DialEtcdAddress is like [DialEtcd], but uses the certificate of the given dialer.
func DialEtcdAddress(dialer certs.Dialer, name, address string) (*grpc.ClientConn, error) {
	// If the cluster uses TLS, the dialer adds it without the knowledge of gRPC.
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return dialer.Dial(ctx, name, address)
	}
	return grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial))
}
