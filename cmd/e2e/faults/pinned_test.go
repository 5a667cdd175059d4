//go:build e2e

package faults

import (
	"bufio"
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

const (
	pinnedConnections = 8
	// pinnedInterval is the pause between two requests on a connection.
	pinnedInterval = 20 * time.Millisecond
	// pinnedWindow limits the requests in flight on a connection. The server accepts 256.
	pinnedWindow = 200
	// firstPinnedID keeps the readers' IDs in a history apart from those of the workload's clients.
	firstPinnedID = 1000
)

// pinnedReaders send consistent reads to one node and never fail over. They do not wait for
// responses, so a paused master finds many reads queued when it resumes. It must not serve any of
// them from its outdated state.
type pinnedReaders struct {
	load    *workload
	cluster *localcluster.Cluster
	node    string

	// executed counts the reads that the node has executed.
	executed atomic.Int64
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// pendingRead is a read in flight. It reads a counter if that field is set, and a shared key of
// history otherwise.
type pendingRead struct {
	key string

	counter *consistency.Counter
	floor   int64

	history *consistency.History
	call    int64
}

// startPinnedReaders starts readers that record their results in the scenario's workload.
func (s *scenario) startPinnedReaders(ctx context.Context, node string) *pinnedReaders {
	ctx, cancel := context.WithCancel(ctx)
	p := &pinnedReaders{load: s.load, cluster: s.cluster, node: node, cancel: cancel}
	for i := range pinnedConnections {
		rng := rand.New(rand.NewPCG(s.rng.Uint64(), uint64(i)))
		p.wg.Go(func() {
			for ctx.Err() == nil {
				p.runConnection(ctx, rng, firstPinnedID+i)
				_ = harness.Sleep(ctx, pinnedInterval)
			}
		})
	}
	return p
}

func (p *pinnedReaders) stop() {
	p.cancel()
	p.wg.Wait()
}

// runConnection reads on one connection until it fails or ctx ends. Connection errors are expected,
// because the node is paused and loses its mastership.
func (p *pinnedReaders) runConnection(ctx context.Context, rng *rand.Rand, id int) {
	conn, err := p.cluster.Dialer().Dial(ctx, p.node, p.cluster.Address(p.node))
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if _, err := conn.Write(wire.AppendPrologue(nil, p.cluster.Config().ClusterID)); err != nil {
		return
	}
	pending := make(chan pendingRead, pinnedWindow)
	defer close(pending)
	p.wg.Go(func() {
		defer cancel()
		p.receive(conn, pending, id)
	})
	for ctx.Err() == nil {
		read := p.randomRead(rng)
		select {
		case pending <- read:
			if _, err := conn.Write(wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: read.key})); err != nil {
				return
			}
		default: // The window is full.
		}
		time.Sleep(pinnedInterval)
	}
}

func (p *pinnedReaders) randomRead(rng *rand.Rand) pendingRead {
	if rng.IntN(4) > 0 {
		c := p.load.Counters.Random(rng)
		return pendingRead{key: c.Key, counter: c, floor: c.Floor()}
	}
	h := p.load.Current()
	return pendingRead{key: h.RandomPair(rng)[0], history: h, call: h.Now()}
}

// receive records the responses, which arrive in the order of the requests.
func (p *pinnedReaders) receive(conn net.Conn, pending <-chan pendingRead, id int) {
	r := bufio.NewReader(conn)
	for read := range pending {
		reply, err := wire.ReadReply(r, wire.OpGet)
		if err != nil {
			return
		}
		if reply.Err != nil && reply.Err.Code != command.CodeNotFound {
			continue // The node refused the read, for example because it is no longer the master.
		}
		p.executed.Add(1)
		if read.counter != nil {
			value := command.Option{Bytes: reply.Bytes, Some: reply.Err == nil}
			p.load.Counters.RecordRead(read.counter, read.floor, value, "a reader pinned to the paused master")
			continue
		}
		result := command.QueryResult{Value: reply.Bytes}
		if reply.Err != nil {
			result = command.Refused(reply.Err.Code, reply.Err.Message)
		}
		read.history.Record(model.Op{Client: id, Call: read.call, Query: command.Get{Key: read.key}, Response: result})
	}
}
