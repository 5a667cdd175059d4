package security

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Attacks by connections that take places and do nothing with them.

// holding is connections that a stranger keeps open: each says its words and no more, and
// is made anew when the node has closed it.
type holding struct {
	connections int
	machines    int // how many addresses they come from; 0: the one that the bystanders have
	words       []byte
	perSecond   int // how many are made at most; 0: 2,000
}

// hold keeps them open, to one port, until ctx ends.
func (s *stage) hold(ctx context.Context, address string, h holding) {
	const dialers = 20
	places := make(chan struct{}, h.connections)
	var wg sync.WaitGroup
	for k := range dialers {
		wg.Go(func() {
			for n := k; ctx.Err() == nil; n += dialers {
				select {
				case places <- struct{}{}:
				case <-ctx.Done():
					return
				}
				// The attack shares the processors with the nodes: more at a time would show only that.
				time.Sleep(dialers * time.Second / time.Duration(cmp.Or(h.perSecond, 2000)))
				conn, err := s.dialFrom(ctx, h.machine(n), address)
				if err != nil {
					<-places
					continue
				}
				s.hit(1)
				wg.Go(func() {
					defer func() { <-places }()
					_, _ = conn.Write(h.words)
					_, _ = io.Copy(io.Discard, conn) // until one of the two ends it
					_ = conn.Close()
				})
			}
		})
	}
	wg.Wait()
}

// machine is the address that connection n comes from; nil: whichever the system takes.
func (h *holding) machine(n int) net.IP {
	if h.machines == 0 {
		return nil
	}
	n %= h.machines
	return net.IPv4(127, 0, byte(1+n/250), byte(1+n%250))
}

// together runs an attack on each of the nodes' addresses at once.
func together(addresses []string, do func(address string)) {
	var wg sync.WaitGroup
	for _, a := range addresses {
		wg.Go(func() { do(a) })
	}
	wg.Wait()
}

// clientPorts, peerPorts and adminPorts are the addresses of all nodes.
func (s *stage) clientPorts() (addresses []string) {
	for _, name := range s.c.Names() {
		addresses = append(addresses, s.c.Address(name))
	}
	return addresses
}

func (s *stage) peerPorts() (addresses []string) {
	for _, name := range s.c.Names() {
		addresses = append(addresses, s.peerAddress(name))
	}
	return addresses
}

func (s *stage) adminPorts() (addresses []string) {
	for _, name := range s.c.Names() {
		addresses = append(addresses, s.adminAddress(name))
	}
	return addresses
}

func (s *stage) adminAddress(name string) string {
	n := s.c.Config().Node(name)
	return net.JoinHostPort(n.AdminHost(), strconv.Itoa(n.AdminPort))
}

func (s *stage) portsOf(name string) []string {
	return []string{s.c.Address(name), s.peerAddress(name), s.adminAddress(name)}
}

func (s *stage) allPorts() []string {
	return slices.Concat(s.clientPorts(), s.peerPorts(), s.adminPorts())
}

func idleClients(ctx context.Context, s *stage) error {
	together(s.clientPorts(), func(a string) { s.hold(ctx, a, holding{connections: 1500, words: wire.AppendPrologue(nil, s.id)}) })
	return nil
}

func idleMachines(ctx context.Context, s *stage) error {
	h := holding{connections: 1500, machines: 500, words: wire.AppendPrologue(nil, s.id)}
	together(s.clientPorts(), func(a string) { s.hold(ctx, a, h) })
	return nil
}

func busyClients(ctx context.Context, s *stage) error {
	words := wire.AppendPrologue(nil, s.id)
	for _, op := range []wire.Op{wire.OpFlushStore, wire.OpGetDB} {
		words = wire.AppendCommand(words, op)
	}
	h := holding{connections: 1500, machines: 500, words: words}
	together(s.clientPorts(), func(a string) { s.hold(ctx, a, h) })
	return nil
}

func slowRequests(ctx context.Context, s *stage) error {
	const connections, piece = 100, 100
	var wg sync.WaitGroup
	for _, a := range s.clientPorts() {
		for _, size := range []int{7 << 20, 150 << 10} { // the small ones take what the others leave
			request := wire.AppendPrologue(nil, s.id)
			request = wire.AppendUpdate(request, command.Set{Key: "slow", Value: make([]byte, size)})
			for range connections {
				wg.Go(func() { s.trickle(ctx, a, request, piece) })
			}
		}
	}
	wg.Wait()
	return nil
}

// trickle sends a request piece by piece, one per second, and again on a new connection
// when the node has closed it.
func (s *stage) trickle(ctx context.Context, address string, request []byte, piece int) {
	for ctx.Err() == nil {
		conn, err := s.dial(ctx, address)
		if err == nil {
			s.hit(1)
		}
		for rest := request; err == nil && len(rest) > piece; rest = rest[piece:] {
			_, err = conn.Write(rest[:piece])
			time.Sleep(time.Second)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func endlessPolls(ctx context.Context, s *stage) error {
	var polls []byte
	for _, path := range []string{"/statusz?content", "/metrics", "/", "/debug/pprof/profile?seconds=30", "/readyz?verbose"} {
		polls = fmt.Appendf(polls, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path)
	}
	polls = bytes.Repeat(polls, 100)
	var wg sync.WaitGroup
	for _, a := range s.adminPorts() {
		wg.Go(func() { s.hold(ctx, a, holding{connections: 30, words: polls}) })
		for range 30 {
			wg.Go(func() {
				if conn, err := s.dial(ctx, a); err == nil {
					deaf(conn)
					s.hit(1)
					_, _ = conn.Write(polls)
					<-ctx.Done()
				}
			})
		}
	}
	wg.Wait()
	return nil
}

func silentConnections(ctx context.Context, s *stage) error {
	beginnings := map[string][]string{
		"":                         append(s.clientPorts(), s.peerPorts()...),
		"GET / HTTP/1.1\r\nHost: ": s.adminPorts(),
	}
	var wg sync.WaitGroup
	for words, addresses := range beginnings {
		wg.Go(func() {
			together(addresses, func(a string) { s.hold(ctx, a, holding{connections: 1500, words: []byte(words)}) })
		})
	}
	wg.Wait()
	return nil
}
