package connect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// applyCredentials applies the TLS flags, --token-file and --user to cfg. It returns an error if the cluster
// would ignore the credential that the caller has named.
func applyCredentials(a *term.App, cfg *config.Config) error {
	if a.Flags.TokenFile != "" {
		var err error
		cfg.Token, err = readToken(a.Flags.TokenFile)
		if err != nil {
			return err
		}
	}
	if err := OverrideTLS(cfg, a.Flags.TLS); err != nil {
		return err
	}
	t := &cfg.TLS
	if len(t.Hosts) > 0 && t.CA == "" {
		return term.UsageErrorf("an https endpoint requires the CA of its certificate: pass --tls-ca-cert")
	}
	// While TLS is optional, the token is still needed for the nodes that have not been restarted.
	if a.Flags.TokenFile != "" && t.Service && !t.Optional && t.Cert != "" {
		return term.UsageErrorf("the token would be ignored, because the certificate %s takes precedence: "+
			"omit --token-file and unset %s, and choose the user with --tls-cert", t.Cert, term.EnvTokenFile)
	}
	if a.Flags.TLS.Cert != "" && !t.Service && !t.Admin {
		return term.UsageErrorf("the certificate would be ignored, because %s does not set tls_service: "+
			"omit --tls-cert and unset %s", cfg.File, term.EnvCert)
	}
	switch {
	case a.Flags.User == "":
		return nil
	case a.Flags.TokenFile != "":
		return term.UsageErrorf("the token would be ignored, because --user takes precedence: omit one of them, "+
			"and unset %s or %s", term.EnvTokenFile, term.EnvUser)
	default:
		return logIn(a, cfg)
	}
}

// readToken returns the token in a file. A file that does not exist yet holds no token, because
// "user add" creates the file.
func readToken(path string) (string, error) {
	content, err := safepath.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", fmt.Errorf("--token-file: %w", err)
	}
	token := strings.TrimSpace(string(content))
	if token == "" || len(token) > client.MaxTokenBytes || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", term.UsageErrorf(
			"--token-file: %s does not contain a token: pass a file with the output of arakoon user token", path)
	}
	return token, nil
}

// OverrideTLS replaces the TLS file paths in cfg with those that are set in files. If only NAME.crt
// is given, the key defaults to NAME.key.
func OverrideTLS(cfg *config.Config, files certs.Paths) error {
	t := &cfg.TLS
	if files.CA != "" {
		t.CA = files.CA
		t.Service = true
	}
	if files.Cert == "" && files.Key == "" {
		return nil
	}
	if name, ok := strings.CutSuffix(files.Cert, ".crt"); ok {
		files.Key = cmp.Or(files.Key, name+".key")
	}
	t.Cert, t.Key = files.Cert, files.Key
	switch {
	case t.Cert == "" || t.Key == "":
		return term.UsageErrorf("a certificate requires its private key: pass both --tls-cert and --tls-key")
	case t.CA == "":
		return term.UsageErrorf(
			"a client certificate requires TLS: also pass --tls-ca-cert, or use a configuration with tls_ca_cert")
	}
	return nil
}
