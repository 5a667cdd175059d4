package server

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// TLS configures encryption for a node. If Paths contains a certificate, the messaging port uses
// mutual TLS. The remaining fields control the other ports.
type TLS struct {
	Paths    certs.Paths
	Protocol certs.Protocol // versions below TLS 1.2 apply only to the client port

	// Service requires TLS on the client port and the etcd port. ValidateService also requires
	// clients to present a certificate, or on the etcd port to log in with a password.
	Service, ValidateService bool
	// Admin requires TLS on the admin port, which otherwise accepts both TLS and plaintext.
	// ValidateAdmin also requires TLS clients to present a certificate.
	Admin, ValidateAdmin bool
	// Optional makes all ports accept plaintext as well, and makes the node fall back to plaintext
	// if a TLS connection to a peer fails.
	Optional bool

	config.EtcdTLS
}

// separate reports whether clients and peers see different certificates.
func (t *TLS) separate() bool { return t.ServicePaths.Cert != "" }

// checksRequests reports whether the etcd port must refuse the requests of a caller without an identity. With
// etcd's flags, the handshake requires a certificate instead, and a URL without TLS requires none.
func (t *TLS) checksRequests() bool { return t.ValidateService && !t.Optional && !t.separate() }

func (t *TLS) unverifiedPeers() bool { return t.PeerRule != nil && t.PeerRule.Unverified }

func (t *TLS) hasCertificate() bool { return t.Paths.Cert != "" || t.separate() }

// ErrCertificate is wrapped by the error that Start returns if the certificate, key or CA file
// cannot be loaded.
var ErrCertificate = errors.New("cannot load the TLS files")

// tlsPorts returns the maximum number of ports on this node that can use TLS. The client and etcd
// ports count as one. They share their handshake slots with the admin port, which adds its own to them.
func (c *Config) tlsPorts() int {
	if !c.TLS.hasCertificate() {
		return 0
	}
	return 3
}

// protection holds a node's TLS state and produces its security warnings.
type protection struct {
	cfg      *Config
	files    *certs.Files // of the messaging port, or nil if that port uses plaintext
	dialing  *certs.Files // for connections to peers, or nil if they use plaintext
	service  *certs.Files // of the other ports, or nil if TLS is disabled
	querying *certs.Files // for connections to the client ports of other nodes, or nil to use dialing or service
	ports    map[string]*tlslistener.Port

	verified map[*certs.Files]verification // accessed only by inspectFiles

	certificate atomic.Pointer[certificateState] // nil if TLS is disabled
	members     atomic.Pointer[core.Membership]
	policy      *auth.Policy // the argument of the last notePolicy, accessed only by the event loop
}

// certificateState is the result of the most recent inspection of the certificate files.
type certificateState struct {
	clusterinfo.Certificate
	problems []error
}

// verification is the part of a certificateState that depends only on a bundle and on the time. It is
// cached because computing it involves verifying signatures.
type verification struct {
	certificateState
	bundle *certs.Bundle
	due    time.Time // when the same bundle must be verified again
}

// verifyEvery is the longest interval between two verifications of unchanged certificates.
const verifyEvery = time.Minute

// openProtection loads the node's certificate, if one is configured.
func openProtection(cfg *Config) (*protection, error) {
	p := &protection{cfg: cfg, ports: map[string]*tlslistener.Port{}, verified: map[*certs.Files]verification{}}
	if !cfg.TLS.hasCertificate() {
		return p, nil
	}
	var err error
	if cfg.TLS.Paths.Cert != "" {
		p.files, err = certs.Open(cfg.TLS.Paths, p.requiredName())
		p.dialing = p.files
		p.service = p.files
	}
	if err == nil && cfg.TLS.PeerClientPaths.Cert != "" {
		p.dialing, err = certs.Open(cfg.TLS.PeerClientPaths, "")
	}
	if err == nil && cfg.TLS.separate() {
		p.service, err = certs.Open(cfg.TLS.ServicePaths, "")
	}
	if err == nil && cfg.TLS.ServiceClientPaths.Cert != "" {
		p.querying, err = certs.Open(cfg.TLS.ServiceClientPaths, "")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCertificate, err)
	}
	p.inspectFiles()
	return p, nil
}

