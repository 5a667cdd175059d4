package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// showing is TLS, at either end, that shows a certificate and believes everything. The zero certificate
// is none.
func showing(c tls.Certificate) *tls.Config {
	config := &tls.Config{InsecureSkipVerify: true, ClientAuth: tls.RequestClientCert,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c, nil }}
	if c.PrivateKey != nil {
		config.Certificates = []tls.Certificate{c}
	}
	return config
}

// with is the same stage for an attacker that speaks another TLS; nil: clear text.
func (s *stage) with(config *tls.Config) *stage {
	other := *s
	other.tls, other.handshakes = config, nil
	return &other
}

// holderHandshakes is how many handshakes an attacker with a valid certificate makes at a time, of the
// cheapest kind. It aims at what is behind them, and computes in the bystanders' process.
const holderHandshakes = 4

// holding is the stage for an attacker that has the real certificate and key of a user or a node. In clear
// text it needs none.
func (s *stage) holding(name string) (*stage, error) {
	if !underTLS() {
		return s, nil
	}
	ca, err := s.c.Authority()
	if err != nil {
		return nil, err
	}
	c, err := tls.LoadX509KeyPair(ca.CertPath(name), ca.KeyPath(name))
	s = s.with(showing(c))
	s.tls.CurvePreferences, s.handshakes = []tls.CurveID{tls.X25519}, make(chan struct{}, holderHandshakes)
	return s, err
}

// impostor is an attacker that wants to pass for a node, and hasn't its certificate.
type impostor struct {
	*stage
	shows string // in words
}

// outsiders are the impostors that have nothing of the cluster's CA.
func (s *stage) outsiders(node string) ([]impostor, error) {
	all := []impostor{{s.with(nil), "clear text"}}
	if !underTLS() {
		return all, nil
	}
	own, err := selfSigned(elliptic.P256(), node, 1)
	if err != nil {
		return nil, err
	}
	ca, err := authority.Create(filepath.Join(s.c.Dir(), "other-ca"), time.Now().Add(time.Hour))
	if err != nil {
		return nil, err
	}
	foreign, err := issue(ca, authority.Subject{Name: node, Node: true})
	return append(all, impostor{s.with(showing(tls.Certificate{})), "no certificate"},
		impostor{s.with(showing(own)), "a self-signed certificate"},
		impostor{s.with(showing(foreign)), "a certificate of another CA"}), err
}

// impostors are the outsiders, and those with a certificate of the cluster's CA.
func (s *stage) impostors(node string) ([]impostor, error) {
	all, err := s.outsiders(node)
	if err != nil || !underTLS() {
		return all, err
	}
	user, errUser := s.userCalled(node)
	peer, errPeer := s.holding(s.peersOf(node)[0])
	return append(all, impostor{s.with(showing(user)), "a user's certificate with the node's name"},
		impostor{peer, "another node's certificate"}), errors.Join(errUser, errPeer)
}

// userCalled issues a user's certificate in a copy of the cluster's CA, where it replaces no node's files.
func (s *stage) userCalled(name string) (tls.Certificate, error) {
	dir := filepath.Join(s.c.Dir(), "same-ca")
	if err := os.CopyFS(dir, os.DirFS(filepath.Dir(s.c.Config().TLS.CA))); err != nil {
		return tls.Certificate{}, err
	}
	ca, err := authority.Open(dir)
	if err != nil {
		return tls.Certificate{}, err
	}
	return issue(ca, authority.Subject{Name: name})
}

func issue(ca *authority.Authority, subject authority.Subject) (tls.Certificate, error) {
	if err := ca.Issue(subject); err != nil {
		return tls.Certificate{}, err
	}
	return tls.LoadX509KeyPair(ca.CertPath(subject.Name), ca.KeyPath(subject.Name))
}

// selfSigned makes a chain of n certificates with one name and one key, so that each has signed all others.
func selfSigned(curve elliptic.Curve, name string, n int) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	chain := tls.Certificate{PrivateKey: key}
	for i := 0; i < n && err == nil; i++ {
		t := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name, rand.Text()}, IsCA: true,
			BasicConstraintsValid: true, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
		var der []byte
		der, err = x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
		chain.Certificate = append(chain.Certificate, der)
	}
	return chain, err
}
