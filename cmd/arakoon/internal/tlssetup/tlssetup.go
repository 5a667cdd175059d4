// Package tlssetup gives a cluster's configuration file its certificates: it has package authority make
// them, and writes the options that name them into the file. It serves "arakoon tls" and "arakoon dev".
package tlssetup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// FirstUser is the name of the client's certificate that Init makes.
const FirstUser = "admin"

// Options say how a cluster is locked.
type Options struct {
	Dir        string    // of CA and certificates; "": DefaultDir
	End        time.Time // of all certificates; zero: after authority.DefaultDays
	Running    bool      // the nodes run in clear text: they are to speak both at first
	PlainAdmin bool      // the admin port speaks plain HTTP too
}

// DefaultDir is beside the file: /etc/arakoon-tls for /etc/arakoon.ini.
func DefaultDir(file string) string { return strings.TrimSuffix(file, filepath.Ext(file)) + "-tls" }

// EndAfter is the end of certificates that are made now for so many days. The spare hour lets the days
// that are left be that many, and not one less.
func EndAfter(days int) time.Time {
	return time.Now().Add(time.Duration(days)*24*time.Hour + time.Hour)
}

// Init makes a CA, a certificate for each node of cfg and one for FirstUser, and changes cfg's file so that
// all ports speak TLS and clients need a certificate. The file must have no options of TLS yet.
func Init(cfg *config.Config, o Options) (*authority.Authority, error) {
	text, err := config.OpenText(cfg.File)
	if err != nil {
		return nil, err
	}
	if err := checkUnlocked(text.File, cfg); err != nil {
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
		if err := issueNode(ca, &cfg.Nodes[i], text); err != nil {
			return nil, err
		}
	}
	return ca, save(text)
}

// written are the options that Init writes into [global], or that would undo them.
var written = []string{"tls_ca_cert", "tls_cert", "tls_key", "tls_service", "tls_service_validate_peer", "tls_admin", "tls_optional", "clear_text"}

func checkUnlocked(f *config.File, cfg *config.Config) error {
	if cfg.Node(FirstUser) != nil {
		return fmt.Errorf("a node is called %s, like the first user. Next: rename the node", FirstUser)
	}
	for _, s := range f.Sections {
		for _, e := range s.Entries {
			if slices.Contains(written, e.Key) {
				return &config.Error{File: f.Name, Line: e.Line, Code: config.ExitConfig, Cause: "the file has " + e.Key + " already",
					Next: "arakoon tls show; to begin anew, remove its lines about TLS and clear_text"}
			}
		}
	}
	return nil
}

func create(file string, o Options) (*authority.Authority, error) {
	if o.Dir == "" {
		o.Dir = DefaultDir(file)
	}
	if o.End.IsZero() {
		o.End = EndAfter(authority.DefaultDays)
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	if strings.ContainsFunc(dir, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, fmt.Errorf("%q: a path in an INI file has printable ASCII only, and no blank. Next: choose another --dir", dir)
	}
	return authority.Create(dir, o.End)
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
	if o.Running {
		text.Set("global", "tls_optional", "true")
	}
}

func save(text *config.Text) error {
	return authority.ReplaceFile(text.Name, []byte(text.String()), 0o644)
}

// IssueNode makes the certificate of a node of cfg. If the node's section names none, it is changed to
// name this one.
func IssueNode(ca *authority.Authority, cfg *config.Config, n *config.Node) error {
	text, err := config.OpenText(cfg.File)
	if err != nil {
		return err
	}
	if err := issueNode(ca, n, text); err != nil || n.TLSCert != "" {
		return err
	}
	return save(text)
}

func issueNode(ca *authority.Authority, n *config.Node, text *config.Text) error {
	text.Set(n.Name, "tls_cert", ca.CertPath(n.Name))
	text.Set(n.Name, "tls_key", ca.KeyPath(n.Name))
	return ca.Issue(authority.Subject{Name: n.Name, Node: true, Hosts: append(slices.Clone(n.IPs), n.AdminIP)})
}
