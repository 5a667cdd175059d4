package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/setupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// TLSCommand returns the command "arakoon tls".
func TLSCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "tls COMMAND",
		Short: "Create, list and renew the cluster's certificates",
		Long: `Create, list and renew the cluster's certificates. They are stored together with the
CA's private key in the directory of tls_ca_cert. These commands change files on
this machine only. Copy the files to the nodes, which reload them within a second.`,
		Example: `  arakoon tls init
  arakoon tls issue alice
  arakoon tls renew`,
	}
	c.AddCommand(tlsInitCommand(a), tlsIssueCommand(a), tlsShowCommand(a), tlsRenewCommand(a), tlsCACommand(a))
	return c
}

// maxDays is the maximum value of --days, about 100 years.
const maxDays = 36500

// daysFlag adds the --days flag to c. The returned function validates the flag and converts it to
// an expiry time.
func daysFlag(c *cobra.Command) (end func() (time.Time, error)) {
	days := c.Flags().Int("days", authority.DefaultDays, "validity period of the certificates in days")
	return func() (time.Time, error) {
		if *days < 1 || *days > maxDays {
			return time.Time{}, term.UsageErrorf("--days %d: must be between 1 and %d", *days, maxDays)
		}
		return tlssetup.ExpiryAfter(*days), nil
	}
}

func tlsInitCommand(a *term.App) *cobra.Command {
	var o tlssetup.Options
	c := &cobra.Command{
		Use:   "init",
		Short: "Enable TLS: create a CA and certificates, and update the configuration",
		Long: `Create a CA, a certificate for each node, and a certificate for the user admin.
Update the configuration file so that every port uses TLS and clients must present a
certificate.

If any configured node is running, or if --running is given, tls_optional = true is
added as well. Nodes then accept both TLS and plaintext, so they can be restarted
one at a time.`,
		Example: `  arakoon tls init --config /etc/arakoon.ini
  arakoon tls init --dir /etc/ssl/arakoon --days 365`,
		Args: cobra.NoArgs,
	}
	c.Flags().StringVar(&o.Dir, "dir", "", "directory for the certificates (default NAME-tls next to the configuration file)")
	c.Flags().BoolVar(&o.Running, "running", false, "assume that the cluster is running without TLS, even if no node responds")
	setupcmd.HostFlag(c, &o.Hosts)
	end := daysFlag(c)
	c.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if o.Expiry, err = end(); err != nil {
			return err
		}
		return tlsInit(cmd.Context(), a, o)
	}
	return c
}

func tlsInit(ctx context.Context, a *term.App, o tlssetup.Options) error {
	cfg, err := connect.ClientConfig(a)
	if err != nil {
		return err
	}
	if cfg.File == "" {
		return remedy.Wrap(term.UsageErrorf("tls init edits the configuration file"), advice.PassFile)
	}
	o.Running = o.Running || len(members.RunSurvey(ctx, cfg).Protections()) > 0
	ca, err := tlssetup.Init(cfg, o)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("a CA already exists (%w). Next: choose another --dir, or move the existing CA elsewhere", err)
	}
	if err != nil {
		return err
	}
	next := "start the nodes"
	if o.Running {
		next = "restart the nodes one at a time: they accept both TLS and plaintext until tls_optional is removed"
	}
	return printFiles(a, ca, append([]string{"ca", tlssetup.FirstUser}, cfg.Names()...),
		fmt.Sprintf("copy to each node %s, ca.crt, and its own .crt and .key; then %s. Keep ca.key and admin.key on this machine", cfg.File, next))
}

// authorityDir returns the configuration and the absolute path of the directory that contains its
// CA certificate.
func authorityDir(a *term.App) (cfg *config.Config, dir string, err error) {
	if cfg, err = connect.ClientConfig(a); err != nil {
		return nil, "", err
	}
	if cfg.TLS.CA == "" {
		return nil, "", errNoTLS
	}
	dir, err = filepath.Abs(filepath.Dir(cfg.TLS.CA))
	return cfg, dir, err
}

// openAuthority opens the cluster's CA. During a CA rotation, it also checks every running node
// with the function ready, so that the next rotation step cannot lock a node out. Setting force
// skips this check.
func openAuthority(
	ctx context.Context, a *term.App, ready readiness, force bool,
) (*config.Config, *authority.Authority, error) {
	cfg, dir, err := authorityDir(a)
	if err != nil {
		return nil, nil, err
	}
	ca, err := authority.Open(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = fmt.Errorf("cannot open the CA: %v. Next: run this command on the machine where arakoon tls init created ca.crt and ca.key. If the CA key is lost, run arakoon tls ca add", err)
	case errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("cannot open the CA: %v. Next: run this command as the user who owns the CA files", err)
	case err == nil && ca.Replacing() && !force:
		err = awaitNodes(ctx, a, cfg, ca.Signer(), ready)
	}
	return cfg, ca, err
}

