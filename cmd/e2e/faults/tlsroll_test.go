//go:build e2e

package faults

import (
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// clientMachine is the name of the workload's certificate, and of the machine that holds it.
	clientMachine = tlssetup.FirstUser
	// untrustedCA is part of the error for a client certificate that a node does not trust.
	untrustedCA = "does not trust the CA"
)

// TestCertificatesRotateWithoutDowntime renews all certificates and then replaces the CA, without
// restarting any node. No operation and no handshake may fail.
func TestCertificatesRotateWithoutDowntime(t *testing.T) {
	r := startRotation(t)
	const retiredMachine = "retired"
	r.copyCertificate(t, clientMachine, retiredMachine)

	for _, command := range []string{"tls renew", "tls ca add", "tls renew", "tls ca drop"} {
		r.round(t, command, func() {
			r.runAndDistribute(t, command)
			r.requireNewestCertificates(t)
		})
	}
	r.finish(t)
	require.NoError(t, r.checkHandshakes())
	require.NoError(t, r.load.checkAvailable())
	t.Logf("%d handshakes succeeded", r.handshakes)

	retired, err := client.LoadTLS(r.ca.CAPath(), r.path(retiredMachine, clientMachine+".crt"), r.path(retiredMachine, clientMachine+".key"))
	require.NoError(t, err)
	for _, name := range r.cluster.Names() {
		err := r.probe(t, certs.Dialer{TLS: retired}, name)
		require.ErrorContains(t, err, untrustedCA, "%s must reject a certificate from the old CA", name)
	}

	// The connections between the nodes predate the rotation. Only new connections show that the
	// nodes accept each other's new certificates.
	r.restart(t, r.cluster.Names()[0])
	require.NoError(t, harness.WaitHealthy(t.Context(), r.cluster))
}

func TestControlDroppingOldCATooEarlyRejectsClients(t *testing.T) {
	parallelIfShort(t)
	r := startRotation(t)
	r.clientsKeepOldCertificate = true
	r.runAndDistribute(t, "tls ca add")
	r.runAndDistribute(t, "tls renew")
	require.NoError(t, r.checkHandshakes(), "the old CA is still trusted at this point")

	r.runAndDistribute(t, "tls ca drop")
	require.ErrorContains(t, r.checkHandshakes(), untrustedCA)
	r.load.stop()
	require.ErrorContains(t, r.load.checkAvailable(), untrustedCA)
}

// rotation is a scenario in which each node, and the workload, has its own directory of TLS files,
// as it would on a separate machine. Commands change only the directory of the CA.
type rotation struct {
	*scenario
	ca *authority.Authority
	// dialer uses the files of clientMachine.
	dialer certs.Dialer
	// clientsKeepOldCertificate withholds renewed certificates from clientMachine.
	clientsKeepOldCertificate bool

	handshakes       int
	failedHandshakes []error
}

// startRotation starts the nodes and the workload.
func startRotation(t *testing.T) *rotation {
	s := newScenario(t, localcluster.Options{TLS: true})
	ca, err := s.cluster.Authority()
	require.NoError(t, err)
	r := &rotation{scenario: s, ca: ca}
	for _, machine := range r.machines() {
		r.distribute(t, machine)
	}
	sharedConfig := readFile(t, r.cluster.ConfigPath())
	for _, name := range r.cluster.Names() {
		path := r.path(name, localcluster.ConfigName)
		writeFile(t, path, strings.ReplaceAll(sharedConfig, filepath.Dir(ca.CAPath()), filepath.Dir(path)))
		r.cluster.UseConfig(name, path)
		require.NoError(t, r.cluster.Start(name))
	}

	cfg := r.cluster.ClientConfig()
	cfg.TLS, err = client.LoadTLS(r.path(clientMachine, "ca.crt"), r.path(clientMachine, clientMachine+".crt"), r.path(clientMachine, clientMachine+".key"))
	require.NoError(t, err)
	r.dialer.TLS = cfg.TLS
	r.connect(t, cfg)
	r.startLoad(t, workloadOptions{config: cfg, clients: 16, reconnecting: 4, timeout: longTimeout})
	r.waitNodeHealth(t)
	return r
}

func (r *rotation) machines() []string {
	return append(r.cluster.Names(), clientMachine)
}

// path returns the path of a file on a machine.
func (r *rotation) path(machine, file string) string {
	return filepath.Join(r.cluster.Dir(), "machines", machine, file)
}

// copyFile copies a file to a machine. Like scp, it overwrites the old file in place.
func (r *rotation) copyFile(t *testing.T, source, machine string) {
	writeFile(t, r.path(machine, filepath.Base(source)), readFile(t, source))
}

// copyCertificate copies the key and the certificate of owner to a machine.
func (r *rotation) copyCertificate(t *testing.T, owner, machine string) {
	r.copyFile(t, r.ca.KeyPath(owner), machine)
	r.copyFile(t, r.ca.CertPath(owner), machine)
}

// distribute copies the current files from the directory of the CA to a machine.
func (r *rotation) distribute(t *testing.T, machine string) {
	if machine != clientMachine || !r.clientsKeepOldCertificate {
		r.copyCertificate(t, machine, machine)
	}
	r.copyFile(t, r.ca.CAPath(), machine)
}

// runAndDistribute runs a command and then updates one machine at a time. After each machine it
// probes the nodes for longer than they take to reload their files, so that every combination of
// old and new files is exercised.
func (r *rotation) runAndDistribute(t *testing.T, command string) {
	r.command(t, strings.Fields(command)...)
	names := r.cluster.Names()
	for _, machine := range r.machines() {
		r.distribute(t, machine)
		deadline := time.Now().Add(certs.RereadEvery * 3 / 2)
		for time.Now().Before(deadline) {
			name := names[r.handshakes%len(names)]
			r.handshakes++
			if err := r.probe(t, r.dialer, name); err != nil {
				r.failedHandshakes = append(r.failedHandshakes, fmt.Errorf("%s: %w", name, err))
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
}

// checkHandshakes returns an error if any probe of runAndDistribute has failed.
func (r *rotation) checkHandshakes() error {
	if len(r.failedHandshakes) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d new connections failed, the first at %w", len(r.failedHandshakes), r.handshakes, r.failedHandshakes[0])
}

// requireNewestCertificates requires that all ports of all nodes present the latest certificates.
func (r *rotation) requireNewestCertificates(t *testing.T) {
	for _, node := range r.cluster.Config().Nodes {
		newest, err := certs.ReadFile(r.ca.CertPath(node.Name))
		require.NoError(t, err)
		for _, port := range []int{node.ClientPort, node.MessagingPort, node.AdminPort} {
			conn, err := r.dialer.Dial(waitContext(t), node.Name, net.JoinHostPort(node.IPs[0], strconv.Itoa(port)))
			require.NoError(t, err, "connecting to port %d of %s", port, node.Name)
			state := conn.(interface{ ConnectionState() tls.ConnectionState }).ConnectionState()
			_ = conn.Close()
			require.True(t, state.PeerCertificates[0].Equal(newest[0]), "%s presents an old certificate on port %d", node.Name, port)
		}
	}
}
