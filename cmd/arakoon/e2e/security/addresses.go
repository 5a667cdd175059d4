package security

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// announcedAddresses tells all nodes that their peers have moved to the stranger's address, while
// one of them restarts. A node that dialled it would tell it every incarnation.
func announcedAddresses(ctx context.Context, s *stage) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	own := address.Address{IPs: []string{"127.0.0.1"}, MessagingPort: l.Addr().(*net.TCPAddr).Port}.String()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.eachPair(func(from, to string) { s.announce(ctx, from, to, own) }) })
	time.Sleep(lease)
	if err := s.restartFollower(ctx, lease/2); err != nil {
		return err
	}
	conn, err := l.Accept()
	if err != nil {
		return nil // the time is over
	}
	return errors.Join(errors.New("a node has dialled the address that a stranger announced for a living peer"), conn.Close())
}

// announce says in turn that a node's disk has moved to an address, that it has a new disk there, and
// that a new node is there. Each connection stays for a while: an announcement ends with it.
func (s *stage) announce(ctx context.Context, from, to, at string) {
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(10 * time.Millisecond)
		name, id := from, forged
		switch n % 3 {
		case 0:
			id = s.identityOf(ctx, from)
		case 1:
			name = fmt.Sprint("node-", n)
		}
		id.Address = at
		if conn, _, err := s.introduce(ctx, name, to, id); err == nil {
			_ = send(conn, core.Envelope{FromInc: core.Incarnation{9}, Msg: &core.Report{Address: at}})
			time.AfterFunc(lease/4, func() { _ = conn.Close() })
		}
	}
}