// uncheckedFlag adds the --unchecked flag to c. Its value is passed to openAuthority as force.
func uncheckedFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("unchecked", false, "during a CA rotation, do not check that the nodes have the files from the previous step")
}

func tlsIssueCommand(a *term.App) *cobra.Command {
	var force bool
	var hosts []string
	c := &cobra.Command{
		Use:   "issue NAME",
		Short: "Issue a certificate for a user or a node",
		Long: `Create a private key and a certificate that expires together with the cluster's
other certificates. If NAME is a node in the configuration file, this is a node
certificate, and the node's section is updated to use it. Otherwise it is a user
certificate, which cannot authenticate as a node.`,
		Example: `  arakoon tls issue alice
  arakoon tls issue arakoon_3`,
		Args: cobra.ExactArgs(1),
	}
	unchecked := uncheckedFlag(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := authority.CheckName(args[0]); err != nil {
			return term.UsageErrorf("%v", err)
		}
		cfg, ca, err := openAuthority(cmd.Context(), a, trustsSigner, *unchecked)
		if err != nil {
			return err
		}
		if force && cfg.Node(args[0]) == nil && !ca.Replacing() {
			if err := checkNotPinned(cmd.Context(), a, cfg, args[0]); err != nil {
				return err
			}
			a.PrintWarnings([]string{"copies of the earlier key remain valid. To revoke them: arakoon user cert " + args[0]})
		}
		return tlsIssue(a, cfg, ca, args[0], hosts, force)
	}
	setupcmd.HostFlag(c, &hosts)
	c.Flags().BoolVar(&force, "force", false, "replace an existing key and certificate; copies of the old ones remain valid")
	return c
}

func tlsIssue(
	a *term.App, cfg *config.Config, ca *authority.Authority, name string, hosts []string, force bool,
) (err error) {
	if len(hosts) > 0 && (cfg.Node(name) == nil || cfg.File == "") {
		return term.UsageErrorf("--host applies only to the nodes of a configuration file, and %s is not one", name)
	}
	if _, err := os.Lstat(ca.KeyPath(name)); err == nil && !force {
		return fmt.Errorf("key file %s already exists. Next: run arakoon tls renew to renew the certificate, "+
			"or arakoon user cert to revoke a user's key. --force creates a new key, but revokes none", ca.KeyPath(name))
	}
	if time.Now().After(ca.End()) {
		return errors.New("the CA has expired. Next: arakoon tls renew")
	}
	next := fmt.Sprintf("give the user the .crt and .key files and ca.crt; if the cluster has users, run: arakoon user add %s", name)
	if n := cfg.Node(name); n == nil || cfg.File == "" {
		err = ca.Issue(authority.Subject{Name: name})
	} else {
		err = tlssetup.IssueNode(ca, cfg, n, hosts...)
		next = fmt.Sprintf("copy the .crt and .key files, ca.crt and %s to the node", cfg.File)
	}
	if err != nil {
		return err
	}
	return printFiles(a, ca, []string{name}, next)
}

func tlsRenewCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "renew",
		Short: "Extend the validity of the CA and all its certificates",
		Long: `Renew the CA certificate and all certificates in the same directory that the CA has
issued, even if expired. Nodes gain their new hosts. The keys do not change. Install the
updated bundles with "arakoon install --update", in any order and without a restart.

If you have created a new CA with "arakoon tls ca add", this command instead
generates new keys and signs their certificates with the new CA.`,
		Example: `  arakoon tls renew
  arakoon tls renew --days 90`,
		Args: cobra.NoArgs,
	}
	end := daysFlag(c)
	unchecked := uncheckedFlag(c)
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		until, err := end()
		if err != nil {
			return err
		}
		cfg, ca, err := openAuthority(cmd.Context(), a, trustsSigner, *unchecked)
		if err != nil {
			return err
		}
		return tlsRenew(a, cfg, ca, until)
	}
	return c
}

