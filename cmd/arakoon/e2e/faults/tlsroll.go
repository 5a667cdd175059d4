package faults

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// clients is the name of the workload's certificate, and of its machine.
const clients = tlssetup.FirstUser

// copyPause follows each copy, so that every mixture of old and new files is in use for a while.
const copyPause = certs.RereadEvery * 3 / 2

// rolling is a cluster whose certificates are replaced. Commands work in the CA's directory; each node, and
// the clients, have a directory of their own, as on other machines.
type rolling struct {
	*torture
	ca      *authority.Authority // for its paths
	dialer  certs.Dialer         // of the clients
	control bool

	handshakes int     // of probe
	failed     []error // of those
}

// rollCertificates renews all certificates, and then replaces the CA, under load.
func rollCertificates(ctx context.Context, o *tlsOptions) (string, error) {
	r, err := prepareRoll(o)
	if err != nil {
		return "", err
	}
	if err = r.all(func() error { return r.roll(ctx) }); err == nil {
		err = r.prove(ctx)
	}
	w := r.load
	failed := w.refused.Load() + w.unknown.Load() + w.counters.lost + w.counters.stale + int64(len(r.failed))
	if len(r.failed) > 0 {
		err = errors.Join(err, fmt.Errorf("%d new connections failed, the first: %w", len(r.failed), r.failed[0]))
	}
	return fmt.Sprintf("failed=%d handshakes=%d roll_acked=%d", failed, r.handshakes, w.counters.acks),
		errors.Join(err, w.unserved(), r.findings(judge(r.histories, o.Dir)), r.stopAll())
}

func prepareRoll(o *tlsOptions) (*rolling, error) {
	c, err := o.Open("roll", localcluster.Options{TLS: true, Lease: o.lease})
	if err != nil {
		return nil, err
	}
	r := &rolling{torture: newTorture(&o.options, c), control: o.control}
	r.planned, r.load.timeout, r.load.reconnecting = len(rollSteps), patience, o.clients/4
	if r.ca, err = c.Authority(); err != nil {
		return nil, err
	}
	for _, name := range c.Names() {
		c.UseConfig(name, r.path(name, localcluster.ConfigName))
		if err := errors.Join(r.install(name), c.Start(name)); err != nil {
			return nil, err
		}
	}
	return r, r.connectClients()
}

func (r *rolling) connectClients() (err error) {
	if err := r.install(clients); err != nil {
		return err
	}
	cfg := r.cluster.ClientConfig()
	if cfg.TLS, err = client.LoadTLS(r.path(clients, "ca.crt"), r.path(clients, clients+".crt"), r.path(clients, clients+".key")); err != nil {
		return err
	}
	r.dialer.TLS = cfg.TLS
	return r.connect(cfg)
}

// path is that of a file on a machine.
func (r *rolling) path(machine, file string) string {
	return filepath.Join(r.cluster.Dir(), "machines", machine, file)
}

// install gives a machine its files, and a configuration that names them.
func (r *rolling) install(machine string) error {
	text, err := os.ReadFile(r.cluster.ConfigPath())
	if err != nil {
		return err
	}
	own := strings.ReplaceAll(string(text), filepath.Dir(r.ca.CAPath()), r.path(machine, ""))
	return errors.Join(os.MkdirAll(r.path(machine, ""), 0o755), os.WriteFile(r.path(machine, localcluster.ConfigName), []byte(own), 0o644),
		r.copyTo(machine, r.ca.KeyPath(machine), r.ca.CertPath(machine), r.ca.CAPath()))
}

// copyTo overwrites files in place, as scp does.
func (r *rolling) copyTo(machine string, files ...string) error {
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := os.WriteFile(r.path(machine, filepath.Base(file)), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// rollSteps are the commands; after each, the files are copied.
var rollSteps = []string{"tls renew", "tls ca add", "tls renew", "tls ca drop"}

// oldMachine keeps a client's certificate of the first CA.
const oldMachine = "old"

func (r *rolling) roll(ctx context.Context) error {
	if err := errors.Join(os.MkdirAll(r.path(oldMachine, ""), 0o755), r.copyTo(oldMachine, r.ca.CertPath(clients), r.ca.KeyPath(clients)), r.healthy(ctx)); err != nil {
		return err
	}
	for _, command := range rollSteps {
		if err := r.step("roll", "arakoon "+command, func(ctx context.Context) error { return r.change(ctx, command) }); err != nil {
			return err
		}
	}
	return nil
}

// change gives a command, and copies the files to one machine after the other.
func (r *rolling) change(ctx context.Context, command string) error {
	if _, err := r.command(ctx, strings.Fields(command)...); err != nil {
		return err
	}
	for _, machine := range append(r.cluster.Names(), clients) {
		files := []string{r.ca.KeyPath(machine), r.ca.CertPath(machine), r.ca.CAPath()}
		if r.control && machine == clients {
			files = files[2:]
		}
		if err := r.copyTo(machine, files...); err != nil {
			return err
		}
		r.probe(ctx)
	}
	return r.onAllPorts(func(name, address string) error { return r.showsNewest(ctx, name, address) })
}

// probe connects to all nodes in turn for copyPause. Unlike a client it never tries again, which would hide
// a failed handshake.
func (r *rolling) probe(ctx context.Context) {
	for end := time.Now().Add(copyPause); time.Now().Before(end); time.Sleep(pinnedPace) {
		name := r.cluster.Names()[r.handshakes%len(r.cluster.Names())]
		r.handshakes++
		if err := r.ask(ctx, r.dialer, name); err != nil {
			r.failed = append(r.failed, fmt.Errorf("%s: %w", name, err))
		}
	}
}

func (r *rolling) onAllPorts(do func(name, address string) error) (err error) {
	for _, n := range r.cluster.Config().Nodes {
		for _, port := range []int{n.ClientPort, n.MessagingPort, n.AdminPort} {
			err = errors.Join(err, do(n.Name, net.JoinHostPort(n.IPs[0], strconv.Itoa(port))))
		}
	}
	return err
}

// showsNewest wants a port to show the certificate that the CA's directory has.
func (r *rolling) showsNewest(ctx context.Context, name, address string) error {
	newest, err := certs.ReadFile(r.ca.CertPath(name))
	if err != nil {
		return err
	}
	conn, err := r.dialer.Dial(ctx, name, address)
	if err != nil {
		return fmt.Errorf("%s at %s: %w", name, address, err)
	}
	defer func() { _ = conn.Close() }() // nothing was sent
	if !conn.(interface{ ConnectionState() tls.ConnectionState }).ConnectionState().PeerCertificates[0].Equal(newest[0]) {
		return fmt.Errorf("%s still shows its former certificate at %s", name, address)
	}
	return nil
}

// prove wants the old CA refused by every node, and a restarted node to rejoin: connections between nodes
// are old, and only new ones show that they accept each other.
func (r *rolling) prove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	old, err := client.LoadTLS(r.ca.CAPath(), r.path(oldMachine, clients+".crt"), r.path(oldMachine, clients+".key"))
	if err != nil {
		return err
	}
	for _, name := range r.cluster.Names() {
		if err := r.ask(ctx, certs.Dialer{TLS: old}, name); !strings.Contains(fmt.Sprint(err), "doesn't trust the CA") {
			return fmt.Errorf("%s should refuse a certificate of the old CA, and gave: %v", name, err)
		}
	}
	if err := errors.Join(r.restart(ctx, r.cluster.Names()[0]), harness.WaitHealthy(ctx, r.cluster)); err != nil {
		return err
	}
	r.print("all ports show the new certificates, the old CA is refused, and a restarted node has rejoined")
	return nil
}
