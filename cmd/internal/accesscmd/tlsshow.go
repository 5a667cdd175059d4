package accesscmd

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

var errNoTLS = remedy.Wrap(errors.New("the configuration has no tls_ca_cert, so TLS is disabled"),
	remedy.Either(advice.EnableTLS, remedy.Do("pass --tls-ca-cert if the members use https, or else %s", advice.EnableTLS)))

func tlsShowCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show [FILE...]",
		Short: "List certificates in files and in use by the nodes",
		Long: `List the certificates in the given files. Without arguments, list the certificates
named in the configuration, all others in the directory of tls_ca_cert, and the
certificate that each node is currently using. A warning names each user whose
certificate no running node has seen, and who may therefore have missed a renewal.`,
		Example: `  arakoon tls show
  arakoon tls show alice.crt`,
		RunE: func(cmd *cobra.Command, args []string) error { return tlsShow(cmd.Context(), a, args) },
	}
}

// shownCertificate is one row in the output of "tls show".
type shownCertificate struct {
	where, name, kind, issuer string
	expires                   time.Time
}

func tlsShow(ctx context.Context, a *term.App, files []string) error {
	var inUse []shownCertificate
	if len(files) == 0 {
		cfg, err := connect.ClientConfig(a)
		if err != nil {
			return err
		}
		if cfg.TLS.CA == "" {
			return errNoTLS
		}
		files = certificateFiles(cfg)
		survey := members.RunSurvey(ctx, cfg)
		inUse = certificatesInUse(survey)
		defer a.PrintWarnings(laggingUsers(survey, files))
	}
	var all []shownCertificate
	var failed error
	for _, file := range files {
		shown, err := certificatesIn(file)
		all = append(all, shown...)
		failed = errors.Join(failed, err)
	}
	return errors.Join(printCertificates(a, append(all, inUse...)), failed)
}

// certificateFiles returns the path of the CA certificate, followed by the paths of the cluster's
// other certificates that exist on this machine.
func certificateFiles(cfg *config.Config) []string {
	named, _ := filepath.Glob(filepath.Join(filepath.Dir(cfg.TLS.CA), "*.crt")) // a malformed pattern yields no matches
	named = append(named, cfg.TLS.Cert)
	for _, n := range cfg.Nodes {
		named = append(named, n.TLSCert)
	}
	files := []string{cfg.TLS.CA}
	for _, file := range named {
		if _, err := os.Stat(file); err == nil && !slices.ContainsFunc(files, func(f string) bool { return filepath.Clean(f) == filepath.Clean(file) }) {
			files = append(files, file)
		}
	}
	return files
}

func certificatesIn(file string) (all []shownCertificate, err error) {
	found, err := certs.ReadFile(file)
	for _, c := range found {
		all = append(all, shownCertificate{file, certs.Name(c), kindOf(c), c.Issuer.CommonName, c.NotAfter})
	}
	return all, err
}

func kindOf(c *x509.Certificate) string {
	switch {
	case c.IsCA:
		return "CA"
	case len(c.ExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth):
		return "node"
	}
	return "user"
}

func certificatesInUse(s *members.Survey) (all []shownCertificate) {
	for _, p := range s.Protections() {
		if c := p.Certificate; c != nil {
			all = append(all, shownCertificate{"in use", p.Node, "node", c.Issuer, c.Expires})
		}
	}
	return all
}

// laggingUsers returns a warning for each file with a user's certificate that no responding node has seen.
func laggingUsers(s *members.Survey, files []string) (warnings []string) {
	var used []string
	for _, p := range s.Protections() {
		used = append(used, p.UsedCertificates...)
	}
	for _, file := range files {
		chain, err := certs.ReadFile(file) // tlsShow reports the error
		if err == nil && kindOf(chain[0]) == "user" && !slices.Contains(used, certs.Digest(chain[0])) {
			warnings = append(warnings, fmt.Sprintf("no running node has seen the current certificate of %q. "+
				"Next: have that user install it and connect", certs.Name(chain[0])))
		}
	}
	return warnings
}

func printCertificates(a *term.App, all []shownCertificate) error {
	var list []term.Object
	t := a.NewTable("WHERE", "NAME", "KIND", "ISSUER", "EXPIRES", "DAYS")
	for _, c := range all {
		days := certs.DaysLeft(c.expires)
		list = append(list, term.Object{"where": c.where, "name": c.name, "kind": c.kind, "issuer": c.issuer,
			"expires": c.expires, "days_left": days})
		t.Row(c.where, a.Show([]byte(cmp.Or(c.name, "-"))), c.kind, a.Show([]byte(c.issuer)),
			c.expires.Format(time.DateOnly), strconv.Itoa(days))
	}
	return a.EndList(t, "certificates", list)
}