// requiredName returns the name that the certificate of this node must have, or "" if any name is valid.
func (p *protection) requiredName() string {
	if p.cfg.TLS.PeerRule != nil {
		return ""
	}
	return p.cfg.Name
}

// wrap replaces the listeners of the TLS-enabled ports with TLS listeners. clients holds the
// connection slots of the client ports, and policy returns the current users.
func (p *protection) wrap(ls *listeners, clients *guard.Slots, gate *guard.Gate, policy func() *auth.Policy) {
	if p.service == nil {
		return
	}
	t := &p.cfg.TLS
	cpu := tlslistener.NewCPUSemaphore()
	listen := &p.cfg.Nodes[p.cfg.self()].Listen
	addresses := map[string][]string{"etcd": listen.Etcd, "metrics": listen.Metrics}
	wrap := func(sockets []net.Listener, c tlslistener.Config) {
		c.Node = p.requiredName()
		c.Files = cmp.Or(c.Files, p.service)
		c.IsNode = func(id certs.Identity) bool { return p.isNode(c.Name, id) }
		c.CPU = cpu
		c.EtcdIgnoresNames = t.EtcdIgnoresNames
		c.Trusts = gate.Knows
		c.Limits = p.cfg.Limits
		c.Log = p.cfg.Log
		c.Revoked = func(conn *tlslistener.Conn) error { return p.checkRevoked(c.Name, conn, policy()) }
		c.Optional = t.Optional && !c.AllowPlaintext
		p.ports[c.Name] = tlslistener.New(c)
		for i, l := range sockets {
			if own := addresses[c.Name]; i >= len(own) || !slices.Contains(t.Plaintext, own[i]) {
				sockets[i] = p.ports[c.Name].Listen(l)
			}
		}
	}
	if p.files != nil {
		wrap(ls.peer, tlslistener.Config{Name: "messaging", Files: p.files, Protocol: t.Protocol.Modern(),
			Mutual: !t.unverifiedPeers(), Refusal: peer.TLSRefusal()})
	}
	handshakes := guard.NewBorrowingSlots("client, TLS handshakes", 2*p.cfg.Limits.Handshakes, clients, p.cfg.Log)
	handshakes.Trusts = gate.Knows
	wrap(ls.admin, tlslistener.Config{Name: "admin", Slots: handshakes, Protocol: t.Protocol.Modern(), Mutual: t.ValidateAdmin,
		AllowPlaintext: !t.Admin, Refusal: admin.TLSRefusal()})
	if t.separate() && len(ls.metrics) > 0 {
		wrap(ls.metrics, tlslistener.Config{Name: "metrics", Slots: handshakes, Protocol: t.Protocol.Modern(),
			Mutual: t.ServicePaths.CA != "", Refusal: admin.TLSRefusal()})
	}
	if t.Service {
		wrap(ls.client, tlslistener.Config{Name: "client", Slots: handshakes, Protocol: t.Protocol, Mutual: t.ValidateService, Refusal: native.TLSRefusal()})
	}
	if t.Service && len(ls.etcd) > 0 {
		wrap(ls.etcd, tlslistener.Config{Name: "etcd", Slots: handshakes, Protocol: t.Protocol.Modern(), Mutual: t.ValidateService,
			AllowNoCertificate: !t.separate(),
			Refusal:            admin.TLSRefusal(), OtherRefusals: map[byte][]byte{native.FirstByte: native.TLSRefusal()},
			NextProtocols: []string{"h2", "http/1.1"}}) // in this order, because a proxy that offers both may carry gRPC
	}
}

