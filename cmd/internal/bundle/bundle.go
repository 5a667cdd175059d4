package bundle

import (
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Kind identifies the recipient of a bundle.
type Kind string

// These are the kinds of bundles.
const (
	Node  Kind = "node"  // runs one node
	Admin Kind = "admin" // manages the cluster, and issues certificates
	User  Kind = "user"  // connects to the cluster
)

// Bundle holds the contents of a bundle file.
type Bundle struct {
	Kind Kind
	Name string // name of the node or user

	// ClusterID and Colocated are the options cluster_id and colocated of the configuration file.
	ClusterID string
	Colocated bool

	text string // contents of the configuration file
	// ca, cert, key and caKey are in PEM format, and are empty if the cluster does not use TLS.
	ca, cert, key, caKey []byte
}

// parse returns the configuration that text would be in a file at path.
func (b *Bundle) parse(text, path string) (*config.Config, error) {
	check := config.Check
	if b.Kind == User {
		check = config.CheckClient
	}
	cfg, _, err := check(text, path)
	return cfg, err
}

// validate returns an error if the parts of b do not fit together. It also sets ClusterID and Colocated.
func (b *Bundle) validate() error {
	if b.Kind != Node && b.Kind != Admin && b.Kind != User {
		return fmt.Errorf("unknown kind of bundle %q", b.Kind)
	}
	if err := authority.CheckName(b.Name); err != nil {
		return err
	}
	cfg, err := b.parse(b.text, configName)
	if err != nil {
		return err
	}
	b.ClusterID = cfg.ClusterID
	b.Colocated = cfg.Colocated
	for _, name := range cfg.Names() {
		// The names become file names.
		if err := authority.CheckName(name); err != nil {
			return err
		}
	}
	if (cfg.Node(b.Name) != nil) != (b.Kind == Node) {
		return fmt.Errorf("the nodes in its configuration do not match the %s name %s", b.Kind, b.Name)
	}
	if (cfg.TLS.CA != "") != (len(b.ca) > 0) {
		return errors.New("its configuration and its certificates disagree about the use of TLS")
	}
	if len(b.ca) == 0 {
		return nil
	}
	_, err = b.certificates()
	return err
}

// certificates parses the certificates and keys of a bundle that has them.
func (b *Bundle) certificates() (*certs.Bundle, error) {
	parsed, err := certs.Parse(certs.Paths{CA: caName, Cert: b.Name + ".crt", Key: b.Name + ".key"}, b.ca, b.cert, b.key)
	if err != nil {
		return nil, err
	}
	if owner := certs.Name(parsed.Certificate.Leaf); owner != b.Name {
		return nil, fmt.Errorf("the certificate belongs to %s instead of %s", owner, b.Name)
	}
	if len(b.caKey) > 0 && !signsWith(parsed, b.caKey) {
		return nil, fmt.Errorf("%s does not match %s", caKeyName, caName)
	}
	return parsed, nil
}

// signsWith reports whether key belongs to one of the trusted CAs.
func signsWith(parsed *certs.Bundle, key []byte) bool {
	for _, ca := range parsed.Authorities {
		if _, err := tls.X509KeyPair(authority.EncodeCertificates(ca), key); err == nil {
			return true
		}
	}
	return false
}

// checkUsable returns an error if the nodes would refuse the certificate, for example because it has
// expired.
func (b *Bundle) checkUsable() error {
	if len(b.ca) == 0 {
		return nil
	}
	parsed, err := b.certificates()
	if err != nil {
		return err
	}
	if b.Kind == Node {
		return parsed.Check(b.Name)
	}
	return parsed.Check("")
}
