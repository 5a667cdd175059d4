package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// moving is a cluster on its way from clear text to TLS.
type moving struct {
	*torture
	before  *config.Config // in clear text
	control bool
}

// moveToTLS locks a cluster that runs in clear text, under load.
func moveToTLS(ctx context.Context, o *tlsOptions) (string, error) {
	t, err := prepare(&o.options, "move", o.Binary, localcluster.Options{ClearText: true})
	if err != nil {
		return "", err
	}
	m := &moving{torture: t, before: t.cluster.Config(), control: o.control}
	t.planned, t.load.timeout, t.load.reconnecting = 2+2*len(t.cluster.Names()), patience, o.clients/4
	t.load.cfg = t.cluster.ClientConfig()
	if err = t.all(m.move); err == nil {
		err = m.refusesClearText(ctx)
	}
	w := t.load
	return fmt.Sprintf("refused=%d lost=%d stale=%d unknown=%d move_acked=%d", w.refused.Load(), w.counters.lost, w.counters.stale, w.unknown.Load(), w.counters.acks),
		errors.Join(err, w.unserved(), t.findings(judge(t.histories, o.Dir)), t.stopAll())
}

func (m *moving) move() error {
	if err := m.step("init", "arakoon tls init", m.init); err != nil {
		return err
	}
	if m.control {
		return m.moveAtOnce()
	}
	if err := m.restartAll("speaks both"); err != nil {
		return err
	}
	if err := m.step("clients", "they speak TLS, and status shows no clear text", m.moveClients); err != nil {
		return err
	}
	if err := m.requireTLS(); err != nil {
		return err
	}
	return m.restartAll("speaks TLS only")
}

// moveAtOnce is the control: the nodes speak TLS only from their first restart on. None is healthy then
// until a second one follows, so a pause takes the place of that wait.
func (m *moving) moveAtOnce() error {
	err := m.requireTLS()
	for _, name := range m.cluster.Names() {
		m.load.killed.Store(name, true)
		err = errors.Join(err, m.cluster.Stop(name), m.cluster.Start(name))
		time.Sleep(m.lease)
	}
	return err
}

func (m *moving) init(ctx context.Context) error {
	if _, err := m.command(ctx, "tls", "init"); err != nil {
		return err
	}
	return m.cluster.Reload()
}

// requireTLS takes tls_optional out of the file.
func (m *moving) requireTLS() error {
	return m.cluster.Edit(func(text string) string { return strings.Replace(text, "tls_optional = true\n", "", 1) })
}

func (m *moving) restartAll(then string) error {
	for _, name := range m.cluster.Names() {
		if err := m.step("restart", name+" "+then, func(ctx context.Context) error { return m.restart(ctx, name) }); err != nil {
			return err
		}
	}
	return nil
}

// inClearText is in what status says of a port that is still used so.
const inClearText = "connections in clear text"

// moveClients starts the clients anew with TLS only, and waits until status has seen the last clear text.
func (m *moving) moveClients(ctx context.Context) error {
	if out, err := m.command(ctx, "status"); !strings.Contains(string(out), inClearText) {
		return fmt.Errorf("status doesn't tell of the clients in clear text (%v):\n%s", err, out)
	}
	cfg := m.cluster.ClientConfig()
	cfg.TLSOptional = false
	m.load.end()
	if err := errors.Join(m.admin.Close(), m.connect(cfg), m.load.start()); err != nil {
		return err
	}
	return m.until(ctx, func() error {
		out, err := m.command(ctx, "status")
		if err == nil && strings.Contains(string(out), inClearText) {
			return errors.Join(fmt.Errorf("status still tells of clear text:\n%s", out), sleep(ctx, time.Second))
		}
		return err
	})
}

// refusesClearText wants each port of each node to answer clear text with the news that it speaks TLS.
func (m *moving) refusesClearText(ctx context.Context) error {
	for i := range m.before.Nodes {
		n := &m.before.Nodes[i]
		_, admin := adminclient.Status(ctx, m.before, n, true)
		for port, err := range map[string]error{"client": m.ask(ctx, certs.Dialer{}, n.Name), "admin": admin, "messaging": m.hello(n)} {
			if !strings.Contains(fmt.Sprint(err), "speaks TLS") {
				return fmt.Errorf("the %s port of %s should refuse clear text, and gave: %v", port, n.Name, err)
			}
		}
	}
	m.print("all ports refuse clear text")
	return nil
}

// hello greets a messaging port in clear text, in the name of another node; nil: it is welcome.
func (m *moving) hello(n *config.Node) error {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(n.IPs[0], strconv.Itoa(n.MessagingPort)), patience)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()            // the answer was read
	_ = conn.SetDeadline(time.Now().Add(patience)) // an error shows at the read
	from := slices.DeleteFunc(m.before.Names(), func(name string) bool { return name == n.Name })[0]
	_, _ = conn.Write(handshake.AppendHello(nil, handshake.Hello{Oldest: core.Version, Newest: core.Version, Cluster: m.before.ClusterID, From: from, To: n.Name})) // the same
	answer, _, err := handshake.Read(conn)
	if err != nil {
		return err
	}
	if version, reason, err := handshake.DecodeWelcome(answer); version == 0 {
		return errors.Join(err, errors.New(reason))
	}
	return nil
}