// isNode reports whether a verified certificate identifies a node on the named port. Arakoon's CA gives both key
// usages only to nodes. The CAs of etcd clusters often give them to clients too, so the name in the certificate
// decides instead. The name is trusted only if the same CAs issue the certificates of peers, because the issuer
// of client certificates could otherwise create nodes.
func (p *protection) isNode(port string, id certs.Identity) bool {
	switch t := &p.cfg.TLS; {
	case port == "messaging" && t.PeerRule != nil:
		return true // package peer applies the rule
	case !t.separate():
		return id.Node
	}
	members := p.members.Load()
	// The certificate of a removed member is that of an ordinary client, as in etcd. Installers use it to add the
	// machine again.
	removed := members.WasRemoved(id.Name) && id.Name != p.cfg.Name
	return id.Node && p.sharesCAs() && !removed && (p.cfg.Nodes.Find(id.Name) != nil || members.Find(id.Name) != nil)
}

// sharesCAs reports whether the certificates of clients and of peers are verified with the same CAs.
func (p *protection) sharesCAs() bool {
	if p.files == nil {
		return false
	}
	peers, _ := p.files.Last()
	clients, _ := p.service.Last()
	return len(peers.Authorities) > 0 && peers.Pool.Equal(clients.Pool)
}

// setMembers records a new membership, and closes the connections of the nodes that it has removed.
func (p *protection) setMembers(m core.Membership) {
	p.members.Store(&m)
	p.closeRevoked()
}

// nodeOfProgram implements native.Config.NodeOfProgram. It excludes a removed peer, which package peer still expects if
// the configuration file lists it as a learner.
func (s *Server) nodeOfProgram(token string) string {
	node := s.peers.NodeOfProgram(token)
	if node != s.cfg.Name && s.protection.members.Load().WasRemoved(node) {
		return ""
	}
	return node
}

// notePolicy closes the connections whose certificates a new policy has revoked.
func (p *protection) notePolicy(policy *auth.Policy) {
	if policy != p.policy && !policy.SamePins(p.policy) {
		p.closeRevoked()
	}
	p.policy = policy
}

func (p *protection) closeRevoked() {
	for _, port := range p.ports { // order does not matter
		port.CloseRevoked()
	}
}

// checkRevoked returns an error if the named port must refuse the valid certificate of a connection.
func (p *protection) checkRevoked(port string, conn *tlslistener.Conn, policy *auth.Policy) error {
	id := &conn.Identity
	members := p.members.Load()
	switch {
	case port == "messaging" && p.cfg.TLS.PeerRule != nil:
		return nil // the certificate of the peers may have the name of a user, whose removal must not stop the cluster
	case id.Node && (id.Name == p.cfg.Name || members.Find(id.Name) != nil):
		// Removing a user with the name of a member must not cut that member off. A removed node still
		// accepts its own certificate, with which an operator on its machine inspects it.
		return nil
	case conn.IsNode() && port != "messaging" && members.WasRemoved(id.Name):
		// While a cluster has no users, this certificate would give access to all keys. On the messaging
		// port, package core decides about each message. With etcd's flags the caller has become an ordinary
		// client instead (see isNode), and may be waiting for the response to its own removal.
		return &certs.Error{Reason: certs.NodeRemoved, Detail: "issued to " + id.Name}
	case policy.Revokes(id.Name, conn.Certificate):
		return &certs.Error{Reason: certs.Revoked, Detail: "issued to " + id.Name}
	default:
		return nil
	}
}

// usedCertificates returns the certificates with which clients have connected to any port.
func (p *protection) usedCertificates() (used []tlslistener.UsedCertificate) {
	for _, name := range slices.Sorted(maps.Keys(p.ports)) {
		used = append(used, p.ports[name].UsedCertificates()...)
	}
	return used
}

// authorities returns the fingerprints of the names of the trusted CAs.
func (p *protection) authorities() (names command.Fingerprints) {
	if p.service == nil {
		return ""
	}
	b, _ := p.service.Last()
	for _, ca := range b.Authorities {
		names += command.FingerprintsOf(ca.RawSubject)
	}
	return names
}

