package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// ClientDialer returns how a client with this file connects to client ports.
func (c *Config) ClientDialer() (certs.Dialer, error) { return c.dialer(c.TLS.Service) }

// AdminDialer returns how it connects to admin ports. It speaks TLS also where plain HTTP would do, to show
// its certificate.
func (c *Config) AdminDialer() (certs.Dialer, error) { return c.dialer(c.TLS.Service || c.TLS.Admin) }

// dialer reads the client's files. Clusters that still serve Arakoon's old clients have certificates
// without the nodes' names, so no name is compared there.
func (c *Config) dialer(encrypted bool) (certs.Dialer, error) {
	if !encrypted {
		return certs.Dialer{}, nil
	}
	t := &c.TLS
	files, err := certs.Open(certs.Paths{CA: t.CA, Cert: t.Cert, Key: t.Key}, "")
	if err != nil {
		// Not wrapped: the usual advice, to change the owner, would give somebody else's key away.
		return certs.Dialer{}, fmt.Errorf("%v. Next: run this as the owner of these files, or with a certificate of your own (--tls-cert), which arakoon tls issue NAME makes", err)
	}
	return certs.Dialer{TLS: files.ClientConfig(t.Protocol, t.AnyNode || t.Protocol.Legacy()), Optional: t.Optional}, nil
}

// borrowCertificate lets a client on a node's machine use that node's certificate if its own is not there.
// So one file does for all machines, and an administrator's key stays on the administrator's.
func (c *Config) borrowCertificate() {
	if _, err := os.Stat(c.TLS.Cert); c.TLS.Cert == "" || !errors.Is(err, fs.ErrNotExist) {
		return
	}
	for _, n := range c.Nodes {
		if _, err := os.Stat(n.TLSKey); err == nil {
			c.TLS.Cert = n.TLSCert
			c.TLS.Key = n.TLSKey
			return
		}
	}
}
