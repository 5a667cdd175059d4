package security

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// eavesdropper listens at the address of a node that is dead, and learns what its peers
// tell it.
type eavesdropper struct {
	mu   sync.Mutex
	told secrets
	all  chan struct{} // closed when nothing is missing
}

// secrets is what the peers of a node tell it.
type secrets struct {
	genesis *core.Genesis // with the identities of all nodes
	ballot  core.Ballot   // of the master
	commit  core.Instance
	self    core.Voter // the dead node
}

// envelopes has the dead node's envelope for each of its peers, by name.
func (t *secrets) envelopes() map[string]core.Envelope {
	all := map[string]core.Envelope{}
	for _, to := range t.genesis.Voters {
		if to.Seat != t.self.Seat {
			all[to.Name] = core.Envelope{From: t.self.Seat, To: to.Seat, Cluster: t.genesis.Cluster, FromInc: t.self.Incarnation, ToInc: to.Incarnation}
		}
	}
	return all
}

// overhearFollower kills a follower and eavesdrops at its address, as an attacker that has its key.
func (s *stage) overhearFollower(ctx context.Context) (thief *stage, told *secrets, err error) {
	dead, err := s.killFollower(ctx)
	if err != nil {
		return nil, nil, err
	}
	if thief, err = s.holding(dead); err != nil {
		return nil, nil, err
	}
	if told, err = thief.eavesdrop(ctx, dead); err != nil {
		return nil, nil, fmt.Errorf("nothing was learnt at the address of %s: %w", dead, err)
	}
	told.self = told.genesis.Voters[s.seat(dead)]
	return thief, told, nil
}

// eavesdrop asks the other nodes who they are, as the dead one, and returns when their
// answers and the master's heartbeats have told everything.
func (s *stage) eavesdrop(ctx context.Context, dead string) (*secrets, error) {
	e := &eavesdropper{all: make(chan struct{})}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop, err := s.listen(ctx, s.peerAddress(dead), e.listen)
	if err != nil {
		return nil, err
	}
	defer stop()
	for {
		for _, to := range s.c.Names() {
			if conn, _, err := s.greet(ctx, dead, to); err == nil { // not the dead one
				_ = send(conn, core.Envelope{From: s.seat(dead), To: s.seat(to), Msg: &core.Probe{ProcessID: 1}})
			}
		}
		select {
		case <-e.all:
			return &e.told, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(lease / 4):
		}
	}
}

// listen answers a peer's hello and takes in its messages.
func (e *eavesdropper) listen(conn net.Conn) {
	if _, _, err := handshake.Read(conn); err != nil {
		return
	}
	if _, err := conn.Write(welcome()); err != nil {
		return
	}
	if _, err := handshake.ReadIntroduction(conn); err != nil {
		return
	}
	for r := frame.NewReader(conn, frame.MaxBody); ; {
		b, err := r.Next(core.Version)
		for len(b) > 0 && err == nil {
			var message []byte
			if message, b, err = frame.NextMessage(b); err != nil {
				return
			}
			if env, bad := core.DecodeEnvelope(message); bad == nil {
				e.learn(&env)
			}
		}
		if err != nil {
			return
		}
	}
}

func (e *eavesdropper) learn(env *core.Envelope) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.told.genesis != nil && !e.told.ballot.IsZero() {
		return // somebody reads it
	}
	switch m := env.Msg.(type) {
	case *core.Identity:
		e.told.genesis = m.Genesis
	case *core.Heartbeat:
		e.told.ballot, e.told.commit = m.B, m.Commit
	default: // tells nothing that an attack needs
	}
	if e.told.genesis != nil && !e.told.ballot.IsZero() {
		close(e.all)
	}
}