// peerDialer returns the dialer for connections to the messaging ports of other nodes.
func (p *protection) peerDialer() certs.Dialer {
	var d certs.Dialer
	if p.dialing != nil {
		d = p.dialing.PeerDialer(p.cfg.TLS.Protocol.Modern(), p.cfg.TLS.PeerRule)
		d.Optional = p.cfg.TLS.Optional
	}
	d.Connect = p.cfg.Environment.Dial
	return d
}

// adminDialer returns the dialer for connections to the admin ports of other nodes.
func (p *protection) adminDialer() certs.Dialer {
	if p.cfg.EtcdFlags {
		return p.clientDialer() // the client URLs serve the admin requests
	}
	return p.peerDialer()
}

// clientDialer returns the dialer for connections to the client ports of other nodes.
func (p *protection) clientDialer() certs.Dialer {
	t := &p.cfg.TLS
	d := certs.Dialer{Connect: p.cfg.Environment.Dial}
	if !t.Service {
		return d
	}
	if !t.separate() {
		return p.peerDialer()
	}
	var hosts []string
	for _, n := range p.cfg.Nodes {
		hosts = append(hosts, n.IPs...)
	}
	files := cmp.Or(p.querying, p.service)
	if p.dialing != nil && (p.sharesCAs() || t.ServicePaths.CA == "") {
		files = p.dialing
	}
	d.TLS = files.HostConfig(t.Protocol.Modern(), hosts)
	return d
}

// ClientConfig returns the configuration of a client that runs on this node. It knows all nodes of c,
// dials through c.Environment, and presents the node's certificate and c.ProgramToken.
func (c *Config) ClientConfig() (client.Config, error) {
	p, err := openProtection(c)
	if err != nil {
		return client.Config{}, err
	}
	d := p.clientDialer()
	cfg := client.Config{Cluster: c.ClusterID, TLS: d.TLS, TLSOptional: d.Optional, Dial: d.Connect,
		Token: c.ProgramToken,
		// A program that needs a long lease period delays its client as much as its node.
		DialTimeout:  max(client.DefaultDialTimeout, c.LeasePeriod),
		ProbeDelay:   max(client.DefaultProbeDelay, c.LeasePeriod/4),
		StallTimeout: max(client.DefaultStallTimeout, c.LeasePeriod)}
	for _, n := range c.Nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	return cfg, nil
}

// adminRules returns the rules that determine which admin port requests require a client
// certificate while the cluster has no users.
func (p *protection) adminRules() admin.Rules {
	t := &p.cfg.TLS
	encrypted := t.Admin && !t.Optional
	// Without a CA for clients, nobody can have an identity until there are users, whose roles then apply.
	hasClientCA := !t.separate() || t.ServicePaths.CA != ""
	return admin.Rules{Encrypted: encrypted, PagesNeedIdentity: encrypted && t.checksRequests(),
		AdminNeedsIdentity: (t.Admin || t.Service) && !t.Optional && hasClientCA,
		KeysNeedIdentity:   t.ValidateService && !t.Optional}
}

// inspectFiles reloads the TLS files if they have changed and records any problems with the
// certificates. The status describes the certificate that expires first.
func (p *protection) inspectFiles() {
	t := &p.cfg.TLS
	st := p.inspect(p.service, cmp.Or(t.ServicePaths, t.Paths))
	add := func(files *certs.Files, paths certs.Paths) {
		other := p.inspect(files, paths)
		st.problems = append(st.problems, other.problems...)
		if other.Expires.Before(st.Expires) {
			st.Certificate = other.Certificate
		}
	}
	if p.files != p.service && p.files != nil {
		add(p.files, t.Paths)
	}
	if p.dialing != p.files {
		add(p.dialing, t.PeerClientPaths)
	}
	p.certificate.Store(st)
}

