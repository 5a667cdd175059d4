package security

import (
	"context"
	"crypto/elliptic"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// Attacks on the handshakes of TLS, by a stranger without a valid certificate.

const (
	floodLength = 8 * time.Second
	// floodConnections to each port are more than it has slots for handshakes.
	floodConnections = 500
	// floodRate is how many handshakes begin at each port in a second. The stranger computes on the
	// processors of nodes and bystanders: more would show only that.
	floodRate = 60
	// floodHandshakes is how many of those for which it computes are under way at a time.
	floodHandshakes = 16
)

// flood plays a kind of flood at all ports, from so many addresses (0: the bystanders' own). Meanwhile a
// node restarts, and must be back before the flood ends.
func flood(kind func(ctx context.Context, s *stage, h holding) error, machines int) func(context.Context, *stage) error {
	return func(ctx context.Context, s *stage) error {
		time.Sleep(lease / 4) // the bystanders connect
		done := make(chan error)
		go func() {
			done <- kind(ctx, s, holding{connections: floodConnections, machines: machines, perSecond: floodRate})
		}()
		time.Sleep(lease)
		err := s.restartFollower(ctx, 0)
		if err == nil {
			err = harness.WaitHealthy(ctx, s.c)
		}
		if err != nil {
			err = fmt.Errorf("no node has restarted and rejoined during the flood: %w", err)
		}
		return errors.Join(err, <-done)
	}
}

// holdAll keeps connections open to every port.
func (s *stage) holdAll(ctx context.Context, h holding) {
	if s.tls != nil {
		s.handshakes = make(chan struct{}, floodHandshakes)
	}
	together(s.allPorts(), func(a string) { s.hold(ctx, a, h) })
}

func silence(ctx context.Context, s *stage, h holding) error {
	h.perSecond = 0
	s.with(nil).holdAll(ctx, h)
	return nil
}

func fullHandshakes(ctx context.Context, s *stage, h holding) error {
	h.words = []byte("?\r\n\r\n") // ends the connection where no certificate is required
	s.with(showing(tls.Certificate{})).holdAll(ctx, h)
	return nil
}

// clientHellos cost the stranger next to nothing. From other addresses the master gets more of them than it
// can answer; from the bystanders' own, it couldn't tell which to answer.
func clientHellos(ctx context.Context, s *stage, h holding) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	if h.words, err = clientHello(ctx); err != nil {
		return err
	}
	together(s.allPorts(), func(a string) {
		h := h
		if h.machines > 0 && slices.Contains(s.portsOf(master), a) {
			h.perSecond = 0
		}
		s.with(nil).hold(ctx, a, h)
	})
	return nil
}

// clientHello is the first message of a handshake.
func clientHello(ctx context.Context) ([]byte, error) {
	near, far := net.Pipe()
	go func() { _ = tls.Client(near, showing(tls.Certificate{})).HandshakeContext(ctx) }() // until far is closed
	hello := make([]byte, 16<<10)
	n, err := far.Read(hello)
	return hello[:n], errors.Join(err, far.Close())
}

func costlyChains(ctx context.Context, s *stage, h holding) error {
	short, err := selfSigned(elliptic.P521(), "stranger", 7)
	if err != nil {
		return err
	}
	// A P-256 signature that doesn't fit is cheap to make, and the chain is looked at before it.
	cheap, err := selfSigned(elliptic.P256(), "stranger", 1)
	if err != nil {
		return err
	}
	short.PrivateKey = cheap.PrivateKey
	long := tls.Certificate{PrivateKey: short.PrivateKey, Certificate: slices.Repeat(short.Certificate, 50)}
	h.perSecond /= 2
	var wg sync.WaitGroup
	wg.Go(func() { s.with(showing(short)).holdAll(ctx, h) })
	s.with(showing(long)).holdAll(ctx, h)
	wg.Wait()
	return nil
}
