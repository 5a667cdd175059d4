package cli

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
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) tlsShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show [FILE...]",
		Short: "List certificates in files and in use by the nodes",
		Long: `List the certificates in the given files. Without arguments, list the certificates
named in the configuration, all others in the directory of tls_ca_cert, and the
certificate that each node is currently using.`,
		Example: `  arakoon tls show
  arakoon tls show alice.crt`,
		RunE: func(cmd *cobra.Command, args []string) error { return a.tlsShow(cmd.Context(), args) },
	}
}

// shownCertificate is one row in the output of "tls show".
type shownCertificate struct {
	where, name, kind, issuer string
	expires                   time.Time
}

func (a *app) tlsShow(ctx context.Context, files []string) error {
	var inUse []shownCertificate
	if len(files) == 0 {
		cfg, err := a.clientConfig()
		if err != nil {
			return err
		}
		if cfg.TLS.CA == "" {
			return errors.New("the configuration has no tls_ca_cert, so TLS is disabled. Next: arakoon tls init")
		}
		files = certificateFiles(cfg)
		inUse = certificatesInUse(members.RunSurvey(ctx, cfg))
	}
	var all []shownCertificate
	var failed error
	for _, file := range files {
		shown, err := certificatesIn(file)
		all = append(all, shown...)
		failed = errors.Join(failed, err)
	}
	return errors.Join(a.printCertificates(append(all, inUse...)), failed)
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

func (a *app) printCertificates(all []shownCertificate) error {
	var list []object
	t := a.table("WHERE", "NAME", "KIND", "ISSUER", "EXPIRES", "DAYS")
	for _, c := range all {
		days := certs.DaysLeft(c.expires)
		list = append(list, object{"where": c.where, "name": c.name, "kind": c.kind, "issuer": c.issuer, "expires": c.expires, "days_left": days})
		t.row(c.where, a.show([]byte(cmp.Or(c.name, "-"))), c.kind, a.show([]byte(c.issuer)),
			c.expires.Format(time.DateOnly), strconv.Itoa(days))
	}
	return a.endList(t, "certificates", list)
}

// securityLines returns the lines about TLS and users that the status command prints. Identical
// lines from several nodes are merged. A line is prefixed with node names unless every responding
// node reported it.
func securityLines(all []members.Protection) (lines []string) {
	var sentences []string
	nodes := map[string][]string{}
	for _, p := range all {
		reported := slices.Concat(p.Open, p.ClearText)
		if c := p.Certificate; c != nil {
			reported = append([]string{fmt.Sprintf("certificates: %d days left", c.DaysLeft)}, reported...)
		}
		for _, w := range p.Warnings {
			reported = append(reported, "warning: "+w)
		}
		for _, s := range reported {
			nodes[s] = append(nodes[s], p.Node)
			if len(nodes[s]) == 1 {
				sentences = append(sentences, s)
			}
		}
	}
	for _, s := range sentences {
		if len(nodes[s]) < len(all) {
			s = strings.Join(nodes[s], ", ") + ": " + s
		}
		lines = append(lines, s)
	}
	return lines
}
