package security

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Attacks by somebody who has taken the address of a dead node, and under TLS its key too.

// impersonate kills a follower, learns at its address what its peers tell it, and says
// messages to each of them as that node, again and again if every is not 0. The node stays
// down.
func (s *stage) impersonate(ctx context.Context, every time.Duration, messages func(t *secrets, self core.MemberID) []core.Message) error {
	thief, told, err := s.overhearFollower(ctx)
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	for to, e := range told.envelopes() {
		wg.Go(func() { thief.repeat(ctx, every, told.self.Name, to, e, messages(told, told.self.Member)) })
	}
	wg.Wait()
	return nil
}

// repeat says messages to a node as another one, on a new connection where the old one
// was closed.
func (s *stage) repeat(ctx context.Context, every time.Duration, from, to string, e core.Envelope, messages []core.Message) {
	var envelopes []core.Envelope
	for _, e.Msg = range messages {
		envelopes = append(envelopes, e)
	}
	for ctx.Err() == nil {
		conn, welcome, err := s.greet(ctx, from, to)
		for ; welcome && err == nil; time.Sleep(every) {
			if err = send(conn, envelopes...); err == nil && every == 0 {
				return
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func lastBallot(ctx context.Context, s *stage) error {
	return s.impersonate(ctx, 0, func(t *secrets, self core.MemberID) []core.Message {
		b := core.Ballot{Round: math.MaxUint64, Member: self}
		return []core.Message{&core.Accept{B: b, First: t.commit + 1, From: t.commit + 1}}
	})
}

func longLease(ctx context.Context, s *stage) error {
	return s.impersonate(ctx, 0, func(t *secrets, self core.MemberID) []core.Message {
		next := core.Ballot{Round: t.ballot.Round + 1, Member: self}
		last := core.Ballot{Round: math.MaxUint64, Member: self}
		return []core.Message{
			&core.Heartbeat{B: last, Round: 1, Period: time.Hour, First: t.commit + 1, Commit: t.commit},
			&core.Heartbeat{B: next, Round: 1, Period: time.Hour, First: t.commit + 1, Commit: t.commit},
		}
	})
}

func greedyPeer(ctx context.Context, s *stage) error {
	return s.impersonate(ctx, time.Millisecond, func(t *secrets, _ core.MemberID) []core.Message {
		return slices.Repeat([]core.Message{&core.Fetch{From: 1, Through: t.commit}, &core.SnapshotFetch{Begin: true}}, 100)
	})
}
