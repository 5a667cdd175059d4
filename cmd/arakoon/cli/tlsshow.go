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

func (a *app) tlsShowVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "show [FILE...]",
		Short: "list certificates: those in files, and those that the nodes use",
		Long: `List the certificates in the files, or else those that the configuration names, all others
beside tls_ca_cert, and the one that each node uses now.`,
		Example: `  arakoon tls show
  arakoon tls show alice.crt`,
		RunE: func(cmd *cobra.Command, args []string) error { return a.tlsShow(cmd.Context(), args) },
	}
}

// shownCertificate is a row of tls show.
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
			return errors.New("the configuration has no tls_ca_cert: the cluster speaks clear text. Next: arakoon tls init")
		}
		files, inUse = certificateFiles(cfg), certificatesInUse(members.RunSurvey(ctx, cfg))
	}
	var all []shownCertificate
	var failed error
	for _, file := range files {
		shown, err := certificatesIn(file)
		all, failed = append(all, shown...), errors.Join(failed, err)
	}
	return errors.Join(a.printCertificates(append(all, inUse...)), failed)
}

// certificateFiles lists the CA's file, then those of certificates that are on this machine.
func certificateFiles(cfg *config.Config) []string {
	named, _ := filepath.Glob(filepath.Join(filepath.Dir(cfg.TLS.CA), "*.crt")) // a directory's odd name matches nothing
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
		if err := t.row(c.where, a.show([]byte(cmp.Or(c.name, "-"))), c.kind, a.show([]byte(c.issuer)), c.expires.Format(time.DateOnly), strconv.Itoa(days)); err != nil {
			return err
		}
	}
	return a.endList(t, "certificates", list)
}

// protectionLines is what status says of TLS and users: each sentence once, with its nodes unless all that
// answered say it.
func protectionLines(all []members.Protection) (lines []string) {
	var sentences []string
	nodes := map[string][]string{}
	for _, p := range all {
		said := slices.Concat(p.Open, p.ClearText)
		if c := p.Certificate; c != nil {
			said = append([]string{fmt.Sprintf("certificates: %d days left", c.DaysLeft)}, said...)
		}
		for _, w := range p.Warnings {
			said = append(said, "warning: "+w)
		}
		for _, s := range said {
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
