package server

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

// securedCluster is a cluster whose ports use TLS. Clients need no certificate unless a test
// requires one.
type securedCluster struct {
	*trio
	ca *authority.Authority
}

// newSecuredCluster starts n nodes, and returns when each of them serves every kind of request.
func newSecuredCluster(t *testing.T, n int, edit func(c *Config)) *securedCluster {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(100*24*time.Hour))
	require.NoError(t, err)
	tr := newTrio(t, n, func(i int, c *Config) {
		withAdmin(t)(i, c)
		require.NoError(t, ca.Issue(authority.Subject{Name: c.Name, Node: true}))
		c.TLS = TLS{Paths: certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath(c.Name), Key: ca.KeyPath(c.Name)}, Service: true, Admin: true}
		if edit != nil {
			edit(c)
		}
	})
	// A node with TLS refuses admin requests, watches and local reads while PolicyPending is true,
	// which may be the case even after it has acknowledged an update. PolicyPending is false before
	// the node first learns of a master, so that is checked first.
	tr.everywhere("the node has caught up after its start", func(s *Server) bool {
		return s.Status().Master != "" && !s.PolicyPending()
	})
	tr.awaitAddresses()
	return &securedCluster{trio: tr, ca: ca}
}

// tlsOf returns a TLS configuration with a new certificate for a user, or without a certificate for
// "".
func (l *securedCluster) tlsOf(user string) *tls.Config {
	cert, key := "", ""
	if user != "" {
		require.NoError(l.t, l.ca.Issue(authority.Subject{Name: user}))
		cert, key = l.ca.CertPath(user), l.ca.KeyPath(user)
	}
	cfg, err := client.LoadTLS(l.ca.CAPath(), cert, key)
	require.NoError(l.t, err)
	return cfg
}

// clientWith returns a client that is closed when the test ends. A nil configuration selects
// plaintext.
func (l *securedCluster) clientWith(encryption *tls.Config) *client.Client {
	cfg := client.Config{Cluster: "ricky", TLS: encryption, DialTimeout: nettest.Timeout,
		StallTimeout: nettest.Timeout, ResponseTimeout: nettest.Timeout}
	for _, n := range l.nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	c, err := client.New(cfg)
	require.NoError(l.t, err)
	l.t.Cleanup(func() { require.NoError(l.t, c.Close()) })
	return c
}

func (l *securedCluster) as(user string) *client.Client { return l.clientWith(l.tlsOf(user)) }

// withAdminUser makes root the first user, and returns its client.
func (l *securedCluster) withAdminUser() *client.Client {
	root := l.as("root")
	require.NoError(l.t, root.Admin().AddUser(testContext(l.t), "root"))
	return root
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
	t.Cleanup(cancel)
	return ctx
}
