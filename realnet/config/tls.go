package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// EtcdTLS holds the TLS settings that only etcd's flags can express.
type EtcdTLS struct {
	// ServicePaths, if it has a certificate, is used on all ports except the messaging port. These ports
	// then follow etcd's rules: the certificate need not name the node, and ValidateService refuses a client
	// without a certificate even if the client has a password.
	ServicePaths certs.Paths
	// EtcdIgnoresNames is set without --client-cert-auth. A certificate then identifies only users who were added
	// with the arakoon command.
	EtcdIgnoresNames bool
	// Plaintext lists the addresses in Listen.Etcd and Listen.Metrics that use no TLS in spite of ServicePaths.
	Plaintext []string
	// PeerRule, if not nil, replaces the rule that the certificate of a peer must name that peer.
	PeerRule *certs.PeerRule
	// PeerClientPaths and ServiceClientPaths, if they have a certificate, are used for outgoing connections to
	// messaging ports and to client ports.
	PeerClientPaths, ServiceClientPaths certs.Paths
}

// TLS holds the TLS options from the [global] section. Each node's own certificate is configured in
// Node. The zero value disables TLS.
type TLS struct {
	CA        string // path of the file with the trusted CAs
	Cert, Key string // paths of the client certificate and key, may be empty
	Protocol  certs.Protocol

	// Service requires TLS on the client port and the etcd port. ValidateService additionally
	// requires a client certificate.
	Service, ValidateService bool
	// Admin requires TLS on the admin port, which otherwise also accepts plain HTTP. ValidateAdmin
	// additionally requires a client certificate.
	Admin, ValidateAdmin bool
	// Optional makes all ports accept plaintext connections in addition to TLS.
	Optional bool

	// AnyNode makes a client accept the certificate of any node. It is set by commands that are
	// given an address instead of a node name, and has no corresponding option.
	AnyNode bool
	// Hosts makes a client accept any certificate for one of these hosts, instead of verifying the name of the
	// node. It is set by endpoints that are https URLs.
	Hosts []string

	EtcdTLS
}

// tls reads the TLS options. It rejects a configuration that would provide less security than its
// options suggest.
func (l *loader) tls(cfg *Config, global *Section) {
	protocol := l.protocol(global)
	if l.bool(global, "clear_text") {
		l.warnPlaintext(cfg, global)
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
	if _, set := global.Lookup("tls_service"); !set && l.client && !cfg.nodesHaveCertificates() {
		// In a client-only configuration, specifying a CA implies TLS.
		t.Service = t.CA != ""
	}
	if _, set := global.Lookup("tls_admin"); !set {
		t.Admin = t.Service
	}
	if t.Optional && !l.client {
		l.warn(l.line(global, "tls_optional"), "tls_optional = true: plaintext connections are accepted. Remove this option once all nodes and clients use TLS")
	}
	l.checkTLS(cfg, global)
}

// initialAdmin validates the option initial_admin. The TLS options must have been read.
func (l *loader) initialAdmin(cfg *Config, global *Section) {
	line := l.line(global, "initial_admin")
	switch name := cfg.InitialAdmin; {
	case name == "":
	case !cfg.TLS.ValidateService:
		l.fail(line, ExitConfig, "initial_admin needs tls_service_validate_peer = true, because only a certificate can identify that user", "enable TLS, or remove this line")
	case !userName.MatchString(name) || name == "anonymous" || cfg.Node(name) != nil:
		l.fail(line, ExitConfig, fmt.Sprintf("initial_admin = %s: not a valid user name, or the name of a node", name), "write the name in the administrator's certificate")
	}
}

// userName matches names that are valid both for a user and for a certificate.
var userName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.@-]{0,63}$`)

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
	cert = l.string(s, "tls_cert")
	key = l.string(s, "tls_key")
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
			l.fail(max(l.line(global, need.key), global.Line), ExitConfig, need.key+" needs "+need.other, "add that to [global], or run arakoon tls init to generate all TLS options")
		}
	}
	for kind, s := range l.tlsSections(cfg, global) {
		l.checkSpelling(kind, s)
	}
}

// tlsSections returns an iterator over the sections that may contain TLS options, which are
// [global] and the node sections.
func (l *loader) tlsSections(cfg *Config, global *Section) func(func(SectionKind, *Section) bool) {
	return func(yield func(SectionKind, *Section) bool) {
		more := yield(SectionGlobal, global)
		for i := 0; more && i < len(cfg.Nodes); i++ {
			more = yield(SectionNode, l.file.Section(cfg.Nodes[i].Name))
		}
	}
}

// checkSpelling rejects unknown options whose names start with "tls". Other unknown options only
// produce a warning, but a misspelt TLS option could leave a port unprotected without the operator
// noticing.
func (l *loader) checkSpelling(kind SectionKind, s *Section) {
	for _, e := range s.Entries {
		if strings.HasPrefix(e.Key, "tls") && findOption(kind, e.Key) == nil {
			l.fail(e.Line, ExitConfig, fmt.Sprintf("%s in [%s] is unknown%s", e.Key, s.Name, keyHint(kind, e.Key)), "correct or remove it, because an unknown TLS option provides no protection")
		}
	}
}

func (l *loader) warnPlaintext(cfg *Config, global *Section) {
	for _, s := range l.tlsSections(cfg, global) {
		if !l.client && slices.ContainsFunc(s.Entries, func(e Entry) bool { return strings.HasPrefix(e.Key, "tls") }) {
			l.warn(l.line(global, "clear_text"), "clear_text = true: all tls options are ignored and nothing is encrypted. "+
				"To move a running cluster to TLS, replace this line with tls_optional = true")
		}
	}
}

// CheckCertificate returns an error if the configuration enables TLS but specifies no certificate
// for the node n.
func (c *Config) CheckCertificate(n *Node) error {
	if n.TLSCert != "" || c.TLS.ServicePaths.Cert != "" || !c.TLS.Service && !c.TLS.Admin && !c.nodesHaveCertificates() {
		return nil
	}
	return &Error{File: c.File, Line: n.Line, Code: ExitConfig, Cause: fmt.Sprintf("the cluster uses TLS, but [%s] has no tls_cert and tls_key", n.Name),
		Next: fmt.Sprintf("on the machine that has the CA's key, run arakoon tls issue %s", n.Name)}
}
