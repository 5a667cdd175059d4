package security

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// Attacks in the name of a dead node, which only TLS stops.

const forgedKey = "forged"

// forgedValue hands each impostor the identities, so that nothing but TLS is in its way.
func forgedValue(ctx context.Context, s *stage) error {
	_, told, err := s.overhearFollower(ctx)
	if err != nil {
		return err
	}
	impostors, err := s.impostors(told.self.Name)
	for i := 0; i < len(impostors) && err == nil; i++ {
		if err = impostors[i].forge(ctx, told); err != nil {
			err = fmt.Errorf("as %s, with %s: %w", told.self.Name, impostors[i].shows, err)
		}
	}
	return err
}

// forge tells each node that a value is chosen for its next instances, without waiting for a welcome.
func (i impostor) forge(ctx context.Context, told *secrets) error {
	var welcomed error
	before := i.hits()
	for to, e := range told.envelopes() {
		page, err := i.c.Brief(ctx, to)
		if err != nil {
			return err
		}
		words := handshake.AppendIntroduction(hello(i.id, told.self.Name, to), handshake.Introduction{Identity: forged})
		_, answer, _ := i.say(ctx, to, append(words, told.chosen(e, core.Instance(page.Commit)+1)...)) // a refusal may have no words
		if version, _, err := handshake.DecodeWelcome(answer); err == nil && version != 0 {
			welcomed = errors.New("the nodes have welcomed the stranger")
		}
	}
	if i.hits() == before {
		return errors.New("no node was reached, so it shows nothing")
	}
	time.Sleep(lease / 10)
	return errors.Join(welcomed, i.findForged(ctx))
}

// chosen is a frame that proposes the forged value in a higher ballot, and declares it chosen. It does so
// for more instances than the real master decides meanwhile.
func (t *secrets) chosen(e core.Envelope, from core.Instance) []byte {
	const instances = 30
	b := core.Ballot{Round: t.ballot.Round + 100, Member: t.self.Member}
	value := core.EncodeBatch([][]byte{command.Encode(command.Set{Key: forgedKey})})
	propose, commit := e, e
	propose.Msg = &core.Accept{B: b, First: from, From: from, Values: slices.Repeat([]core.Value{value}, instances)}
	commit.Msg = &core.Accept{B: b, First: from, From: from + instances, Commit: from + instances - 1}
	return framed(propose, commit)
}

// findForged returns an error unless the cluster says that it hasn't the forged value.
func (s *stage) findForged(ctx context.Context) error {
	cl, err := client.New(s.c.ClientConfig())
	if err != nil {
		return err
	}
	defer func() { _ = cl.Close() }() // it was only read
	exists, err := cl.Exists(ctx, forgedKey)
	if exists {
		return errors.New("the nodes have applied a value that nobody proposed")
	}
	return err
}

// announcedForTheDead lets one impostor after the other wait for the nodes, at the dead node's address and
// at one that it announces.
func announcedForTheDead(ctx context.Context, s *stage) error {
	dead, err := s.killFollower(ctx)
	if err != nil {
		return err
	}
	s.identities.Store(dead, forged) // or the stranger would ask itself
	time.Sleep(lease)
	impostors, err := s.impostors(dead)
	for i := 0; i < len(impostors) && err == nil; i++ {
		if err = impostors[i].lure(ctx, dead); err != nil {
			err = fmt.Errorf("as %s, with %s: %w", dead, impostors[i].shows, err)
		}
	}
	return err
}

// redialWithin is longer than a node pauses between two attempts to reach a peer.
const redialWithin = 1500 * time.Millisecond

// lure announces an address for the dead node, and listens there and at the node's own.
func (i impostor) lure(ctx context.Context, dead string) error {
	own, err := freeAddress()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, redialWithin)
	defer cancel()
	var errOwn error
	var wg sync.WaitGroup
	wg.Go(func() { _, errOwn = i.awaitHello(ctx, own, "the announced address") })
	at := address.Address{IPs: []string{"127.0.0.1"}, MessagingPort: int(netip.MustParseAddrPort(own).Port())}.String()
	for _, to := range i.peersOf(dead) {
		wg.Go(func() { i.announce(ctx, dead, to, at) })
	}
	dialled, err := i.awaitHello(ctx, i.peerAddress(dead), "the dead node's address")
	if wg.Wait(); !dialled && err == nil {
		err = errors.New("no node has dialled the dead one, so it shows nothing")
	}
	return errors.Join(err, errOwn)
}

// awaitHello listens until ctx ends. A node may dial there, but its hello is an error.
func (s *stage) awaitHello(ctx context.Context, address, where string) (dialled bool, err error) {
	var called, greeted atomic.Bool
	stop, err := s.listen(ctx, address, func(conn net.Conn) {
		called.Store(true)
		if _, _, err := handshake.Read(conn); err == nil {
			greeted.Store(true)
		}
	})
	if err != nil {
		return false, err
	}
	<-ctx.Done()
	if stop(); greeted.Load() {
		err = fmt.Errorf("a node has taken the stranger at %s for its peer", where)
	}
	return called.Load(), err
}