func tlsRenew(a *term.App, cfg *config.Config, ca *authority.Authority, end time.Time) error {
	renewed, err := tlssetup.Renew(ca, cfg, end)
	if err != nil {
		return err
	}
	names := []string{"ca"}
	for _, c := range renewed {
		names = append(names, c.Name)
	}
	// A machine that was set up from admin.bundle has the CA, but no certificate of a node.
	if missing := slices.DeleteFunc(cfg.Names(), func(node string) bool { return slices.Contains(names, node) }); len(missing) > 0 {
		return errors.Join(setupcmd.RefreshBundles(a, ca), fmt.Errorf("renewed only %s, because this machine has no certificate of %s. "+
			"Next: run arakoon config bundle %s, which creates new keys, and install the bundles",
			strings.Join(names, ", "), strings.Join(missing, ", "), strings.Join(missing, " ")))
	}
	if ca.Replacing() {
		return printFiles(a, ca, names, installStep("the users", "ca.crt, NAME.crt and NAME.key")+
			"; once arakoon tls show warns of no user, update the nodes; then run: arakoon tls ca drop")
	}
	return printFiles(a, ca, names,
		installStep("all nodes and users", "ca.crt and NAME.crt")+"; then run: arakoon tls show")
}

func tlsCACommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "ca add|drop|finish",
		Short: "Replace the CA without downtime",
		Long: `Replace the CA, for example after the key of a node or of the CA is compromised. For
the key of a user, see "arakoon user cert". Run the examples in order, and follow the
instructions that each of them prints.

  add     Create a new CA, which signs from now on. ca.crt then contains both CAs.
          The old CA's key is not needed and is overwritten.
  drop    Remove the old CA from ca.crt, and revoke all tokens. A node with the new
          file refuses old certificates, but keeps open connections until it restarts.
  finish  Check that no node trusts the old CA, and remove all tokens and passwords,
          which a stolen key can set until every node has restarted.`,
		Example: `  arakoon tls ca add
  arakoon tls renew
  arakoon tls ca drop
  arakoon tls ca finish`,
		Args: cobra.ExactArgs(1),
	}
	end := daysFlag(c)
	unchecked := uncheckedFlag(c)
	keepPasswords := c.Flags().Bool("keep-passwords", false, "with finish, keep the passwords, if no key was stolen")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch args[0] {
		case "add":
			return addCA(a, end)
		case "drop":
			return dropCA(cmd.Context(), a, *unchecked)
		case "finish":
			return finishCAReplacement(cmd.Context(), a, *keepPasswords)
		}
		return term.UsageErrorf("unknown step %s: choose add, drop or finish", args[0])
	}
	return c
}

func addCA(a *term.App, end func() (time.Time, error)) error {
	until, err := end()
	if err != nil {
		return err
	}
	_, dir, err := authorityDir(a)
	if err != nil {
		return err
	}
	ca, err := authority.AddCA(dir, until)
	if err != nil {
		return err
	}
	return printFiles(a, ca, []string{"ca"}, installStep("the nodes", "ca.crt")+"; then run: arakoon tls renew")
}

func dropCA(ctx context.Context, a *term.App, unchecked bool) error {
	cfg, ca, err := openAuthority(ctx, a, usesSigner, unchecked)
	if err == nil {
		err = ca.DropCA()
	}
	if err != nil {
		return err
	}
	next := installStep("all nodes and users", "ca.crt") +
		"; if a key was stolen, restart the nodes and run: arakoon tls ca finish"
	if err := revokeTokens(ctx, a, cfg, false); err != nil {
		err = fmt.Errorf("removed the old CA from %s, but %v. Next: copy ca.crt to all nodes and users, then run arakoon tls ca finish", ca.CAPath(), err)
		if !unchecked {
			return err
		}
		a.PrintWarnings([]string{err.Error()})
	}
	return printFiles(a, ca, []string{"ca"}, next)
}

func finishCAReplacement(ctx context.Context, a *term.App, keepPasswords bool) error {
	cfg, ca, err := openAuthority(ctx, a, nil, true)
	if err != nil {
		return err
	}
	if ca.Replacing() {
		return fmt.Errorf("%s still contains the old CA. Next: arakoon tls ca drop", ca.CAPath())
	}
	if err := awaitNodes(ctx, a, cfg, ca.Signer(), trustsOnlySigner); err != nil {
		return err
	}
	return a.PrintOutcome(revokeTokens(ctx, a, cfg, !keepPasswords))
}

