package attack

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
)

// eavesdropper listens at the address of a node that is dead, and learns what its peers
// tell it.
type eavesdropper struct {
	s *stage

	mu   sync.Mutex
	told secrets
	all  chan struct{} // closed when nothing is missing
}

// secrets is what the peers of a node tell it.
type secrets struct {
	genesis *core.Genesis // with the identities of all nodes
	ballot  core.Ballot   // of the master
	commit  core.Instance
}

// eavesdrop asks the other nodes who they are, as the dead one, and returns when their
// answers and the master's heartbeats have told everything.
func (s *stage) eavesdrop(ctx context.Context, dead string) (*secrets, error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", s.peerAddress(dead))
	if err != nil {
		return nil, err
	}
	e := &eavesdropper{s: s, all: make(chan struct{})}
	ctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	defer func() { _ = l.Close() }()
	wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			wg.Go(func() { e.listen(conn) })
		}
	})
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
