package localcluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// The methods in this file only edit the configuration file. Running nodes do not reload it, and
// the set of voters is changed separately with "arakoon member".

// Add adds a node to the configuration file, and issues its certificate if the cluster uses TLS. It
// does not start the node.
func (c *Cluster) Add(name, datacentre string) error {
	ports, err := FreePorts(3)
	if err != nil {
		return err
	}
	err = c.Edit(func(text string) string {
		return withNodes(text, append(c.Names(), name)) + nodeSection(c.opts, name, datacentre, ports)
	})
	if err != nil || c.Config().TLS.CA == "" {
		return err
	}
	ca, err := c.Authority()
	if err == nil {
		err = tlssetup.IssueNode(ca, c.Config(), c.Config().Node(name))
	}
	return errors.Join(err, c.Reload())
}

// Authority opens the certificate authority of a cluster that uses TLS.
func (c *Cluster) Authority() (*authority.Authority, error) {
	return authority.Open(filepath.Dir(c.Config().TLS.CA))
}

// Reload reads the configuration file again after it has been modified externally.
func (c *Cluster) Reload() error { return c.load(c.ConfigPath()) }

// Drop removes a stopped node from the configuration file. The node's directory is kept.
func (c *Cluster) Drop(name string) error {
	if c.PID(name) != 0 {
		return fmt.Errorf("node %s is still running", name)
	}
	rest := slices.DeleteFunc(c.Names(), func(n string) bool { return n == name })
	return c.Edit(func(text string) string { return withNodes(withoutSection(text, name), rest) })
}

// Set adds an option to the [global] section of the configuration file.
func (c *Cluster) Set(s Setting) error {
	return c.Edit(func(text string) string {
		return strings.Replace(text, "[global]\n", fmt.Sprintf("[global]\n%s = %s\n", s.Key, s.Value), 1)
	})
}

// WriteTwin writes a copy of the configuration file to dir, in which the named node has different
// ports and an empty home directory. Opening dir then simulates a second machine that uses the same
// node name.
func (c *Cluster) WriteTwin(name, dir string) error {
	text, err := os.ReadFile(c.ConfigPath())
	if err != nil {
		return err
	}
	ports, err := FreePorts(3)
	if err != nil {
		return err
	}
	opts := c.opts
	if opts.Dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	twin := withoutSection(string(text), name) + nodeSection(opts, name, c.Config().Node(name).Datacentre, ports)
	if n := c.Config().Node(name); n.TLSCert != "" {
		twin += fmt.Sprintf("tls_cert = %s\ntls_key = %s\n", n.TLSCert, n.TLSKey)
	}
	return os.WriteFile(filepath.Join(dir, ConfigName), []byte(twin), 0o644)
}

// Edit applies change to the text of the configuration file and reloads the file. The file is
// replaced atomically, because a node that has just started may be reading it.
func (c *Cluster) Edit(change func(text string) string) error {
	path := c.ConfigPath()
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", []byte(change(string(text))), 0o644); err != nil {
		return err
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	return c.load(path)
}

func withNodes(text string, names []string) string {
	return regexp.MustCompile(`(?m)^cluster = .*$`).ReplaceAllLiteralString(text, "cluster = "+strings.Join(names, ", "))
}

// withoutSection returns text without the section of the named node.
func withoutSection(text, name string) string {
	return regexp.MustCompile(`\n\[`+regexp.QuoteMeta(name)+`\]\n(.+\n)*`).ReplaceAllLiteralString(text, "")
}
