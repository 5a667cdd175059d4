package connect

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Commands load configuration files only through this package, which archcheck verifies. A command that
// loaded a file by itself would connect with the file's certificate instead of the one that the caller named.

// LoadClient is like ClientConfig for the file at path.
func LoadClient(a *term.App, path string) (*config.Config, error) {
	cfg, _, err := config.LoadClient(path)
	if err != nil {
		return nil, err
	}
	return cfg, applyCredentials(a, cfg)
}

// WithNodeOptions returns a configuration that has the credentials of client, and also the options in its
// file that only nodes need.
func WithNodeOptions(client *config.Config) (*config.Config, error) {
	cfg, _, err := config.Load(client.File)
	if err != nil {
		return nil, err
	}
	cfg.TLS = client.TLS
	cfg.Token = client.Token
	cfg.Login = client.Login
	return cfg, nil
}

// LoadNodes loads the options of the nodes from path. The result names the caller's certificate
// but no private key, so it cannot be used to authenticate.
func LoadNodes(a *term.App, path string) (*config.Config, []config.Warning, error) {
	cfg, warnings, err := config.Load(path)
	if err == nil {
		cfg.TLS.Cert = cmp.Or(a.Flags.TLS.Cert, cfg.TLS.Cert)
		cfg.TLS.Key = ""
		err = checkID(a, cfg)
	}
	return cfg, warnings, err
}
