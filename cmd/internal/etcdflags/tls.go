package etcdflags

import (
	"crypto/tls"
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

var tlsVersions = map[string]uint16{"TLS1.2": tls.VersionTLS12, "TLS1.3": tls.VersionTLS13}

// translateTLS sets the TLS options of the cluster and of the local node.
func (s *settings) translateTLS(cfg *config.Config) {
	clients := s.tlsFiles("", "listen-client-urls")
	peers := s.tlsFiles("peer-", "listen-peer-urls")
	if peers.Cert != "" && peers.CA == "" {
		s.fail("peer-trusted-ca-file", "peers with TLS always verify each other. Pass their CA")
	}
	if s.changed("client-cert-auth") && clients.CA == "" {
		s.fail("client-cert-auth", "the CAs of the system are not trusted. Pass --trusted-ca-file")
	}
	cfg.TLS = config.TLS{
		CA:              peers.CA,
		Protocol:        certs.Protocol{MinVersion: choose(s, "tls-min-version", tlsVersions), Suites: s.cipherSuites()},
		Service:         clients.Cert != "",
		Admin:           clients.Cert != "",
		ValidateService: clients.CA != "",
		Metrics:         s.changed("listen-metrics-urls") && s.encrypted("listen-metrics-urls"),
	}
	if cfg.TLS.Metrics && !cfg.TLS.Service {
		s.fail("listen-metrics-urls", "https uses the certificate of the client URLs. Use https for those too")
	}
	self := &cfg.Nodes[0]
	self.TLSCert = peers.Cert
	self.TLSKey = peers.Key
	self.ServiceTLS = clients
}

// tlsFiles returns the files in the flags with the given prefix, or none if the flag urls specifies plaintext.
func (s *settings) tlsFiles(prefix, urls string) certs.Paths {
	files := certs.Paths{
		CA: s.get(prefix + "trusted-ca-file"), Cert: s.get(prefix + "cert-file"), Key: s.get(prefix + "key-file"),
	}
	switch encrypted := s.encrypted(urls); {
	case encrypted && (files.Cert == "" || files.Key == ""):
		s.fail(urls, "https needs --%scert-file and --%[1]skey-file", prefix)
	case encrypted:
		return files
	case files.CA != "" || s.changed(prefix+"client-cert-auth"):
		s.fail(urls, "http would admit callers without a certificate. "+
			"Use https, or remove --%strusted-ca-file and --%[1]sclient-cert-auth", prefix)
	case files.Cert != "":
		s.warn("--%scert-file has no effect, because --%s uses http", prefix, urls)
	}
	return certs.Paths{}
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
