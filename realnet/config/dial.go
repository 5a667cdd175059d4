package config

import (
	"errors"
	"io/fs"
	"os"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// ClientDialer returns a dialer for the nodes' client ports that uses the configured TLS settings.
func (c *Config) ClientDialer() (certs.Dialer, error) { return c.dialer(c.TLS.Service) }

// AdminDialer returns a dialer for the nodes' admin ports. It uses TLS if either the admin port or
// the client port requires TLS. In the second case, TLS is needed to present the client
// certificate.
func (c *Config) AdminDialer() (certs.Dialer, error) { return c.dialer(c.TLS.Service || c.TLS.Admin) }

// dialer returns a TLS dialer that uses the client's certificate files, or a plaintext dialer if
// encrypted is false. Node names are not verified if TLS.AnyNode is set or if TLS versions below
// 1.2 are enabled. The second exception exists because clusters that serve legacy Arakoon clients
// have certificates without node names.
func (c *Config) dialer(encrypted bool) (certs.Dialer, error) {
	if !encrypted {
		return certs.Dialer{}, nil
	}
	t := &c.TLS
	files, err := certs.Open(certs.Paths{CA: t.CA, Cert: t.Cert, Key: t.Key}, "")
	if err != nil {
		// The error is deliberately not wrapped. For a permission error, the command line would
		// suggest changing the file's owner, which is bad advice for another user's private key.
		return certs.Dialer{}, remedy.Wrap(errors.New(err.Error()), remedy.Do("run this as the owner of these files, or %s "+
			"and pass it with --tls-cert", remedy.Either(remedy.Do("create your own certificate with %s", certs.Issue), certs.Issue)))
	}
	if len(t.Hosts) > 0 {
		return certs.Dialer{TLS: files.HostConfig(t.Protocol, t.Hosts)}, nil
	}
	return certs.Dialer{TLS: files.ClientConfig(t.Protocol, t.AnyNode || t.Protocol.Legacy()), Optional: t.Optional}, nil
}

// borrowCertificate falls back to a node's certificate if the configured client certificate does
// not exist on this machine, or if its key belongs to another user. This allows all machines to share
// one configuration file without giving the administrator's key to the nodes.
func (c *Config) borrowCertificate() {
	_, err := os.Stat(c.TLS.Cert)
	missing := errors.Is(err, fs.ErrNotExist)
	if c.TLS.Cert == "" || !missing && !errors.Is(probeFile(c.TLS.Key), fs.ErrPermission) {
		return
	}
	for _, n := range c.Nodes {
		// A node's key that cannot be read still gives a better error than a missing certificate.
		if err := probeFile(n.TLSKey); err == nil || missing && errors.Is(err, fs.ErrPermission) {
			c.TLS.Cert = n.TLSCert
			c.TLS.Key = n.TLSKey
			return
		}
	}
}

// probeFile returns an error if the file at path cannot be opened for reading.
func probeFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return f.Close()
}

// CurrentToken returns the token for a new connection, or "" if there is none.
func (c *Config) CurrentToken() string {
	if c.Login != nil {
		return c.Login()
	}
	return c.Token
}
