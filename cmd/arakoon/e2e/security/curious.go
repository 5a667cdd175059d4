package security

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// An attack that only wants to know.

// Where the stranger gets its bytes.
const (
	atPorts        = "at the nodes' ports"
	atDeadNode     = "at a dead node's addresses"
	betweenNodes   = "between the nodes"
	betweenClients = "between a client and the nodes"
)

// What a client stores while the stranger looks on.
const secretKey, secretValue = "the-secret-key", "the-secret-value"

// curiousStranger ends when it has tried everything, however long that takes on this machine.
func curiousStranger(ctx context.Context, s *stage) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), longestAttack/2)
	defer cancel()
	followers, err := s.followers(ctx)
	if err != nil {
		return err
	}
	outsiders, err := s.outsiders(followers[0])
	if err = errors.Join(err, s.storeThroughRelays(ctx)); err != nil {
		return err
	}
	s.askEverything(ctx, outsiders)
	_, told, err := s.overhearFollower(ctx) // not recorded: it tells what to look for
	for i := 0; i < len(outsiders) && err == nil; i++ {
		err = outsiders[i].listenAs(ctx, told.self.Name)
	}
	if err != nil {
		return err
	}
	return s.findSecrets(told)
}

func (s *stage) findSecrets(told *secrets) (err error) {
	secrets := map[string]string{"the cluster's id": s.id, "a key": secretKey, "a value": secretValue, "a bystander's key": "bystander",
		"the cluster's incarnation": string(told.genesis.Cluster[:]), "the cluster's incarnation as text": told.genesis.Cluster.String()}
	for _, source := range []string{atPorts, atDeadNode, betweenNodes, betweenClients} {
		err = errors.Join(err, s.recorded.search(source, secrets))
	}
	return err
}

// storeThroughRelays is a well-behaved client whose connections are recorded.
func (s *stage) storeThroughRelays(ctx context.Context) (err error) {
	cfg := s.c.ClientConfig()
	for _, n := range cfg.Nodes {
		if n.Addresses[0], err = s.relay(ctx, betweenClients, n.Addresses[0]); err != nil {
			return err
		}
	}
	cl, err := client.New(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = cl.Close() }() // the answers have come
	if err = cl.Set(ctx, secretKey, []byte(secretValue)); err == nil {
		_, err = cl.Get(ctx, secretKey)
	}
	return err
}

// askEverything puts the questions of each kind of port to it, and the first of them to the other ports. Of
// TLS it tries each version in use.
func (s *stage) askEverything(ctx context.Context, outsiders []impostor) {
	together(s.c.Names(), func(node string) {
		questions := map[string][][]byte{s.c.Address(node): s.clientQuestions(), s.peerAddress(node): s.peerQuestions(node), s.adminAddress(node): s.adminQuestions()}
		for _, o := range outsiders {
			for address := range questions {
				for port, these := range questions {
					if port != address {
						these = these[:1]
					}
					o.upTo(tls.VersionTLS12).ask(ctx, address, these)
					o.upTo(tls.VersionTLS13).ask(ctx, address, these)
				}
			}
		}
	})
}

// upTo is the same attacker with a highest version of TLS. It records the certificates and names of CAs
// that it is shown, also in a handshake that fails.
func (s *stage) upTo(version uint16) *stage {
	if s.tls == nil {
		return s
	}
	c, shown := s.tls.Clone(), s.recorded.add(atPorts)
	c.MaxVersion = version
	c.VerifyConnection = func(state tls.ConnectionState) error { return recordChain(shown, state) }
	c.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		_, _ = shown.Write(slices.Concat(r.AcceptableCAs...))
		return s.tls.GetClientCertificate(r)
	}
	return s.with(c)
}

func recordChain(w io.Writer, state tls.ConnectionState) (err error) {
	for _, c := range state.PeerCertificates {
		_, err = w.Write(c.Raw)
	}
	return err
}

// ask sends questions, each on a connection of its own, and records the answers.
func (s *stage) ask(ctx context.Context, address string, questions [][]byte) {
	const enough = 300 * time.Millisecond // for an answer, where the node keeps the connection
	for _, q := range questions {
		if conn, err := s.dial(ctx, address); err == nil {
			s.hit(1)
			_ = conn.SetDeadline(time.Now().Add(enough))
			_, _ = conn.Write(q)
			_, _ = io.Copy(s.recorded.add(atPorts), conn)
			_ = conn.Close()
		}
	}
}

// clientQuestions and peerQuestions also have a lucky guess of the cluster's id, which no answer may confirm.
func (s *stage) clientQuestions() [][]byte {
	everything := command.RangeEntries{First: command.Open(), Last: command.Open(), Max: -1}
	return [][]byte{wire.AppendCommand(wire.AppendPrologue(nil, "guess"), wire.OpStatistics),
		wire.AppendQuery(wire.AppendPrologue(nil, s.id), wire.Consistency{}, everything)}
}

func (s *stage) peerQuestions(to string) [][]byte {
	lucky := hello(s.id, s.peersOf(to)[0], to)
	return [][]byte{hello("guess", "stranger", to), handshake.AppendIntroduction(lucky, handshake.Introduction{Identity: forged})}
}

func (s *stage) adminQuestions() (all [][]byte) {
	for _, request := range []string{"GET /statusz", "GET /", "GET /metrics", "GET /livez", "GET /readyz?verbose", "GET /debug/pprof/",
		"GET /debug/pprof/goroutine?debug=2", "GET /debug/pprof/profile?seconds=1", "GET /none", "POST /handover?to=none", "POST /locality", "POST /members"} {
		for _, header := range []string{"Accept: */*", admin.ClusterHeader + ": guess", admin.ClusterHeader + ": " + s.id, admin.NodeHeader + ": guess",
			"Authorization: Bearer guess", "Authorization: Basic YWRtaW46Z3Vlc3M="} {
			all = append(all, fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n%s\r\n\r\n", request, header))
		}
	}
	return all
}

// listenAs records what nodes, clients and operators say at the addresses of a dead node.
func (s *stage) listenAs(ctx context.Context, dead string) error {
	ctx, cancel := context.WithTimeout(ctx, redialWithin)
	defer cancel()
	for _, address := range s.portsOf(dead) {
		stop, err := s.listen(ctx, address, s.recordCaller)
		if err != nil {
			return err
		}
		defer stop()
	}
	<-ctx.Done()
	return nil
}

func (s *stage) recordCaller(conn net.Conn) {
	said := s.recorded.add(atDeadNode)
	_, _ = conn.Write(welcome())
	_, _ = io.Copy(said, conn)
	if encrypted, ok := conn.(*tls.Conn); ok {
		_ = recordChain(said, encrypted.ConnectionState())
	}
}
