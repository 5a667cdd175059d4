package security

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Attacks by the handshake of peers.

// eachPair runs f for each node as the sender and each other one as the addressee.
func (s *stage) eachPair(f func(from, to string)) {
	var wg sync.WaitGroup
	for _, from := range s.c.Names() {
		for _, to := range s.c.Names() {
			if from != to {
				wg.Go(func() { f(from, to) })
			}
		}
	}
	wg.Wait()
}

func repeatedHellos(ctx context.Context, s *stage) error {
	const every = 5 * time.Millisecond
	s.eachPair(func(from, to string) {
		for ctx.Err() == nil {
			conn, _, err := s.greet(ctx, from, to)
			if err == nil {
				time.AfterFunc(every, func() { _ = conn.Close() })
			}
			time.Sleep(every)
		}
	})
	return s.namesTold()
}

// namesTold finds a refusal that tells a stranger what it needs for a hello.
func (s *stage) namesTold() error {
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	for _, to := range s.c.Names() {
		for _, words := range [][]byte{hello("?", "?", "?"), hello(s.id, "?", "?"), hello(s.id, "?", to)} {
			conn, answer, err := s.say(ctx, to, words)
			if err != nil {
				continue // a refusal without a word tells nothing
			}
			_ = conn.Close()
			if told := string(answer); strings.Contains(told, s.id) || strings.Contains(told, to) {
				return fmt.Errorf("%s tells a stranger its names: %q", to, told)
			}
		}
	}
	return nil
}

func halfHellos(ctx context.Context, s *stage) error {
	var wg sync.WaitGroup
	for _, to := range s.c.Names() {
		from := s.c.Names()[(s.seat(to)+1)%3]
		whole := hello(s.id, from, to)
		wg.Go(func() {
			s.hold(ctx, s.peerAddress(to), holding{connections: 250, machines: 250, words: whole[:len(whole)/2]})
		})
		wg.Go(func() { s.hold(ctx, s.peerAddress(to), holding{connections: 250, machines: 250, words: whole}) })
	}
	// A node that comes back needs places for its peers while the others are taken.
	err := s.restartFollower(ctx, 0)
	wg.Wait()
	return err
}

func endlessQuestions(ctx context.Context, s *stage) error {
	const connections = 20 // for each pair, each made anew when it has asked
	s.eachPair(func(from, to string) {
		questions := slices.Repeat([]core.Envelope{{From: s.seat(from), To: s.seat(to), Msg: &core.Probe{ProcessID: 1}}}, 16)
		var wg sync.WaitGroup
		for range connections {
			wg.Go(func() {
				for ctx.Err() == nil {
					conn, _, err := s.greet(ctx, from, to)
					for n := 0; n < 16 && err == nil; n++ {
						err = send(conn, questions...)
					}
					if conn != nil {
						_ = conn.Close() // it has asked
					}
				}
			})
		}
		wg.Wait()
	})
	return nil
}
