// Package tlssetup enables TLS for a cluster. It creates certificates using package authority and
// writes the corresponding options to the configuration file. It is used by "arakoon tls" and
// "arakoon dev".
package tlssetup

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// FirstUser is the user name in the client certificate that Init creates.
const FirstUser = "admin"

// Options configures how Init enables TLS.
type Options struct {
	Dir    string    // directory for the CA and certificates, or empty for DefaultDir
	Expiry time.Time // expiry of all certificates, or zero for authority.DefaultDays from now
	// Running indicates that the nodes are already running in plaintext. Init then sets
	// tls_optional, so that they accept both plaintext and TLS during the transition.
	Running    bool
	PlainAdmin bool // also allow plain HTTP on the admin port
	// InitialAdmin makes FirstUser the admin of the cluster, if that has no users.
	InitialAdmin bool
	// Hosts is added to client_hosts, which the certificate of every node covers.
	Hosts []string
}

// DefaultDir returns the default certificate directory for a configuration file, for example
// /etc/arakoon-tls for /etc/arakoon.ini.
func DefaultDir(file string) string { return strings.TrimSuffix(file, filepath.Ext(file)) + "-tls" }

// ExpiryAfter returns the expiry time for a certificate that is valid for the given number of days
// from now. It adds an hour so that the remaining validity, rounded down to whole days, initially
// equals days.
func ExpiryAfter(days int) time.Time {
	return time.Now().Add(time.Duration(days)*24*time.Hour + time.Hour)
}

// Init creates a CA, a certificate for each node in cfg, and a client certificate for FirstUser. It
// then edits the configuration file so that all ports use TLS and clients must present a
// certificate. It returns an error if the file already contains TLS options.
func Init(cfg *config.Config, o Options) (*authority.Authority, error) {
	text, err := config.OpenText(cfg.File)
	if err != nil {
		return nil, err
	}
	if err := checkNoTLS(text.File, cfg); err != nil {
		return nil, err
	}
	for _, name := range cfg.Names() {
		if err := authority.CheckName(name); err != nil {
			return nil, err
		}
	}
	if err := addClientHosts(cfg, text, o.Hosts); err != nil {
		return nil, err
	}
	ca, err := create(cfg.File, o)
	if err != nil {
		return nil, err
	}
	if err := ca.Issue(authority.Subject{Name: FirstUser}); err != nil {
		return nil, err
	}
	setGlobal(text, ca, o)
	for i := range cfg.Nodes {
		if err := issueNode(ca, cfg, &cfg.Nodes[i], text); err != nil {
			return nil, err
		}
	}
	return ca, save(text)
}

// tlsOptions lists the options that Init writes to [global] or that would conflict with them.
var tlsOptions = []string{"tls_ca_cert", "tls_cert", "tls_key", "tls_service", "tls_service_validate_peer", "tls_admin", "tls_optional", "clear_text"}

func checkNoTLS(f *config.File, cfg *config.Config) error {
	if cfg.Node(FirstUser) != nil {
		return fmt.Errorf("the node name %s is reserved for the initial client certificate. Next: rename the node", FirstUser)
	}
	for _, s := range f.Sections {
		for _, e := range s.Entries {
			if slices.Contains(tlsOptions, e.Key) {
				return &config.Error{File: f.Name, Line: e.Line, Code: config.ExitConfig, Cause: "the configuration file already sets " + e.Key,
					Next: "arakoon tls show. To start over, remove the TLS options and clear_text from the file"}
			}
		}
	}
	return nil
}

func create(file string, o Options) (*authority.Authority, error) {
	o.Dir = cmp.Or(o.Dir, DefaultDir(file))
	if o.Expiry.IsZero() {
		o.Expiry = ExpiryAfter(authority.DefaultDays)
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	if strings.ContainsFunc(dir, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, fmt.Errorf("invalid directory %q: a path in an INI file must be printable ASCII without spaces. Next: choose another --dir", dir)
	}
	return authority.Create(dir, o.Expiry)
}

func setGlobal(text *config.Text, ca *authority.Authority, o Options) {
	text.Set("global", "tls_ca_cert", ca.CAPath())
	text.Set("global", "tls_service", "true")
	text.Set("global", "tls_service_validate_peer", "true")
	text.Set("global", "tls_cert", ca.CertPath(FirstUser))
	text.Set("global", "tls_key", ca.KeyPath(FirstUser))
	if o.PlainAdmin {
		text.Set("global", "tls_admin", "false")
	}
	if o.InitialAdmin {
		text.Set("global", "initial_admin", FirstUser)
	}
	if o.Running {
		text.Set("global", "tls_optional", "true")
	}
}

func save(text *config.Text) error {
	return safepath.UpdateFile(text.Name, []byte(text.String()))
}

// IssueNode creates a certificate for node n. If the node's section of the configuration file has
// no tls_cert, the section is updated to use the new certificate. hosts is like Options.Hosts.
func IssueNode(ca *authority.Authority, cfg *config.Config, n *config.Node, hosts ...string) error {
	text, err := config.OpenText(cfg.File)
	if err != nil {
		return err
	}
	if err := addClientHosts(cfg, text, hosts); err != nil {
		return err
	}
	if err := issueNode(ca, cfg, n, text); err != nil || n.TLSCert != "" && len(hosts) == 0 {
		return err
	}
	return save(text)
}

func issueNode(ca *authority.Authority, cfg *config.Config, n *config.Node, text *config.Text) error {
	if n.TLSCert == "" {
		text.Set(n.Name, "tls_cert", ca.CertPath(n.Name))
		text.Set(n.Name, "tls_key", ca.KeyPath(n.Name))
	}
	return ca.Issue(Subject(cfg, n))
}

// addClientHosts adds hosts to client_hosts, both in cfg and in the text of its file.
func addClientHosts(cfg *config.Config, text *config.Text, hosts []string) error {
	if err := config.CheckClientHosts(hosts); err != nil {
		return fmt.Errorf("--host: %w. Next: pass a host without scheme or port", err)
	}
	for _, host := range hosts {
		if !slices.Contains(cfg.ClientHosts, host) {
			cfg.ClientHosts = append(cfg.ClientHosts, host)
		}
	}
	if len(hosts) > 0 {
		text.Set("global", "client_hosts", strings.Join(cfg.ClientHosts, ", "))
	}
	return nil
}

// Subject returns the subject of every certificate that is issued to node n.
func Subject(cfg *config.Config, n *config.Node) authority.Subject {
	return authority.Subject{Name: n.Name, Node: true, Hosts: cfg.CertificateHosts(n)}
}

// Renew calls ca.Renew, and makes the certificates of the nodes cover their current hosts.
func Renew(ca *authority.Authority, cfg *config.Config, end time.Time) ([]authority.Issued, error) {
	var nodes []authority.Subject
	for i := range cfg.Nodes {
		nodes = append(nodes, Subject(cfg, &cfg.Nodes[i]))
	}
	return ca.Renew(end, nodes...)
}
