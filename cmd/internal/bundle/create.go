package bundle

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// extension is the file name extension of bundles.
const extension = ".bundle"

// stem returns the path of a configuration file without its extension.
func stem(file string) string { return strings.TrimSuffix(file, filepath.Ext(file)) }

// Dir returns the directory for the bundles of a configuration file, for example
// /etc/arakoon-bundles for /etc/arakoon.ini.
func Dir(file string) string { return stem(file) + "-bundles" }

// Path returns the path to which Source.Write writes the bundle of a node or user.
func Path(file, name string) string { return Dir(file) + "/" + name + extension }

// Written returns the names of the nodes and users that have a bundle in Dir(file).
func Written(file string) (names []string) {
	entries, _ := os.ReadDir(Dir(file)) // a directory that cannot be read has no bundles to update
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), extension); ok {
			names = append(names, name)
		}
	}
	return names
}

// Source is the administrator's configuration file with its certificates, from which bundles are
// created.
type Source struct {
	Config *config.Config
	text   *config.Text
}

// OpenSource reads the configuration file at path, which must be valid for a server.
func OpenSource(path string) (*Source, error) {
	text, err := config.OpenText(path)
	if err != nil {
		return nil, err
	}
	cfg, _, err := config.Check(text.String(), path)
	if err != nil {
		return nil, fmt.Errorf("bundles can be created only from the administrator's configuration file: %w", err)
	}
	return &Source{Config: cfg, text: text}, nil
}

// AdminName returns the name of the administrator's bundle.
func (s *Source) AdminName() string {
	if s.Config.InitialAdmin != "" {
		return s.Config.InitialAdmin
	}
	return tlssetup.FirstUser
}

// KindOf returns the kind of the bundle with the given name.
func (s *Source) KindOf(name string) Kind {
	switch {
	case s.Config.Node(name) != nil:
		return Node
	case name == s.AdminName():
		return Admin
	default:
		return User
	}
}

// paths returns the files that hold the certificates of a node or user.
func (s *Source) paths(name string) certs.Paths {
	ca := s.Config.TLS.CA
	if n := s.Config.Node(name); n != nil {
		return certs.Paths{CA: ca, Cert: n.TLSCert, Key: n.TLSKey}
	}
	return certs.Paths{CA: ca, Cert: filepath.Join(filepath.Dir(ca), name+".crt"), Key: filepath.Join(filepath.Dir(ca), name+".key")}
}

// HasUserCertificate reports whether this machine has a certificate for name that is not a node's.
func (s *Source) HasUserCertificate(name string) bool {
	if s.Config.TLS.CA == "" || authority.CheckName(name) != nil {
		return false
	}
	chain, err := certs.ReadFile(s.paths(name).Cert)
	return err == nil && !isNodeCertificate(chain[0])
}

// NeedsKey reports whether Write creates a new key, because this machine has no certificate for name.
func (s *Source) NeedsKey(name string) bool {
	_, err := os.Stat(s.paths(name).Cert)
	return s.Config.TLS.CA != "" && errors.Is(err, fs.ErrNotExist)
}

func isNodeCertificate(c *x509.Certificate) bool {
	return slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
}

// CheckUser returns an error if Write is certain to fail for the named user.
func (s *Source) CheckUser(name string) error {
	if s.Config.TLS.CA == "" {
		return fmt.Errorf("a user's bundle holds a certificate, but the cluster does not use TLS. Next: give the user a token instead, with arakoon user token %s", name)
	}
	if s.KindOf(name) == Node {
		return fmt.Errorf("%s is the name of a node. Next: choose another name for the user", name)
	}
	if err := authority.CheckName(name); err != nil || s.HasUserCertificate(name) {
		return err
	}
	if _, err := os.Lstat(s.paths(name).Cert); err == nil {
		return fmt.Errorf("%s exists, but is not the certificate of a user. Next: choose another name", s.paths(name).Cert)
	}
	_, err := s.openAuthority(name)
	return err
}

func (s *Source) openAuthority(name string) (*authority.Authority, error) {
	ca, err := authority.Open(filepath.Dir(s.Config.TLS.CA))
	if err != nil {
		return nil, fmt.Errorf("cannot issue a certificate for %s: %v. Next: run this command where arakoon init was run, or where the administrator's bundle is installed", name, err)
	}
	return ca, nil
}

