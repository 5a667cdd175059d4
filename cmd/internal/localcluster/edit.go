package localcluster

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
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
