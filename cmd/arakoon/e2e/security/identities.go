package security

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Attacks by messages about who belongs to the cluster.

// forgedGenesis starts the nodes of a new cluster while a stranger tells them another
// beginning.
func forgedGenesis(ctx context.Context, s *stage) error {
	forging, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for _, name := range s.c.Names() {
		wg.Go(func() { s.forgeGenesis(forging, name) })
	}
	defer wg.Wait()
	for _, name := range s.c.Names() {
		if err := s.c.Start(name); err != nil {
			return err
		}
		time.Sleep(time.Second)
	}
	return nil
}

// forgeGenesis tells a node again and again, as each of its peers, of a cluster whose
// voters it doesn't belong to.
func (s *stage) forgeGenesis(ctx context.Context, to string) {
	genesis := &core.Genesis{ClusterID: s.id, Cluster: core.Incarnation{6, 6, 6}, Alpha: core.DefaultAlpha}
	for _, name := range s.c.Names() {
		seat := s.seat(name)
		genesis.Voters = append(genesis.Voters, core.Voter{Name: name, Seat: seat, Member: core.MemberID(seat) + 1,
			Incarnation: core.Incarnation{9, byte(seat)}})
	}
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(5 * time.Millisecond)
		from := s.c.Names()[n%len(s.c.Names())]
		if from == to {
			continue
		}
		conn, _, err := s.greet(ctx, from, to)
		if err != nil {
			continue // it doesn't listen yet
		}
		_ = send(conn, core.Envelope{From: s.seat(from), To: s.seat(to), FromInc: core.Incarnation{9, byte(s.seat(from))},
			Msg: &core.Identity{Genesis: genesis}})
		time.AfterFunc(50*time.Millisecond, func() { _ = conn.Close() })
	}
}

// forgedGenesisReplaced does it to a node that comes back with an empty disk.
func forgedGenesisReplaced(ctx context.Context, s *stage) error {
	name, err := s.killFollower(ctx)
	if err != nil {
		return err
	}
	home := s.c.Config().Node(name).Home
	if err := errors.Join(os.RemoveAll(home), os.MkdirAll(home, 0o755)); err != nil {
		return err
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.forgeGenesis(ctx, name) })
	defer wg.Wait()
	time.Sleep(100 * time.Millisecond)
	return s.c.Start(name)
}
