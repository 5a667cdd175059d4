package realnet

import (
	"context"
	"crypto/tls"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// locked is a cluster whose ports speak TLS. Clients need no certificate unless a test says so.
type locked struct {
	*trio
	ca *authority.Authority
}

func newLocked(t *testing.T, n int, edit func(c *Config)) *locked {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(100*24*time.Hour))
	require.NoError(t, err)
	return &locked{ca: ca, trio: newTrio(t, n, func(i int, c *Config) {
		withAdmin(t)(i, c)
		require.NoError(t, ca.Issue(authority.Subject{Name: c.Name, Node: true}))
		c.LeasePeriod = testLease / time.Duration(4-min(n, 3)) // one node alone loses no lease
		c.TLS = TLS{Paths: certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath(c.Name), Key: ca.KeyPath(c.Name)}, Service: true, Admin: true}
		if edit != nil {
			edit(c)
		}
	})}
}

// tlsOf gives a user a new certificate; "" gets none.
func (l *locked) tlsOf(user string) *tls.Config {
	cert, key := "", ""
	if user != "" {
		require.NoError(l.t, l.ca.Issue(authority.Subject{Name: user}))
		cert, key = l.ca.CertPath(user), l.ca.KeyPath(user)
	}
	cfg, err := client.LoadTLS(l.ca.CAPath(), cert, key)
	require.NoError(l.t, err)
	return cfg
}

// clientWith returns a client that the test's end closes; nil speaks clear text.
func (l *locked) clientWith(encryption *tls.Config) *client.Client {
	cfg := client.Config{Cluster: "ricky", TLS: encryption, DialTimeout: nettest.Patience}
	for _, n := range l.nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	c, err := client.New(cfg)
	require.NoError(l.t, err)
	l.t.Cleanup(func() { require.NoError(l.t, c.Close()) })
	return c
}

func (l *locked) as(user string) *client.Client { return l.clientWith(l.tlsOf(user)) }

// withAdminUser makes root the first user, and returns its client.
func (l *locked) withAdminUser() *client.Client {
	root := l.as("root")
	require.NoError(l.t, root.AddUser(patient(l.t), "root"))
	return root
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Patience)
	t.Cleanup(cancel)
	return ctx
}
