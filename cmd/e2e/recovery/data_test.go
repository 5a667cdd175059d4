//go:build e2e && linux

package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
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

// set sets a plain key.
func (c *cluster) set(key, value string) {
	c.t.Helper()
	c.Call("an update of "+key, func(ctx context.Context, cl *client.Client) error { return cl.Set(ctx, key, []byte(value)) })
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
	c.Call("a batch of updates", func(ctx context.Context, cl *client.Client) error { return cl.Apply(ctx, batch) })
}

// put sets a key of the etcd key space, and returns the header of the response.
func (c *cluster) put(key, value string) (header *pb.ResponseHeader) {
	c.t.Helper()
	c.CallEtcd("a put of "+key, func(ctx context.Context, cl harness.EtcdClient) error {
		response, err := cl.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
		header = response.GetHeader()
		return err
	})
	c.want.etcd[key] = value
	return header
}

// requireData checks that the cluster accepts updates, and that both key spaces contain exactly the
// expected data.
func (c *cluster) requireData() {
	c.t.Helper()
	c.set("writable", "1")
	require.Empty(c.t, harness.Differences(c.want.plain, c.ReadPlain("")), "plain keys")
	require.Empty(c.t, harness.Differences(c.want.etcd, c.ReadEtcd()), "etcd keys")
}

// requireHealed checks that all nodes become healthy voters with the expected data.
func (c *cluster) requireHealed() {
	c.t.Helper()
	c.WaitHealthy()
	c.requireData()
	c.waitEqual()
	require.NoError(c.t, c.Failed())
}

// waitEqual waits until all nodes have applied the same updates and have the same digest.
func (c *cluster) waitEqual() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), c.Timeout)
	defer cancel()
	_, err := c.WaitEqual(ctx)
	require.NoError(c.t, err)
}

// killWithEqualLogs kills all nodes once each has written every chosen entry to its log. Neither an acknowledgement
// nor waitEqual implies that, because any node, even the master, can apply an entry that only the others have written.
func (c *cluster) killWithEqualLogs() {
	c.t.Helper()
	c.waitEqual()
	for _, node := range c.Names() {
		applied := c.BriefStatus(node).Applied
		c.WaitFor(node+" to write its log", func(context.Context) error {
			var log struct{ Segments []struct{ Last uint64 } }
			out, _ := c.Run("node", "inspect", "log", "--node", node, "-o", "json")
			if err := json.Unmarshal([]byte(out), &log); err != nil {
				return fmt.Errorf("%w in %q", err, out)
			}
			for _, segment := range log.Segments {
				if segment.Last >= applied {
					return nil
				}
			}
			return fmt.Errorf("instance %d is not in %s", applied, out)
		})
	}
	c.KillNodes(c.Names()...)
}
