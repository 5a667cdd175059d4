//go:build e2e && linux

package recovery

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// contents holds the keys and values of both key spaces.
type contents struct{ plain, etcd map[string]string }

func newContents() contents {
	return contents{plain: map[string]string{}, etcd: map[string]string{}}
}

func (c contents) clone() contents {
	return contents{plain: maps.Clone(c.plain), etcd: maps.Clone(c.etcd)}
}

// marker returns a value that identifies its key, and that a search can find in the nodes' files.
func marker(key string) string { return "<value of " + key + ">" }

// numbered returns the name of a key that setEach or fill writes.
func numbered(prefix string, i int) string { return fmt.Sprintf("%s%06d", prefix, i) }

// call retries an idempotent request to the native port until it succeeds.
func (c *cluster) call(name string, request func(context.Context, *client.Client) error) {
	c.t.Helper()
	cl := c.newClient()
	defer cl.Close()
	c.waitFor(name, func(ctx context.Context) error { return request(ctx, cl) })
}

// set sets a plain key.
func (c *cluster) set(key, value string) {
	c.t.Helper()
	c.call("an update of "+key, func(ctx context.Context, cl *client.Client) error { return cl.Set(ctx, key, []byte(value)) })
	c.want.plain[key] = value
}

// setEach sets count plain keys to their markers. Each update has its own instance.
func (c *cluster) setEach(prefix string, count int) {
	c.t.Helper()
	for i := range count {
		key := numbered(prefix, i)
		c.set(key, marker(key))
	}
}

// fill sets count plain keys to their markers, in one instance.
func (c *cluster) fill(prefix string, count int) {
	c.t.Helper()
	batch := client.NewSequence()
	for i := range count {
		key := numbered(prefix, i)
		batch.Set(key, []byte(marker(key)))
		c.want.plain[key] = marker(key)
	}
	c.call("a batch of updates", func(ctx context.Context, cl *client.Client) error { return cl.Apply(ctx, batch) })
}

// etcdClient is a client of the etcd port of one node.
type etcdClient struct {
	pb.KVClient
	pb.LeaseClient
}

// callEtcd retries a request to the etcd port until it succeeds. It tries the nodes in turn.
func (c *cluster) callEtcd(name string, request func(context.Context, etcdClient) error) {
	c.t.Helper()
	attempts := 0
	c.waitFor(name, func(ctx context.Context) error {
		node := c.Config().Nodes[attempts%len(c.Names())]
		attempts++
		// If the cluster uses TLS, the dialer adds it without the knowledge of gRPC.
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			return c.Dialer().Dial(ctx, node.Name, address)
		}
		conn, err := grpc.NewClient(fmt.Sprintf("passthrough:///%s:%d", node.IPs[0], node.EtcdPort),
			grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial))
		if err != nil {
			return err
		}
		defer conn.Close()
		return request(ctx, etcdClient{pb.NewKVClient(conn), pb.NewLeaseClient(conn)})
	})
}

// put sets a key of the etcd key space, and returns the header of the response.
func (c *cluster) put(key, value string) (header *pb.ResponseHeader) {
	c.t.Helper()
	c.callEtcd("a put of "+key, func(ctx context.Context, cl etcdClient) error {
		response, err := cl.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
		header = response.GetHeader()
		return err
	})
	c.want.etcd[key] = value
	return header
}

// readPlain returns the plain keys that begin with prefix, and their values.
func (c *cluster) readPlain(prefix string) map[string]string {
	c.t.Helper()
	entries := map[string]string{}
	c.call("a scan of the plain keys", func(ctx context.Context, cl *client.Client) error {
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

func (c *cluster) readEtcd() map[string]string {
	c.t.Helper()
	entries := map[string]string{}
	c.callEtcd("a read of the etcd keys", func(ctx context.Context, cl etcdClient) error {
		response, err := cl.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		for _, kv := range response.GetKvs() {
			entries[string(kv.Key)] = string(kv.Value)
		}
		return err
	})
	return entries
}

// requireData checks that the cluster accepts updates, and that both key spaces contain exactly the
// expected data.
func (c *cluster) requireData() {
	c.t.Helper()
	c.set("writable", "1")
	require.Empty(c.t, differences(c.want.plain, c.readPlain("")), "plain keys")
	require.Empty(c.t, differences(c.want.etcd, c.readEtcd()), "etcd keys")
}

// requireHealed checks that all nodes become healthy voters with the expected data.
func (c *cluster) requireHealed() {
	c.t.Helper()
	c.waitHealthy()
	c.requireData()
	c.waitEqual()
	require.NoError(c.t, c.Failed())
}

// waitEqual waits until all nodes have applied the same updates and have the same digest.
func (c *cluster) waitEqual() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), c.timeout)
	defer cancel()
	_, err := c.WaitEqual(ctx)
	require.NoError(c.t, err)
}

// differences describes the first few keys in which two maps differ, or returns "".
func differences(want, got map[string]string) string {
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
