//go:build e2e

package security

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// overheard is the information that the live nodes send to the address of a dead node.
type overheard struct {
	genesis *core.Genesis // contains the incarnations of all nodes
	ballot  core.Ballot   // the master's ballot
	commit  core.Instance
	self    core.Voter // the dead node
}

func (o *overheard) complete() bool { return o.genesis != nil && !o.ballot.IsZero() }

// envelope wraps a message as the dead node would.
func (o *overheard) envelope(to core.Seat, m core.Message) core.Envelope {
	return core.Envelope{
		From:    o.self.Seat,
		To:      to,
		Cluster: o.genesis.Cluster,
		FromInc: o.self.Incarnation,
		ToInc:   o.genesis.Voters[to].Incarnation,
		Msg:     m,
	}
}

// takeOverFollower kills a follower, listens at its address with its key, and probes its peers. It
// returns the attacker that has the key, and the information in the responses and heartbeats.
func (a *attacker) takeOverFollower(ctx context.Context) (thief *attacker, known *overheard) {
	dead := a.killFollower(ctx)
	thief = a.withKeyOf(dead)
	e := &eavesdropper{done: make(chan struct{})}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := thief.listen(ctx, a.peerAddress(dead), e.serve)
	defer stop()
	for {
		for _, to := range a.peersOf(dead) {
			if conn, _, err := thief.connectAs(ctx, dead, to); err == nil {
				_ = send(conn, a.probe(dead, to))
			}
		}
		select {
		case <-e.done:
			e.known.self = e.known.genesis.Voters[a.seat(dead)]
			return thief, &e.known
		case <-ctx.Done():
			require.FailNow(a.t, "no genesis or no heartbeat arrived at the address of "+dead)
		case <-time.After(lease / 4):
		}
	}
}

// eavesdropper accepts the connections that were meant for a dead node.
type eavesdropper struct {
	mu    sync.Mutex
	known overheard
	// done is closed when known is complete. The eavesdropper does not modify known after that.
	done chan struct{}
}

func (e *eavesdropper) serve(conn net.Conn) {
	if _, _, err := handshake.Read(conn); err != nil {
		return
	}
	if _, err := conn.Write(welcome()); err != nil {
		return
	}
	if _, err := handshake.ReadIntroduction(conn); err != nil {
		return
	}
	reader := frame.NewReader(conn, frame.MaxBody)
	for {
		body, err := reader.Next(core.Version)
		if err != nil {
			return
		}
		for len(body) > 0 {
			var message []byte
			if message, body, err = frame.NextMessage(body); err != nil {
				return
			}
			if envelope, err := core.DecodeEnvelope(message); err == nil {
				e.learn(envelope.Msg)
			}
		}
	}
}

func (e *eavesdropper) learn(message core.Message) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.known.complete() {
		return
	}
	switch m := message.(type) {
	case *core.Identity:
		e.known.genesis = m.Genesis
	case *core.Heartbeat:
		e.known.ballot = m.B
		e.known.commit = m.Commit
	default:
		// The attacks need nothing from other messages.
	}
	if e.known.complete() {
		close(e.done)
	}
}