// Write writes the bundle of a node or user to Path, which only its owner can read. It first issues a
// key and a certificate if NeedsKey reports true. If a node's certificate lacks one of the node's
// addresses, Write adds the address and keeps the key.
func (s *Source) Write(name string) error {
	b, err := s.create(name)
	if err != nil {
		return err
	}
	encoded, err := b.encode()
	if err != nil {
		return err
	}
	if err := safepath.MkdirAll(Dir(s.Config.File), 0o700); err != nil {
		return err
	}
	// The bundle is not given to the owner of its directory, who may have written the configuration file
	// and named keys in it that only the caller can read.
	out, err := safepath.Replace(Path(s.Config.File, name))
	if err != nil {
		return err
	}
	_, err = out.File.Write(encoded)
	return out.Finish(err)
}

func (s *Source) create(name string) (*Bundle, error) {
	b := &Bundle{Kind: s.KindOf(name), Name: name, text: s.text.String()}
	if b.Kind == User {
		if err := s.CheckUser(name); err != nil {
			return nil, err
		}
		b.text = s.clientText(name)
	}
	if s.Config.TLS.CA != "" {
		if err := s.addCertificates(b); err != nil {
			return nil, err
		}
	}
	if err := b.validate(); err != nil {
		return nil, fmt.Errorf("cannot create the bundle of %s: %w", name, err)
	}
	if err := b.checkUsable(); err != nil {
		return nil, fmt.Errorf("cannot create the bundle of %s: %v. Next: arakoon tls renew", name, err)
	}
	return b, nil
}

func (s *Source) addCertificates(b *Bundle) error {
	if n := s.Config.Node(b.Name); n != nil {
		if err := s.Config.CheckCertificate(n); err != nil {
			return err
		}
	}
	if err := s.issueIfNeeded(b.Name); err != nil {
		return err
	}
	paths := s.paths(b.Name)
	var errs [4]error
	b.ca, errs[0] = safepath.ReadFile(paths.CA)
	b.cert, errs[1] = safepath.ReadFile(paths.Cert)
	b.key, errs[2] = safepath.ReadFile(paths.Key)
	if b.Kind == Admin {
		b.caKey, errs[3] = safepath.ReadFile(filepath.Join(filepath.Dir(paths.CA), caKeyName))
	}
	return errors.Join(errs[:]...)
}

func (s *Source) issueIfNeeded(name string) error {
	subject := authority.Subject{Name: name}
	n := s.Config.Node(name)
	if n != nil {
		subject = tlssetup.Subject(s.Config, n)
	}
	paths := s.paths(name)
	chain, err := certs.ReadFile(paths.Cert)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case certs.CheckHosts(chain[0], subject.Hosts) == nil:
		return nil
	default:
		subject.KeepKeyOf = chain[0]
	}
	ca, err := s.openAuthority(name)
	if err != nil {
		return err
	}
	if filepath.Clean(paths.Cert) != ca.CertPath(name) {
		return fmt.Errorf("%s is missing or lacks the address of %s. Next: arakoon tls issue %[2]s --force", paths.Cert, name)
	}
	return ca.Issue(subject)
}

// clientText returns a configuration file that has only the options that a client needs.
func (s *Source) clientText(user string) string {
	cfg := s.Config
	paths := s.paths(user)
	global := []config.Entry{
		{Key: "cluster", Value: strings.Join(cfg.Names(), ", ")},
		{Key: "cluster_id", Value: cfg.ClusterID},
		{Key: "tls_ca_cert", Value: paths.CA},
		{Key: "tls_cert", Value: paths.Cert},
		{Key: "tls_key", Value: paths.Key},
	}
	global = s.copyOptions(global, "global",
		"colocated", "tls_service", "tls_admin", "tls_optional", "tls_version", "tls_cipher_list")
	text := &config.Text{}
	text.AddSection("global", global)
	for _, n := range cfg.Nodes {
		entries := []config.Entry{{Key: "client_port", Value: strconv.Itoa(n.ClientPort)}}
		text.AddSection(n.Name, s.copyOptions(entries, n.Name,
			"ip", "admin_ip", "admin_port", "admin_listen", "etcd_port", "etcd_urls"))
	}
	return strings.TrimPrefix(text.String(), "\n")
}

// copyOptions appends to entries those of the given options that a section sets.
func (s *Source) copyOptions(entries []config.Entry, section string, keys ...string) []config.Entry {
	for _, key := range keys {
		if e, ok := s.text.Section(section).Lookup(key); ok {
			entries = append(entries, config.Entry{Key: key, Value: strings.TrimSpace(e.Value)})
		}
	}
	return entries
}