func (p *protection) inspect(files *certs.Files, paths certs.Paths) *certificateState {
	files.Current()
	b, ignored := files.Last()
	if last := p.verified[files]; last.bundle != b || !time.Now().Before(last.due) {
		p.verified[files] = p.verify(files, b)
	}
	st := p.verified[files].certificateState
	st.problems = slices.Clone(st.problems)
	if ignored != nil {
		st.problems = append(st.problems, fmt.Errorf("the TLS files have changed but cannot be used, so the previous ones stay in use: %w", ignored))
	}
	if err := paths.CheckKeyMode(); err != nil {
		st.problems = append(st.problems, err)
	}
	return &st
}

// verify checks the certificate in b, which is the current bundle of files.
func (p *protection) verify(files *certs.Files, b *certs.Bundle) verification {
	st := certificateState{Certificate: clusterinfo.Certificate{Expires: b.Expires(), Issuer: b.Certificate.Leaf.Issuer.CommonName}}
	for _, ca := range b.Authorities {
		st.Trusts = append(st.Trusts, ca.Subject.CommonName)
	}
	st.DaysLeft = certs.DaysLeft(st.Expires)
	if err := b.Check(p.requiredName()); err != nil && files == p.dialing && !p.cfg.TLS.unverifiedPeers() {
		st.problems = append(st.problems, fmt.Errorf("other nodes and clients will refuse this node's certificate: %w", err))
	} else if b.NeedsRenewal() {
		st.problems = append(st.problems, remedy.Wrap(
			fmt.Errorf("the certificate expires in %d days, on %s", st.DaysLeft, st.Expires.Format(time.DateOnly)), certs.Renew))
	}
	if n := p.cfg.Nodes.Find(p.cfg.Name); n != nil && p.cfg.TLS.Service && files == p.service {
		if err := certs.CheckHosts(b.Certificate.Leaf, n.VerifiedHosts); err != nil {
			st.problems = append(st.problems, err)
		}
	}
	// The interval shrinks near the time of expiry, so that the expiry is reported at once, and a certificate
	// that lives for only minutes still gets its warning.
	interval := min(verifyEvery, time.Until(st.Expires).Abs()/8)
	return verification{certificateState: st, bundle: b, due: time.Now().Add(interval)}
}

// These warnings describe the ways in which a node can be unprotected.
const (
	warnPlaintextPeers     = "peers use plaintext: anyone with access to the peer URLs can read all data and impersonate a node. Next: use https for the peer URLs"
	warnUnverifiedPeers    = "peers are not authenticated, because they sign their own certificates: anyone with access to the peer URLs can read all data and impersonate a node. Next: replace --peer-auto-tls by certificates of a CA"
	warnPlaintextURL       = "a client URL uses http: anyone with access to it can read its traffic and connect without a certificate. Next: use https, or a loopback address"
	warnTLSOptional        = "tls_optional is on: plaintext connections are accepted, even from nodes. Next, once no plaintext connections remain: remove that option"
	warnPlaintextPasswords = "passwords are accepted without TLS: anyone who can observe the network can read them, and the tokens that replace them. Next: enable TLS, then set new passwords"
	warnNotEnforced        = "the cluster has users, but access control is off: every client that can connect can read, " +
		"write and administer it. Next: give the user root the role root, and run etcdctl auth enable"
	warnNoUsersWithTLS = "the cluster has no users: anyone with a certificate can read, write and administer it. Next: arakoon user add NAME, with the name in your own certificate"
)

// These warnings have a step that depends on how the node was started.
var (
	warnPlaintext = remedy.Message{
		Problem: "TLS is disabled: anyone with network access can read all traffic, connect without authentication, and impersonate a node",
		Next:    remedy.Either(remedy.Do("%s, then restart the nodes", advice.EnableTLS), advice.EnableTLS)}
	warnPlaintextClients = remedy.Message{
		Problem: "clients use plaintext: anyone with access to the client port can read its traffic and connect without authentication",
		Next:    advice.Option("tls_service = true", "use https for the client URLs")}
	warnNoUsers = remedy.Message{
		Problem: "the cluster has no users: anyone who connects can read, write and administer it",
		Next: advice.Option("connect with a client certificate and run arakoon user add NAME, with the name in that certificate",
			"run arakoon user add NAME, with a client certificate of that name over https, or else with --token-file")}
)

