package accesscmd

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func userCertificateCommand(a *term.App) *cobra.Command {
	var files []string
	var acceptAny bool
	c := &cobra.Command{
		Use:   "cert NAME",
		Short: "Give a user a new certificate, and revoke the earlier ones",
		Long: `Issue a new key and certificate for a user, and pin the key. Every node then refuses
all other certificates with this name, and closes their connections. The user's token
and password are removed too, because the holder of a stolen key could have set them.
The user keeps its roles, and its bundle is updated if it has one. If a thief has used
an admin's key, or has admin.bundle with the key of the CA, also replace the CA.

If another CA issues your certificates, pass the new certificate with --pin. It must
have a new key, because certificates are identified by their public keys. Certificates
that this CA issues for new keys after the command need no further command.`,
		Example: "  arakoon user cert alice\n  arakoon user cert alice --pin alice-2.crt",
		Args:    cobra.ExactArgs(1),
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		name := args[0]
		if acceptAny {
			return changeUsers(cmd.Context(), a, func(ctx context.Context, c *client.Client) error {
				return c.Admin().UnpinCertificates(ctx, name)
			})
		}
		if len(files) > 0 {
			return a.PrintOutcome(pinFiles(cmd.Context(), a, name, files))
		}
		ca, err := replaceCertificate(cmd.Context(), a, name)
		if err != nil {
			return err
		}
		return printFiles(a, ca, []string{name},
			installStep(name, "NAME.crt and NAME.key")+". Its earlier certificates, its token and its password are revoked")
	}
	c.Flags().StringArrayVar(&files, "pin", nil, "pin the certificate in this `FILE` instead of issuing one; may be repeated")
	c.Flags().BoolVar(&acceptAny, "any", false, "accept all certificates with this name again, including revoked ones")
	c.MarkFlagsMutuallyExclusive("pin", "any")
	return c
}

// pin revokes all certificates of a user except for the given ones, of which there must be at least one.
func pin(ctx context.Context, a *term.App, cfg *config.Config, name string, keep ...*x509.Certificate) error {
	if cfg.Node(name) != nil {
		return term.UsageErrorf("%s is a node. To revoke the key of a node, replace the CA: see arakoon tls ca --help", name)
	}
	return connect.WithClientFor(a, cfg, func(c *client.Client, _ *config.Config) error {
		ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
		defer cancel()
		before, _ := listedUser(ctx, c, name) // only serves the warning
		err := c.Admin().PinCertificates(ctx, name, keep[0], keep[1:]...)
		if err == nil && (before.HasToken || before.HasPassword) {
			a.PrintWarnings([]string{fmt.Sprintf("any token and password of %s were removed with its earlier "+
				"certificates. Next, if it needs them: arakoon user token %[1]s, or arakoon user passwd %[1]s", name)})
		}
		return err
	})
}

func pinFiles(ctx context.Context, a *term.App, name string, files []string) error {
	cfg, _, err := authorityDir(a)
	if err != nil {
		return err
	}
	trusted, err := certs.Open(certs.Paths{CA: cfg.TLS.CA}, "")
	if err != nil {
		return err
	}
	var keep []*x509.Certificate
	for _, file := range files {
		chain, err := certs.ReadFile(file)
		if err != nil {
			return err
		}
		if id, err := trusted.Current().Identify(chain); err != nil {
			return term.UsageErrorf("--pin %s: %v", file, err)
		} else if id.Name != name {
			return term.UsageErrorf("--pin %s: the certificate was issued to %q instead of %q", file, id.Name, name)
		}
		keep = append(keep, chain[0])
	}
	return pin(ctx, a, cfg, name, keep...)
}

// replaceCertificate issues a certificate for a user and revokes the earlier ones. The files are replaced
// only after the cluster has accepted the new key, so it can be called again after a failure.
//
// An admin who replaces its own certificate keeps the old one until it has connected with the new one.
func replaceCertificate(ctx context.Context, a *term.App, name string) (*authority.Authority, error) {
	cfg, ca, err := openAuthority(ctx, a, trustsSigner, false)
	if err != nil {
		return nil, fmt.Errorf("%w. If another CA issues your certificates, pass --pin FILE instead", err)
	}
	var inUse []*x509.Certificate
	if chain, err := certs.ReadFile(cfg.TLS.Cert); err == nil && certs.Name(chain[0]) == name {
		inUse = chain[:1]
	}
	var issued *x509.Certificate
	err = ca.Issue(authority.Subject{Name: name, Register: func(c *x509.Certificate) error {
		if err := pin(ctx, a, cfg, name, append(inUse, c)...); err != nil {
			return err
		}
		issued = c
		return nil
	}})
	if err == nil && inUse != nil {
		cfg.TLS.Cert = ca.CertPath(name)
		cfg.TLS.Key = ca.KeyPath(name)
		err = pin(ctx, a, cfg, name, issued)
	}
	if err != nil && issued != nil {
		return nil, fmt.Errorf("the replacement of the certificate of %s is incomplete (%w). Repeat the command. "+
			"If it is refused, a thief may have pinned another key: replace the CA, with --unchecked", name, err)
	}
	return ca, err
}

// listedUser returns a user as far as the caller can see it. A user that is not listed accepts any certificate.
func listedUser(ctx context.Context, c *client.Client, name string) (clusterinfo.User, error) {
	users, err := c.Admin().Users(ctx)
	i := slices.IndexFunc(users, func(u clusterinfo.User) bool { return u.Name == name })
	if i < 0 {
		return clusterinfo.User{Certificates: command.AnyCertificate}, err
	}
	return users[i], nil
}

// checkNotPinned returns an error if a running cluster would refuse a new key of a user. Issuing one would
// overwrite the only key that works.
func checkNotPinned(ctx context.Context, a *term.App, cfg *config.Config, name string) error {
	if len(members.RunSurvey(ctx, cfg).Protections()) == 0 {
		return nil
	}
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		// Errors are ignored, because an admin who has lost its key cannot list the users.
		if u, _ := listedUser(ctx, c, name); u.Certificates != command.AnyCertificate {
			return fmt.Errorf("nothing was issued, because the certificates of %s are %v. Next: arakoon user cert %[1]s",
				name, u.Certificates)
		}
		return nil
	})
}
