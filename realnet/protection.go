package realnet

import (
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// TLS says how a node encrypts. Without a certificate in Paths everything is clear text; with one, the
// messaging port speaks mutual TLS.
type TLS struct {
	Paths    certs.Paths
	Protocol certs.Protocol // versions below 1.2 count on the client port only

	Service, ValidateService bool // the client port speaks TLS only; it requires a certificate
	Admin, ValidateAdmin     bool // the same for the admin port, which otherwise speaks both
	Optional                 bool // all ports speak clear text too, and peers are dialled in it if TLS fails
}

// ErrCertificate is in the error of a start whose certificate, key or CA can't be read.
var ErrCertificate = errors.New("the files for TLS can't be used")

// tlsPorts is how many ports speak TLS, at most.
func (c *Config) tlsPorts() int {
	if c.TLS.Paths.Cert == "" {
		return 0
	}
	if n := c.Nodes.Find(c.Name); n != nil && n.EtcdPort != 0 {
		return 4
	}
	return 3
}

// protection is a node's TLS, and what the node says of it.
type protection struct {
	cfg   *Config
	files *certs.Files // nil: clear text
	ports map[string]*tlslistener.Port

	certificate atomic.Pointer[certificateState] // nil in clear text
}

// certificateState is what the last look at the files has found. Signatures are checked for it, so it
// isn't made anew for each question.
type certificateState struct {
	client.Certificate
	problems []string
}

// openProtection reads the node's certificate, if it has one.
func openProtection(cfg *Config) (*protection, error) {
	p := &protection{cfg: cfg, ports: map[string]*tlslistener.Port{}}
	if cfg.TLS.Paths.Cert == "" {
		return p, nil
	}
	var err error
	if p.files, err = certs.Open(cfg.TLS.Paths, cfg.Name); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCertificate, err)
	}
	p.inspectFiles()
	return p, nil
}

// wrap puts TLS in front of the listeners.
func (p *protection) wrap(ls *listeners) {
	if p.files == nil {
		return
	}
	t, turns := &p.cfg.TLS, tlslistener.NewTurns()
	wrap := func(sockets []net.Listener, c tlslistener.Config) {
		c.Node = p.cfg.Name
		c.Files = p.files
		c.Turns = turns
		c.Limits = p.cfg.Limits
		c.Log = p.cfg.Log
		c.Optional = t.Optional && !c.ClearText
		p.ports[c.Name] = tlslistener.New(c)
		for i, l := range sockets {
			sockets[i] = p.ports[c.Name].Listen(l)
		}
	}
	wrap(ls.peer, tlslistener.Config{Name: "messaging", Protocol: t.Protocol.Modern(), Mutual: true, Refusal: peer.TLSRefusal()})
	wrap(ls.admin, tlslistener.Config{Name: "admin", Protocol: t.Protocol.Modern(), Mutual: t.ValidateAdmin, ClearText: !t.Admin, Refusal: admin.TLSRefusal()})
	if t.Service {
		wrap(ls.client, tlslistener.Config{Name: "client", Protocol: t.Protocol, Mutual: t.ValidateService, Refusal: native.TLSRefusal()})
	}
	if t.Service && len(ls.etcd) > 0 {
		wrap(ls.etcd, tlslistener.Config{Name: "etcd", Protocol: t.Protocol.Modern(), Mutual: t.ValidateService, NextProtocols: []string{"h2"}})
	}
}

// peerDialer is how this node connects to others.
func (p *protection) peerDialer() certs.Dialer {
	if p.files == nil {
		return certs.Dialer{}
	}
	return certs.Dialer{TLS: p.files.ClientConfig(p.cfg.TLS.Protocol.Modern(), false), Optional: p.cfg.TLS.Optional}
}

// clientDialer is how this node connects to the client ports of others.
func (p *protection) clientDialer() certs.Dialer {
	if !p.cfg.TLS.Service {
		return certs.Dialer{}
	}
	return p.peerDialer()
}

