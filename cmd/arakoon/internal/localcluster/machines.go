package localcluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// Machines come and go in the cluster's file only. Nodes that run don't read it again, and
// which of them vote is changed by "arakoon member".

// Add gives the file one more node, which isn't started.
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

// Authority opens the CA of a cluster that speaks TLS.
func (c *Cluster) Authority() (*authority.Authority, error) {
	return authority.Open(filepath.Dir(c.Config().TLS.CA))
}

// Reload reads the cluster's file again, after something else has changed it.
func (c *Cluster) Reload() error { return c.load(c.ConfigPath()) }

// Drop takes a node that doesn't run out of the file. Its folder stays.
func (c *Cluster) Drop(name string) error {
	if c.PID(name) != 0 {
		return fmt.Errorf("node %s still runs", name)
	}
	rest := slices.DeleteFunc(c.Names(), func(n string) bool { return n == name })
	return c.Edit(func(text string) string { return withNodes(withoutSection(text, name), rest) })
}

// Set adds an option to [global].
func (c *Cluster) Set(s Setting) error {
	return c.Edit(func(text string) string {
		return strings.Replace(text, "[global]\n", fmt.Sprintf("[global]\n%s = %s\n", s.Key, s.Value), 1)
	})
}

// WriteTwin writes a copy of the file into another folder, for Open. There one node has other
// ports and an empty home: a second machine under the same name.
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

// Edit replaces the file in one step: a node that was just started may be reading it.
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

// withoutSection takes out what nodeSection wrote.
func withoutSection(text, name string) string {
	return regexp.MustCompile(`\n\[`+regexp.QuoteMeta(name)+`\]\n(.+\n)*`).ReplaceAllLiteralString(text, "")
}
