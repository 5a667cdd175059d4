package etcd

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// V10. Once its events are compacted, all that a watcher still gets is what the node had kept for it.
func TestWatch_OneThatDoesNotReadHasNoQueueAndHoldsNothingUp(t *testing.T) {
	c := newCluster(t, 1, guard.Limits{})
	slowConsumer, conn := c.watch(c.dial(0, "root")), c.dial(0, "root")
	slowConsumer.create(&pb.WatchCreateRequest{Key: []byte("k")})
	var cancel func()
	c.ctx, cancel = context.WithTimeout(c.ctx, nettest.Timeout)
	defer cancel()
	for range 16 {
		c.put(conn, "k", strings.Repeat("v", roundBytes/4))
	}
	for range 2 { // the first closes the run, the second drops it
		_, err := pb.NewKVClient(conn).Compact(c.ctx, &pb.CompactionRequest{Revision: c.put(conn, "k", "")})
		require.NoError(t, err)
	}
	kept := 0
	for response := slowConsumer.next(); response.CompactRevision == 0; response = slowConsumer.next() {
		kept += proto.Size(response)
		require.Less(t, kept, 7*roundBytes/2, "more than the response that is being sent, and the next")
	}
}

func TestWatch_SmallEventsPassWhileMemoryIsExhausted(t *testing.T) {
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "root")
	small, large := c.watch(conn), c.watch(conn)
	release := c.exhaust(admission.Responses, 1<<20)
	small.create(&pb.WatchCreateRequest{Key: []byte("small")})
	large.create(&pb.WatchCreateRequest{Key: []byte("large")})
	c.put(conn, "large", strings.Repeat("v", 1<<20))
	c.put(conn, "small", "v")
	require.Len(t, small.next().Events, 1)
	nettest.Eventually(t, "the large event waits for memory", func() bool { return c.pool(0, "medium_responses").Waiting == 1 })
	release()
	require.Len(t, large.next().Events, 1)
}