// adminRules says for what the admin port wants an identity while the cluster has no users.
func (p *protection) adminRules() admin.Rules {
	t := &p.cfg.TLS
	encrypted := t.Admin && !t.Optional
	return admin.Rules{Encrypted: encrypted, PagesNeedIdentity: encrypted && t.ValidateService, OrdersNeedIdentity: (t.Admin || t.Service) && !t.Optional,
		KeysNeedIdentity: t.ValidateService && !t.Optional}
}

// inspectFiles takes changed files, and notes what is wrong with the certificate.
func (p *protection) inspectFiles() {
	p.files.Current()
	b, ignored := p.files.Last()
	st := &certificateState{Certificate: client.Certificate{Expires: b.Expires(), Issuer: b.Certificate.Leaf.Issuer.CommonName}}
	for _, ca := range b.Authorities {
		st.Trusts = append(st.Trusts, ca.Subject.CommonName)
	}
	st.DaysLeft = certs.DaysLeft(st.Expires)
	if err := b.Check(p.cfg.Name); err != nil {
		st.problems = append(st.problems, fmt.Sprintf("others will refuse this node's certificate: %v", err))
	} else if st.DaysLeft <= certs.WarnDays {
		st.problems = append(st.problems, fmt.Sprintf("the certificate expires in %d days, on %s. Next: arakoon tls renew", st.DaysLeft, st.Expires.Format(time.DateOnly)))
	}
	if ignored != nil {
		st.problems = append(st.problems, fmt.Sprintf("the files for TLS have changed, and the former ones stay in use: %v", ignored))
	}
	p.certificate.Store(st)
}

// What a node says where it is open.
const (
	clearEverywhere = "clear text: whoever reaches a port can read all that is sent, use it without a name, and speak for a node. Next: arakoon tls init, then restart the nodes"
	clearClients    = "clients speak clear text: whoever reaches the client port can read all that is sent, and use it without a name. Next: tls_service = true"
	clearOptional   = "tls_optional is on: whoever speaks clear text is let in, also as a node. Next, once no connection is in clear text: remove that line"
	openToAll       = "the cluster has no users: whoever connects may read, write and give orders. Next, with a client's certificate: arakoon user add NAME"
	openToHolders   = "the cluster has no users: whoever has a certificate may read, write and give orders. Next: arakoon user add NAME"
)

// unencrypted says what travels in clear text; "" if nothing does.
func (p *protection) unencrypted() string {
	switch t := &p.cfg.TLS; {
	case p.files == nil:
		return clearEverywhere
	case t.Optional:
		return clearOptional
	case !t.Service:
		return clearClients
	}
	return ""
}

// withoutUsers says how far a cluster without users is open.
func (p *protection) withoutUsers() string {
	if t := &p.cfg.TLS; t.ValidateService && !t.Optional {
		return openToHolders
	}
	return openToAll
}

// describe is what clients and operators are told; open says that the cluster has no users.
func (p *protection) describe(open bool) client.Protection {
	d := client.Protection{HasUsers: !open, Open: []string{}, Warnings: []string{}, ClearText: []string{}}
	if text := p.unencrypted(); text != "" {
		d.Open = append(d.Open, text)
	}
	if open && p.files != nil {
		d.Open = append(d.Open, p.withoutUsers())
	}
	if st := p.certificate.Load(); st != nil {
		d.Certificate = &st.Certificate
		d.Warnings = append(d.Warnings, st.problems...)
	}
	for _, name := range []string{"client", "messaging", "admin", "etcd"} {
		if port := p.ports[name]; port != nil && p.cfg.TLS.Optional && (name != "admin" || p.cfg.TLS.Admin) {
			d.ClearText = appendClearText(d.ClearText, name, port.Stats())
		}
	}
	return d
}

// clearLately is for how long a connection in clear text is told of after it was made.
const clearLately = 3 * time.Second

// appendClearText adds a sentence if a port is still used in clear text.
func appendClearText(list []string, port string, st tlslistener.Stats) []string {
	if st.ClearOpen == 0 && (st.LastClear == nil || time.Since(st.LastClear.Time) > clearLately) {
		return list
	}
	return append(list, fmt.Sprintf("the %s port gets connections in clear text: %d are open, the last came from %s", port, st.ClearOpen, st.LastClear.Address))
}
