package benchpeers

import (
	"bufio"
	"context"
	"net"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// bareStore sets and gets on a socket to the master, for one goroutine. It has none of the library's
// goroutines, timers and retries, and so leaves most of the processors to the nodes.
type bareStore struct {
	load.Store // nil: no row gives it sequences or ranges
	nc         net.Conn
	answers    *bufio.Reader
	request    []byte
}

func connectBare(ctx context.Context, nodes *localcluster.Cluster) (load.Store, error) {
	master, err := harness.WaitMaster(ctx, nodes)
	if err != nil {
		return nil, err
	}
	nc, err := nodes.Dialer().Dial(ctx, master, nodes.Address(master))
	if err != nil {
		return nil, err
	}
	_, err = nc.Write(wire.AppendPrologue(nil, nodes.Config().ClusterID))
	return &bareStore{nc: nc, answers: bufio.NewReader(nc)}, err
}

// Set implements load.Store.
func (b *bareStore) Set(_ context.Context, key string, value []byte) error {
	b.request = wire.AppendUpdate(b.request[:0], command.Set{Key: key, Value: value})
	_, err := b.exchange(wire.OpSet)
	return err
}

// Get implements load.Store.
func (b *bareStore) Get(_ context.Context, key string) ([]byte, error) {
	b.request = wire.AppendQuery(b.request[:0], wire.Consistency{}, command.Get{Key: key})
	return b.exchange(wire.OpGet)
}

func (b *bareStore) exchange(op wire.Op) ([]byte, error) {
	_ = b.nc.SetReadDeadline(time.Now().Add(timeout)) // an error shows at the read
	if _, err := b.nc.Write(b.request); err != nil {
		return nil, err
	}
	reply, err := wire.ReadReply(b.answers, op)
	if err == nil && reply.Err != nil {
		err = reply.Err
	}
	return reply.Bytes, err
}

// Close implements load.Store.
func (b *bareStore) Close() error { return b.nc.Close() }