// revokeTokens removes the token of every user, and prints a warning for each token. If
// passwords is true, it does the same for their passwords.
func revokeTokens(ctx context.Context, a *term.App, cfg *config.Config, passwords bool) error {
	err := connect.WithClientFor(a, cfg, func(c *client.Client, _ *config.Config) error {
		ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
		defer cancel()
		users, err := c.Admin().Users(ctx)
		if err != nil {
			return err
		}
		// The list shows the tokens of other users only to an admin on all keys, and shows such an
		// admin to no other user.
		if len(users) > 0 && !users[0].Unenforced && !slices.ContainsFunc(users, isClusterAdmin) {
			return errors.New("the certificate in use lacks the role admin on all keys")
		}
		for _, u := range users {
			if passwords && u.HasPassword {
				if err := c.Admin().RemovePassword(ctx, u.Name); err != nil {
					return err
				}
				a.PrintWarnings([]string{fmt.Sprintf("removed the password of %s. Next: arakoon user passwd %[1]s",
					u.Name)})
			}
			if !u.HasToken {
				continue
			}
			if err := c.Admin().RemoveToken(ctx, u.Name); err != nil {
				return err
			}
			a.PrintWarnings([]string{fmt.Sprintf(
				"revoked the token of %s. Next, once the CA is replaced: arakoon user token %[1]s", u.Name)})
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("revoking the tokens failed: %w", err)
	}
	return nil
}

// readiness is a function that checks whether a running node is ready for the next step of a CA
// rotation. c is the node's certificate status, and signer identifies the new CA. It returns "" if
// the node is ready, and otherwise describes the problem and its fix.
type readiness func(c *clusterinfo.Certificate, signer string) string

func trustsSigner(c *clusterinfo.Certificate, signer string) string {
	if slices.Contains(c.Trusts, signer) {
		return ""
	}
	return "does not trust the new CA yet. Next: " + installStep("the node", "ca.crt")
}

func trustsOnlySigner(c *clusterinfo.Certificate, signer string) string {
	if slices.ContainsFunc(c.Trusts, func(name string) bool { return name != signer }) {
		return "still trusts the old CA. Next: " + installStep("the node", "ca.crt")
	}
	return ""
}

func usesSigner(c *clusterinfo.Certificate, signer string) string {
	if c.Issuer == signer {
		return ""
	}
	return "still uses a certificate of the old CA. Next: arakoon tls renew, and " +
		installStep("the node", "NAME.crt and NAME.key")
}

// reloadGracePeriod is the time allowed for a node to reload certificate files that were just
// copied to it.
const reloadGracePeriod = 2 * time.Second

// awaitNodes waits up to reloadGracePeriod until all running nodes pass the given readiness check.
// On success, it prints a warning for each node that did not respond.
func awaitNodes(ctx context.Context, a *term.App, cfg *config.Config, signer string, ready readiness) error {
	for end := time.Now().Add(reloadGracePeriod); ctx.Err() == nil; time.Sleep(reloadGracePeriod / 10) {
		warnings, err := checkReady(members.RunSurvey(ctx, cfg), signer, ready)
		if err == nil {
			a.PrintWarnings(warnings)
		}
		if err == nil || time.Now().After(end) {
			return err
		}
	}
	return ctx.Err()
}

// checkReady returns an error if any node fails the given readiness check, and a warning for each
// node that is unreachable. A TLS failure counts as an error, because the node is running but its
// certificates cannot be checked.
func checkReady(s *members.Survey, signer string, ready readiness) (warnings []string, err error) {
	for _, p := range s.Protections() {
		if p.Certificate != nil && ready(p.Certificate, signer) != "" {
			err = errors.Join(err, errors.New(p.Node+" "+ready(p.Certificate, signer)))
		}
	}
	for node, why := range s.Failures {
		if e, ok := errors.AsType[*certs.Error](why); ok {
			err = errors.Join(err, fmt.Errorf("cannot check the certificates of node %s: %v. Next: copy the files from the previous CA rotation step to the node, or pass --unchecked", node, e.Reason))
		} else {
			warnings = append(warnings, node+" does not respond: copy all its new files to it before it starts")
		}
	}
	return warnings, err
}

// installStep returns the step that brings changed certificate files to their owners.
func installStep(owners, files string) string {
	return fmt.Sprintf("update %s with arakoon install NAME.bundle --update (without bundles, copy %s)", owners, files)
}

// printFiles prints the names of the certificates that were written, followed by the next step.
func printFiles(a *term.App, ca *authority.Authority, names []string, next string) error {
	dir := filepath.Dir(ca.CAPath())
	end := ca.End().Format(time.DateOnly)
	if err := setupcmd.RefreshBundles(a, ca); err != nil {
		return err
	}
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"dir": dir, "names": names, "expires": ca.End(), "next": next})
	}
	_, err := fmt.Fprintf(a.Stdout, "wrote certificates to %s, valid until %s: %s\nnext: %s\n",
		dir, end, strings.Join(names, ", "), next)
	return err
}
