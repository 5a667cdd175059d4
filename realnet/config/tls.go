package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// TLS is what [global] says of encryption; each node's certificate stands in its Node. The zero TLS is
// clear text everywhere.
type TLS struct {
	CA        string // the file of the trusted CAs
	Cert, Key string // of clients; may be empty
	Protocol  certs.Protocol

	Service, ValidateService bool // the client port speaks TLS; it requires a certificate
	Admin, ValidateAdmin     bool // the same for the admin port
	Optional                 bool // clear text is spoken too, on all ports

	AnyNode bool // clients take any node's certificate, since they know an address and no name; no file says so
}

// tls reads the options of TLS. It refuses a file that asks for more protection than it would get.
func (l *loader) tls(cfg *Config, global *Section) {
	protocol := l.protocol(global)
	if l.bool(global, "clear_text") {
		l.warnClearText(cfg, global)
		return
	}
	t := &cfg.TLS
	*t = TLS{CA: l.string(global, "tls_ca_cert"), Protocol: protocol, Optional: l.bool(global, "tls_optional"),
		Service: l.bool(global, "tls_service"), ValidateService: l.bool(global, "tls_service_validate_peer"),
		Admin: l.bool(global, "tls_admin"), ValidateAdmin: l.bool(global, "tls_admin_validate_peer")}
	t.Cert, t.Key = l.keyPair(global)
	for i := range cfg.Nodes {
		cfg.Nodes[i].TLSCert, cfg.Nodes[i].TLSKey = l.keyPair(l.file.Section(cfg.Nodes[i].Name))
	}
	if _, said := global.Lookup("tls_service"); !said && l.client && !cfg.nodesHaveCertificates() {
		t.Service = t.CA != "" // a file for clients only
	}
	if _, said := global.Lookup("tls_admin"); !said {
		t.Admin = t.Service
	}
	if t.Optional && !l.client {
		l.warn(l.line(global, "tls_optional"), "tls_optional = true: whoever speaks clear text is let in; remove it once all nodes and clients speak TLS")
	}
	l.checkTLS(cfg, global)
}

func (c *Config) nodesHaveCertificates() bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.TLSCert != "" })
}

func (l *loader) protocol(global *Section) (p certs.Protocol) {
	if v := l.string(global, "tls_version"); v != "" {
		var ok bool
		p.MinVersion, ok = certs.ParseVersion(v)
		if !ok {
			l.fail(l.line(global, "tls_version"), ExitConfig, `Invalid "tls_version" setting`, "write 1.0, 1.1, 1.2 or 1.3")
		}
	}
	if e, ok := global.Lookup("tls_cipher_list"); ok && !l.bool(global, "clear_text") {
		var err error
		if p.Suites, err = certs.ParseSuites(e.Value); err != nil {
			l.fail(e.Line, ExitConfig, fmt.Sprintf("tls_cipher_list = %.60s: %v", e.Value, err), "remove it: the default is safe")
		}
	}
	return p
}

func (l *loader) keyPair(s *Section) (cert, key string) {
	cert, key = l.string(s, "tls_cert"), l.string(s, "tls_key")
	if (cert == "") != (key == "") {
		l.fail(s.Line, ExitConfig, s.Name+": both tls_cert and tls_key should be provided", "add the other one, or remove both")
	}
	return cert, key
}

func (l *loader) checkTLS(cfg *Config, global *Section) {
	t := &cfg.TLS
	for _, need := range []struct {
		asked, has bool
		key, other string
	}{
		{t.Service, t.CA != "", "tls_service", "tls_ca_cert"},
		{t.Admin, t.CA != "", "tls_admin", "tls_ca_cert"},
		{t.ValidateService, t.Service, "tls_service_validate_peer", "tls_service = true"},
		{t.ValidateAdmin, t.Admin, "tls_admin_validate_peer", "tls_admin = true"},
		{cfg.nodesHaveCertificates() && !l.client, t.CA != "", "tls_cert", "tls_ca_cert"},
	} {
		if need.asked && !need.has {
			l.fail(max(l.line(global, need.key), global.Line), ExitConfig, need.key+" needs "+need.other, "add that to [global], or let arakoon tls init write all of it")
		}
	}
	for place, s := range l.tlsSections(cfg, global) {
		l.checkSpelling(place, s)
	}
}

// tlsSections yields the sections that may have options of TLS.
func (l *loader) tlsSections(cfg *Config, global *Section) func(func(Place, *Section) bool) {
	return func(yield func(Place, *Section) bool) {
		more := yield(PlaceGlobal, global)
		for i := 0; more && i < len(cfg.Nodes); i++ {
			more = yield(PlaceNode, l.file.Section(cfg.Nodes[i].Name))
		}
	}
}

// checkSpelling refuses an unknown option that begins with tls. Other unknown options get a warning; this
// one would leave a port open that the operator believes to be locked.
func (l *loader) checkSpelling(place Place, s *Section) {
	for _, e := range s.Entries {
		if strings.HasPrefix(e.Key, "tls") && findOption(place, e.Key) == nil {
			l.fail(e.Line, ExitConfig, fmt.Sprintf("%s in [%s] is unknown%s", e.Key, s.Name, keyHint(place, e.Key)), "correct it or remove it: it would protect nothing")
		}
	}
}

func (l *loader) warnClearText(cfg *Config, global *Section) {
	for _, s := range l.tlsSections(cfg, global) {
		if !l.client && slices.ContainsFunc(s.Entries, func(e Entry) bool { return strings.HasPrefix(e.Key, "tls") }) {
			l.warn(l.line(global, "clear_text"), "clear_text = true: all tls options are ignored and nothing is encrypted. "+
				"To move a running cluster to TLS, replace this line by tls_optional = true")
		}
	}
}

// CheckCertificate returns an error if the file asks for TLS and gives the node no certificate.
func (c *Config) CheckCertificate(n *Node) error {
	if n.TLSCert != "" || !c.TLS.Service && !c.TLS.Admin && !c.nodesHaveCertificates() {
		return nil
	}
	return &Error{File: c.File, Line: n.Line, Code: ExitConfig, Cause: fmt.Sprintf("the cluster speaks TLS, and [%s] has no tls_cert and tls_key", n.Name),
		Next: fmt.Sprintf("where the CA's key is: arakoon tls issue %s", n.Name)}
}