// unencrypted returns a warning if the node allows plaintext client or peer traffic, and ""
// otherwise.
func (p *protection) unencrypted() string {
	switch t := &p.cfg.TLS; {
	case p.files == nil && !t.Service:
		return warnPlaintext.For(p.cfg.EtcdFlags)
	case p.files == nil:
		return warnPlaintextPeers
	case t.unverifiedPeers():
		return warnUnverifiedPeers
	case t.Optional:
		return warnTLSOptional
	case !t.Service:
		return warnPlaintextClients.For(p.cfg.EtcdFlags)
	}
	return ""
}

// hasExposedURL reports whether other machines can reach a client URL that uses no TLS although another one does.
func (p *protection) hasExposedURL() bool {
	return p.cfg.TLS.Service && slices.ContainsFunc(p.cfg.Nodes[p.cfg.self()].Listen.Etcd, func(a string) bool {
		return slices.Contains(p.cfg.TLS.Plaintext, a) && !address.LocalOnly(a)
	})
}

// exposesPasswords reports whether clients can send a valid password without TLS.
func (p *protection) exposesPasswords(policy *auth.Policy) bool {
	return (!p.cfg.TLS.Service || p.cfg.TLS.Optional || p.hasExposedURL()) && policy.HasPasswords() && !policy.Open()
}

// whileOpen returns the warning for a cluster whose policy is open.
func (p *protection) whileOpen(policy *auth.Policy) string {
	switch t := &p.cfg.TLS; {
	case policy.Len() > 0:
		return warnNotEnforced
	case t.ValidateService && !t.Optional && len(t.Plaintext) == 0:
		return warnNoUsersWithTLS
	default:
		return warnNoUsers.For(p.cfg.EtcdFlags)
	}
}

// describe returns the security status reported to clients and operators. pending is Server.PolicyPending.
func (p *protection) describe(policy *auth.Policy, pending bool) clusterinfo.Protection {
	open := policy.Open()
	d := clusterinfo.Protection{HasUsers: !open, Open: []string{}, Warnings: []string{}, Plaintext: []string{}}
	if text := p.unencrypted(); text != "" {
		d.Open = append(d.Open, text)
	}
	if p.hasExposedURL() {
		d.Open = append(d.Open, warnPlaintextURL)
	}
	if p.exposesPasswords(policy) {
		d.Open = append(d.Open, warnPlaintextPasswords)
	}
	if open && (p.service != nil || policy.Len() > 0) && !pending {
		d.Open = append(d.Open, p.whileOpen(policy))
	}
	if st := p.certificate.Load(); st != nil {
		d.Certificate = &st.Certificate
		for _, problem := range st.problems {
			d.Warn(problem, p.cfg.EtcdFlags)
		}
	}
	for _, used := range p.usedCertificates() {
		d.UsedCertificates = append(d.UsedCertificates, used.Digest)
	}
	for _, name := range []string{"client", "messaging", "admin", "etcd"} {
		port := p.ports[name]
		if port != nil && p.cfg.TLS.Optional && (name != "admin" || p.cfg.TLS.Admin) {
			d.Plaintext = appendPlaintextUse(d.Plaintext, name, port.Stats())
		}
	}
	return d
}

// plaintextReportPeriod is how long a plaintext connection is reported after it was accepted, even
// if it has since been closed.
const plaintextReportPeriod = 3 * time.Second

// appendPlaintextUse appends a message to list if the port has open or recent plaintext
// connections.
func appendPlaintextUse(list []string, port string, st tlslistener.Stats) []string {
	if st.PlaintextOpen == 0 && (st.LastPlaintext == nil || time.Since(st.LastPlaintext.Time) > plaintextReportPeriod) {
		return list
	}
	return append(list, fmt.Sprintf("the %s port is receiving plaintext connections: %d are open, the last came from %s", port, st.PlaintextOpen, st.LastPlaintext.Address))
}
