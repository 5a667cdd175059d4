//go:build e2e

package security

import (
	"context"
	"crypto/elliptic"
	"crypto/tls"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// floodDuration is the length of a flood. A node that restarts must rejoin within this time.
	floodDuration = 8 * time.Second
	// floodConnections is more than a port has slots for handshakes.
	floodConnections = 500
	// floodMaxConnections is the value of max_connections. The client port uses up to half of these
	// slots for handshakes, in addition to its 256 handshake slots.
	floodMaxConnections = 400
	// floodRate is the number of new handshakes per port and second, and floodHandshakes is the
	// number that the attacker computes concurrently. Higher values would only take CPU time from
	// the nodes and the workload, which share the machine with the attacker.
	floodRate       = 60
	floodHandshakes = 16
)

// A flood prepares an attack on the TLS handshake by an attacker without a valid certificate. The
// returned function attacks one address until ctx ends.
type flood func(ctx context.Context, a *attacker, p pool) func(address string)

// floodAttack returns an attack that floods all ports while a node restarts and rejoins. The flood
// comes from the given number of source addresses, where zero means the address of the workload.
// With -short, it ends as soon as the node has rejoined.
func floodAttack(name string, prepare flood, sources int) attack {
	run := func(ctx context.Context, a *attacker) {
		ctx, cancel := context.WithTimeout(ctx, harness.Duration(floodDuration, floodDuration))
		defer cancel()
		// Let the workload connect first.
		time.Sleep(lease / 4)
		floodAddress := prepare(ctx, a, pool{size: floodConnections, sources: sources, perSecond: floodRate})
		wait := inBackground(func() { forEach(a.allAddresses(), floodAddress) })
		defer wait()
		time.Sleep(lease)
		a.restartFollower(ctx, 0)
		if err := harness.WaitHealthy(ctx, a.cluster); err != nil {
			a.reportf("the restarted node did not rejoin during the flood: %w", err)
		}
		if testing.Short() {
			cancel()
		}
	}
	setup := func(ctx context.Context, a *attacker) {
		setting := localcluster.Setting{Key: "max_connections", Value: strconv.Itoa(floodMaxConnections)}
		require.NoError(a.t, harness.SetGlobal(a.cluster, setting))
		startNodes(ctx, a)
	}
	return attack{name: name, setup: setup, run: run, duration: floodDuration, finite: true, needsTLS: true}
}

// flooder returns an attacker that presents cert in at most floodHandshakes concurrent handshakes.
func (a *attacker) flooder(cert tls.Certificate) *attacker {
	flooder := a.withCertificate(cert)
	flooder.handshakes = make(chan struct{}, floodHandshakes)
	return flooder
}

// noHandshakes opens connections and never starts a handshake. They must not occupy all slots for
// handshakes.
func noHandshakes(ctx context.Context, a *attacker, p pool) func(string) {
	p.perSecond = 0
	return func(address string) { a.withoutTLS().hold(ctx, address, p) }
}

// fullHandshakes completes handshakes without a certificate. They must not take all CPU time, or
// make new clients wait.
func fullHandshakes(ctx context.Context, a *attacker, p pool) func(string) {
	// The payload makes ports that require no certificate close the connection.
	p.payload = []byte("?\r\n\r\n")
	flooder := a.flooder(noCertificate)
	return func(address string) { flooder.hold(ctx, address, p) }
}

// clientHellos replays a ClientHello, which is expensive for the node and free for the attacker.
// New clients must not lose their slots.
//
// From other source addresses, the master gets more of them than it can process. From the address
// of the workload the rate stays limited, because the master could not tell which ones to prefer.
func clientHellos(ctx context.Context, a *attacker, p pool) func(string) {
	near, far := net.Pipe()
	go func() { _ = tls.Client(near, presenting(noCertificate)).HandshakeContext(ctx) }()
	buffer := make([]byte, 16<<10)
	n, err := far.Read(buffer)
	require.NoError(a.t, err)
	require.NoError(a.t, far.Close())
	p.payload = buffer[:n]

	masterAddresses := a.addressesOf(a.master(ctx))
	return func(address string) {
		p := p
		if p.sources > 0 && slices.Contains(masterAddresses, address) {
			p.perSecond = 0
		}
		a.withoutTLS().hold(ctx, address, p)
	}
}

// costlyChains presents short chains and chains of 200 KiB, in which P-521 certificates all sign
// each other. A node that checked 100 signatures for each chain would make new clients wait.
func costlyChains(ctx context.Context, a *attacker, p pool) func(string) {
	chain := selfSigned(a.t, elliptic.P521(), "attacker", 7).Certificate
	// The key does not match the chain. A P-256 signature is cheaper for the attacker, and the
	// node examines the chain before the signature.
	key := selfSigned(a.t, elliptic.P256(), "attacker", 1).PrivateKey
	flooders := []*attacker{
		a.flooder(tls.Certificate{PrivateKey: key, Certificate: chain}),
		a.flooder(tls.Certificate{PrivateKey: key, Certificate: slices.Repeat(chain, 50)}),
	}
	p.perSecond /= len(flooders)
	return func(address string) {
		forEach(flooders, func(flooder *attacker) { flooder.hold(ctx, address, p) })
	}
}
