package server

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// A Prober lets a node with etcd's flags exchange probes with its peers before it opens its files. It uses the same
// addresses, certificates and rules as the peer transport.
type Prober struct{ s *Server }

// NewProber returns a Prober, or an error if the configuration is invalid or the TLS files cannot be loaded.
func NewProber(cfg Config) (_ Prober, err error) {
	cfg.CatchUpOnly = true // only the messaging port is opened
	if err := cfg.Prepare(); err != nil {
		return Prober{}, err
	}
	s := &Server{cfg: cfg}
	s.protection, err = openProtection(&s.cfg)
	return Prober{s}, err
}

// Ask probes the nodes concurrently, and returns their responses in the same order. It takes at most two seconds
// for each address of a node. The argument members holds the nodes that the local directory of etcd lists. Their
// responses come first.
func (p Prober) Ask(ctx context.Context, members, others peer.Nodes) []recovery.Peer {
	nodes := slices.Concat(members, others)
	peers := make([]recovery.Peer, len(nodes))
	var probes sync.WaitGroup
	for i := range nodes {
		var caller string
		if i < len(members) {
			caller = p.s.cfg.Name
		}
		probes.Go(func() {
			if err := peer.Probe(ctx, p.s.protection.peerDialer(), caller, &nodes[i], &peers[i]); err != nil {
				peers[i] = recovery.Peer{Problem: err.Error()}
			}
			peers[i].Name = nodes[i].Name
			peers[i].IsMember = i < len(members)
		})
	}
	probes.Wait()
	return peers
}

// Answer opens the messaging port, and responds to each probe with the current offer until stop is called.
func (p Prober) Answer(offer func() *recovery.Offer) (stop func(), err error) {
	c := &p.s.cfg
	ls, err := p.s.listen()
	if err != nil {
		return nil, err
	}
	slots := guard.NewSlots("client", c.Limits.Connections, c.Log)
	p.s.protection.wrap(ls, slots, guard.NewGate(c.Limits.Gate(), c.Log), func() *auth.Policy { return nil })
	for _, l := range ls.peer {
		go acceptEach(l, func(conn net.Conn) {
			_, _ = peer.AnswerProbe(conn, nil, c.TLS.PeerRule, recovery.Peer{Offer: offer()}) // the caller reports a failure
			_ = conn.Close()
		})
	}
	return ls.close, nil
}

// acceptPause is the delay after a failure to accept, because the process may be out of file descriptors.
const acceptPause = 10 * time.Millisecond

// acceptEach calls handle in a new goroutine for each connection, until l is closed.
func acceptEach(l net.Listener, handle func(net.Conn)) {
	for {
		switch conn, err := l.Accept(); {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		default:
			go handle(conn)
		}
	}
}
