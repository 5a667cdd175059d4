package etcdflags

import (
	"cmp"
	"crypto/tls"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

var tlsVersions = map[string]uint16{"TLS1.2": tls.VersionTLS12, "TLS1.3": tls.VersionTLS13}

// translateTLS sets the TLS options of the cluster and of the local node.
func (s *settings) translateTLS(cfg *config.Config, hostname string) {
	clientURLs := s.listenEndpoints("listen-client-urls", "listen-client-http-urls")
	metricsURLs := s.listenEndpoints("listen-metrics-urls")
	clients := s.tlsFiles("", "listen-client-urls", clientURLs, hostname)
	encrypted := clients.Cert != ""
	if !encrypted && slices.ContainsFunc(metricsURLs, endpoint.encrypted) {
		clients = s.tlsFiles("", "listen-metrics-urls", metricsURLs, hostname)
	}
	peers := s.tlsFiles("peer-", "listen-peer-urls", s.listenEndpoints("listen-peer-urls"), hostname)
	if s.changed("client-cert-auth") && clients.Cert != "" && clients.CA == "" {
		s.fail("client-cert-auth", "the CAs of the system are not trusted. Pass --trusted-ca-file")
	}
	cfg.TLS = config.TLS{
		CA:              peers.CA,
		Protocol:        certs.Protocol{MinVersion: choose(s, "tls-min-version", tlsVersions), Suites: s.cipherSuites()},
		Service:         encrypted,
		Admin:           encrypted,
		ValidateService: encrypted && clients.CA != "",
		EtcdTLS:         config.EtcdTLS{ServicePaths: clients, ServiceClientPaths: s.clientFiles("", clients)},
	}
	cfg.TLS.EtcdIgnoresNames = !s.changed("client-cert-auth")
	for _, e := range slices.Concat(clientURLs, metricsURLs) {
		if !e.encrypted() {
			cfg.TLS.Plaintext = append(cfg.TLS.Plaintext, e.address())
		}
	}
	if peers.Cert != "" {
		s.translatePeerTLS(cfg, peers)
	}
}

func (s *settings) translatePeerTLS(cfg *config.Config, files certs.Paths) {
	cfg.Nodes[0].TLSCert = files.Cert
	cfg.Nodes[0].TLSKey = files.Key
	cfg.TLS.PeerRule = &certs.PeerRule{
		Unverified: files.CA == "", AnyCaller: s.changed("peer-skip-client-san-verification"),
		Names: s.names("peer-cert-allowed-cn"), Hosts: s.names("peer-cert-allowed-hostname"),
	}
	if files.CA == "" && s.changed("peer-cert-file") {
		s.fail("peer-trusted-ca-file", "peers with certificate files always verify each other. Pass their CA")
	}
	cfg.TLS.PeerClientPaths = s.clientFiles("peer-", files)
}

// clientFiles returns the files that replace those of a server for outgoing connections, or none.
func (s *settings) clientFiles(prefix string, server certs.Paths) certs.Paths {
	files := certs.Paths{CA: server.CA, Cert: s.get(prefix + "client-cert-file"), Key: s.get(prefix + "client-key-file")}
	if (files.Cert == "") != (files.Key == "") {
		s.fail(prefix+"client-cert-file", "a certificate and its key are required together. Pass --%sclient-key-file too",
			prefix)
	}
	if files.CA == "" || files.Cert == "" {
		return certs.Paths{}
	}
	return files
}

// restrictions lists the flags that refuse callers without the right certificate, by the prefix of the other flags.
var restrictions = map[string][]string{
	"":      {"trusted-ca-file", "client-cert-auth"},
	"peer-": {"peer-trusted-ca-file", "peer-client-cert-auth", "peer-cert-allowed-cn", "peer-cert-allowed-hostname"},
}

// tlsFiles returns the files in the flags with the given prefix, or none if all endpoints use plaintext. urls is the
// flag that errors name.
func (s *settings) tlsFiles(prefix, urls string, endpoints []endpoint, hostname string) certs.Paths {
	files := certs.Paths{
		CA: s.get(prefix + "trusted-ca-file"), Cert: s.get(prefix + "cert-file"), Key: s.get(prefix + "key-file"),
	}
	restricting := slices.DeleteFunc(slices.Clone(restrictions[prefix]), func(name string) bool { return !s.changed(name) })
	automatic := s.changed(prefix + "auto-tls")
	exposed := slices.ContainsFunc(endpoints, func(e endpoint) bool { return !address.LocalOnly(e.address()) })
	switch encrypted := slices.ContainsFunc(endpoints, endpoint.encrypted); {
	case !encrypted && len(restricting) > 0 && exposed:
		s.fail(urls, "http would admit callers without a certificate. Use https, or remove --%s",
			strings.Join(restricting, " and --"))
	case !encrypted:
		if files != (certs.Paths{}) || len(restricting) > 0 || automatic {
			s.warn("the flags for TLS have no effect on --%s, because it uses http", urls)
		}
	case files.Cert != "" && files.Key != "":
		if automatic {
			s.warn("--%sauto-tls has no effect, because --%[1]scert-file is set", prefix)
		}
		return files
	case !automatic || files.Cert != "" || files.Key != "":
		s.fail(urls, "https needs --%scert-file and --%[1]skey-file, or --%[1]sauto-tls", prefix)
	case len(restricting) > 0:
		s.fail(restricting[0], "--%sauto-tls verifies no certificate. Pass --%[1]scert-file and --%[1]skey-file", prefix)
	default:
		return s.addSelfSigned(cmp.Or(strings.TrimSuffix(prefix, "-"), "client"), endpoints, hostname)
	}
	return certs.Paths{}
}

// addSelfSigned records that a certificate for the endpoints must be created, and returns its paths.
func (s *settings) addSelfSigned(kind string, endpoints []endpoint, hostname string) certs.Paths {
	dir := filepath.Join(s.dataDir(), "fixtures", kind)
	c := selfSigned{
		paths: certs.Paths{Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")},
		hosts: []string{"localhost", hostname},
		years: max(1, int(s.number("self-signed-cert-validity", config.Range{Min: 1, Max: 1000}))),
	}
	for _, e := range slices.Concat(endpoints, s.listenEndpoints("advertise-client-urls")) {
		c.hosts = append(c.hosts, e.host)
	}
	c.hosts = slices.DeleteFunc(c.hosts, func(host string) bool { return host == "" })
	s.selfSigned = append(s.selfSigned, c)
	return c.paths
}

func (s *settings) cipherSuites() (ids []uint16) {
	known := append(tls.CipherSuites(), tls.InsecureCipherSuites()...)
	for _, name := range s.list("cipher-suites") {
		// The ChaCha20 suites are also known without their hash.
		i := slices.IndexFunc(known, func(c *tls.CipherSuite) bool { return c.Name == name || c.Name == name+"_SHA256" })
		if i < 0 {
			s.fail("cipher-suites", "%s is not the name of a cipher suite", name)
			return nil
		}
		ids = append(ids, known[i].ID)
	}
	return ids
}
