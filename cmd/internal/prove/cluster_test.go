package prove

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Three nodes in two datacentres checkpoint, roll and collapse continuously, and are closed during
// writes. The directories of either datacentre must hold every acknowledged update.
func TestExamine_FindsEveryAcknowledgedUpdate(t *testing.T) {
	dir := t.TempDir()
	nodes := []peer.Node{{Name: "a", Datacentre: "east"}, {Name: "b", Datacentre: "east"}, {Name: "c", Datacentre: "west"}}
	peers, clients := make([]net.Listener, len(nodes)), make([]net.Listener, len(nodes))
	cc := client.Config{Cluster: "ricky"}
	for i := range nodes {
		n := &nodes[i]
		n.IPs = []string{"127.0.0.1"}
		peers[i], n.MessagingPort = listener(t)
		clients[i], n.ClientPort = listener(t)
		cc.Nodes = append(cc.Nodes, client.Node{Name: n.Name, Addresses: []string{clients[i].Addr().String()}})
	}
	var servers []*server.Server
	for i := range nodes {
		s, err := server.Start(server.Config{
			ClusterID: "ricky", Nodes: nodes, Name: nodes[i].Name, Home: filepath.Join(dir, nodes[i].Name),
			PeerListener: peers[i], ClientListener: clients[i],
			Settings: config.Settings{
				LeasePeriod: 3 * time.Second, Rule: core.RuleLocality, TLogMaxEntries: 16,
				CheckpointEntries: 50, RetentionBytes: config.Off,
			},
		})
		require.NoError(t, err)
		servers = append(servers, s)
	}
	c, err := client.New(cc)
	require.NoError(t, err)
	acked := load(t, c, func() {
		for _, s := range servers {
			require.NoError(t, s.Close())
		}
	})
	require.NoError(t, c.Close())

	for _, dc := range []string{"east", "west"} {
		o := Options{ClusterID: "ricky", Datacentre: dc}
		for _, n := range nodes {
			if home := filepath.Join(dir, n.Name); n.Datacentre == dc {
				o.Nodes = append(o.Nodes, &config.Node{Name: n.Name, TLogDir: home, Home: home})
			}
		}
		p, err := Examine(o)
		require.NoError(t, err)
		require.True(t, p.Complete(), "%v", p.Doubts)
		require.Positive(t, p.Base)
		proven := contents(t, &p.AtThrough)
		missing := 0
		for _, key := range acked {
			if _, ok := proven[key]; !ok {
				missing++
			}
		}
		require.Zero(t, missing, "of %d acknowledged, %d are proven by %s", len(acked), len(proven), dc)
		p.Close()
	}
}

func listener(t *testing.T) (net.Listener, int) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return l, l.Addr().(*net.TCPAddr).Port
}

// load writes until enough updates are acknowledged, calls stop while writes are in flight, and
// returns the acknowledged keys.
func load(t *testing.T, c *client.Client, stop func()) []string {
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
	defer cancel()
	writers := 16
	enough := 1500
	if testing.Short() {
		writers = 4 // fewer updates share an instance, so the nodes still write checkpoints
		enough = 300
	}
	var mu sync.Mutex
	var acked []string
	full := make(chan struct{})
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Sprintf("w%02d-%06d", w, i)
				if c.Set(ctx, key, []byte("value")) != nil {
					continue // not acknowledged, because the master has changed or the nodes have stopped
				}
				mu.Lock()
				if acked = append(acked, key); len(acked) == enough {
					close(full)
				}
				mu.Unlock()
			}
		})
	}
	select {
	case <-full:
	case <-ctx.Done():
		t.Errorf("fewer than %d updates were acknowledged", enough)
	}
	stop()
	cancel()
	wg.Wait()
	return acked
}
