package cli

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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// tlsVerb is the parent of what concerns certificates.
func (a *app) tlsVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "tls VERB",
		Short: "make, show and renew the cluster's certificates",
		Long: `Make, show and renew the cluster's certificates. They lie in the directory of
tls_ca_cert, with the CA's key. These verbs change files on this machine only: copy
them to the nodes, which read them within a second.`,
		Example: `  arakoon tls init
  arakoon tls issue alice
  arakoon tls renew`,
	}
	ca := &cobra.Command{
		Use:   "ca VERB",
		Short: "replace the CA, while the cluster runs",
		Long: `Replace the CA, as after the loss of a key, in three steps. Copy the changed files to
all nodes and clients after each.`,
		Example: `  arakoon tls ca add
  arakoon tls renew
  arakoon tls ca drop`,
	}
	ca.AddCommand(a.caAddVerb(), a.caDropVerb())
	c.AddCommand(a.tlsInitVerb(), a.tlsIssueVerb(), a.tlsShowVerb(), a.tlsRenewVerb(), ca)
	return c
}

// maxDays bounds --days: a hundred years.
const maxDays = 36500

// daysFlag declares --days, and returns a function that turns it into the certificates' end.
func daysFlag(c *cobra.Command) (end func() (time.Time, error)) {
	days := c.Flags().Int("days", authority.DefaultDays, "for how long the certificates are valid")
	return func() (time.Time, error) {
		if *days < 1 || *days > maxDays {
			return time.Time{}, &usageError{fmt.Sprintf("--days %d: allowed are 1 to %d", *days, maxDays)}
		}
		return tlssetup.EndAfter(*days), nil
	}
}

func (a *app) tlsInitVerb() *cobra.Command {
	var o tlssetup.Options
	c := &cobra.Command{
		Use:   "init",
		Short: "lock a cluster: make a CA and certificates, and put them into its file",
		Long: `Make a CA, a certificate for each node and one for the user admin, and add the options
to the configuration file by which every port speaks TLS and clients need a certificate.

If nodes of the file run, or with --running, it adds tls_optional = true as well: nodes
then speak both TLS and clear text, so that they can be restarted one at a time.`,
		Example: `  arakoon tls init --config /etc/arakoon.ini
  arakoon tls init --dir /etc/ssl/arakoon --days 365`,
		Args: cobra.NoArgs,
	}
	c.Flags().StringVar(&o.Dir, "dir", "", "directory for the files (default: beside the configuration, NAME-tls)")
	c.Flags().BoolVar(&o.Running, "running", false, "the cluster runs in clear text, though no node answers here")
	end := daysFlag(c)
	c.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if o.End, err = end(); err != nil {
			return err
		}
		return a.tlsInit(cmd.Context(), o)
	}
	return c
}

func (a *app) tlsInit(ctx context.Context, o tlssetup.Options) error {
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	if cfg.File == "" {
		return &usageError{"tls init changes the cluster's file: give --config FILE"}
	}
	o.Running = o.Running || len(members.RunSurvey(ctx, cfg).Protections()) > 0
	ca, err := tlssetup.Init(cfg, o)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: there is a CA already. Next: choose another --dir, or move that one away", err)
	}
	if err != nil {
		return err
	}
	next := "start the nodes"
	if o.Running {
		next = "restart the nodes one at a time: they speak both until tls_optional is removed"
	}
	return a.printFiles(ca, append([]string{"ca", tlssetup.FirstUser}, cfg.Names()...),
		fmt.Sprintf("give each node %s, ca.crt, and its own .crt and .key; then %s. ca.key and admin.key stay here", cfg.File, next))
}

// authorityDir returns the configuration, and the directory of the CA that it names.
func (a *app) authorityDir() (cfg *config.Config, dir string, err error) {
	if cfg, err = a.clientConfig(); err != nil {
		return nil, "", err
	}
	if cfg.TLS.CA == "" {
		return nil, "", errors.New("the configuration has no tls_ca_cert. Next: arakoon tls init")
	}
	dir, err = filepath.Abs(filepath.Dir(cfg.TLS.CA))
	return cfg, dir, err
}

// openAuthority opens that CA. While it replaces another one, the nodes must be ready for what follows,
// unless force is set.
func (a *app) openAuthority(ctx context.Context, ready readiness, force bool) (*config.Config, *authority.Authority, error) {
	cfg, dir, err := a.authorityDir()
	if err != nil {
		return nil, nil, err
	}
	ca, err := authority.Open(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = fmt.Errorf("%v. Next: run this where arakoon tls init has left ca.crt and ca.key; if that key is lost: arakoon tls ca add", err)
	case errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("%v. Next: run this as the owner of that file", err)
	case err == nil && ca.Replacing() && !force:
		err = a.awaitNodes(ctx, cfg, ca.Signer(), ready)
	}
	return cfg, ca, err
}

// uncheckedFlag declares the flag that is openAuthority's force.
func uncheckedFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("unchecked", false, "while the CA is replaced: don't ask the nodes whether they have the files of the step before")
}

func (a *app) tlsIssueVerb() *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:   "issue NAME",
		Short: "make a certificate for a user or a node",
		Long: `Make a key and a certificate that ends with all others. If the configuration has a node
of that name it is that node's, and the node's section is made to name it. Otherwise it
is a user's, which can't speak for any node.`,
		Example: `  arakoon tls issue alice
  arakoon tls issue arakoon_3`,
		Args: cobra.ExactArgs(1),
	}
	unchecked := uncheckedFlag(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := authority.CheckName(args[0]); err != nil {
			return &usageError{err.Error()}
		}
		cfg, ca, err := a.openAuthority(cmd.Context(), trustsSigner, *unchecked)
		if err != nil {
			return err
		}
		return a.tlsIssue(cfg, ca, args[0], force)
	}
	c.Flags().BoolVar(&force, "force", false, "replace the key and the certificate of that name; copies of the old ones stay valid")
	return c
}

func (a *app) tlsIssue(cfg *config.Config, ca *authority.Authority, name string, force bool) (err error) {
	if _, err := os.Lstat(ca.KeyPath(name)); err == nil && !force {
		return fmt.Errorf("%s exists. Next: arakoon tls renew for a later end, or --force for a new key", ca.KeyPath(name))
	}
	if time.Now().After(ca.End()) {
		return errors.New("the CA has expired. Next: arakoon tls renew")
	}
	next := fmt.Sprintf("give the user both files and ca.crt; once the cluster has users: arakoon user add %s", name)
	if n := cfg.Node(name); n == nil || cfg.File == "" {
		err = ca.Issue(authority.Subject{Name: name})
	} else {
		err = tlssetup.IssueNode(ca, cfg, n)
		next = fmt.Sprintf("give the node both files, ca.crt and %s", cfg.File)
	}
	if err != nil {
		return err
	}
	return a.printFiles(ca, []string{name}, next)
}

func (a *app) tlsRenewVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "renew",
		Short: "give the CA and all its certificates a later end",
		Long: `Sign the CA anew, and every certificate that it has issued in its directory, also after they
have expired. Keys stay, so only .crt files have to be copied, in any order; nothing is
restarted. After "tls ca add" it is the new CA that signs, and all get new keys.`,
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
		_, ca, err := a.openAuthority(cmd.Context(), trustsSigner, *unchecked)
		if err != nil {
			return err
		}
		return a.tlsRenew(ca, until)
	}
	return c
}

func (a *app) tlsRenew(ca *authority.Authority, end time.Time) error {
	renewed, err := ca.Renew(end)
	if err != nil {
		return err
	}
	names := []string{"ca"}
	for _, c := range renewed {
		names = append(names, c.Name)
	}
	if ca.Replacing() {
		return a.printFiles(ca, names, "give each node and user its new .crt and .key; then: arakoon tls ca drop")
	}
	return a.printFiles(ca, names, "give each node and user ca.crt and its own .crt")
}

func (a *app) caAddVerb() *cobra.Command {
	c := &cobra.Command{
		Use:     "add",
		Short:   "make a second CA, and trust both",
		Long:    "Make a second CA, which signs from now on. ca.crt has both. The old CA's key isn't\nneeded, and is overwritten.",
		Example: "  arakoon tls ca add",
		Args:    cobra.NoArgs,
	}
	end := daysFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		until, err := end()
		if err != nil {
			return err
		}
		_, dir, err := a.authorityDir()
		if err != nil {
			return err
		}
		ca, err := authority.AddCA(dir, until)
		if err != nil {
			return err
		}
		return a.printFiles(ca, []string{"ca"}, "give all nodes and users ca.crt; then: arakoon tls renew")
	}
	return c
}

func (a *app) caDropVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "drop",
		Short: "trust the new CA only",
		Long: `Take the old CA out of ca.crt. Where that file arrives, certificates of the old CA make no
new connections; those that are open stay until the node is restarted.`,
		Example: "  arakoon tls ca drop",
		Args:    cobra.NoArgs,
	}
	unchecked := uncheckedFlag(c)
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		_, ca, err := a.openAuthority(cmd.Context(), usesSigner, *unchecked)
		if err == nil {
			err = ca.DropCA()
		}
		if err != nil {
			return err
		}
		return a.printFiles(ca, []string{"ca"}, "give all nodes and users ca.crt")
	}
	return c
}

// readiness says what a node that runs lacks for a change of the CA, and what to give it; "" if nothing.
type readiness func(c *client.Certificate, signer string) string

func trustsSigner(c *client.Certificate, signer string) string {
	if slices.Contains(c.Trusts, signer) {
		return ""
	}
	return "doesn't trust the new CA yet. Next: give it ca.crt"
}

func usesSigner(c *client.Certificate, signer string) string {
	if c.Issuer == signer {
		return ""
	}
	return "still uses a certificate of the old CA. Next: arakoon tls renew, and give it its .crt"
}

// copyGrace is how long a node may take to read files that were copied a moment ago.
const copyGrace = 2 * time.Second

// awaitNodes waits until all nodes that run are ready, for copyGrace at most, and warns of those that don't run.
func (a *app) awaitNodes(ctx context.Context, cfg *config.Config, signer string, ready readiness) error {
	for end := time.Now().Add(copyGrace); ctx.Err() == nil; time.Sleep(copyGrace / 10) {
		silent, err := checkReady(members.RunSurvey(ctx, cfg), signer, ready)
		if err == nil {
			a.advise(silent)
		}
		if err == nil || time.Now().After(end) {
			return err
		}
	}
	return ctx.Err()
}

// checkReady returns a warning for each node that doesn't run, and an error for each that isn't ready. One
// that TLS keeps from answering runs, and may lack anything.
func checkReady(s *members.Survey, signer string, ready readiness) (silent []string, err error) {
	for _, p := range s.Protections() {
		if p.Certificate != nil && ready(p.Certificate, signer) != "" {
			err = errors.Join(err, errors.New(p.Node+" "+ready(p.Certificate, signer)))
		}
	}
	for node, why := range s.Failures {
		if e, ok := errors.AsType[*certs.Error](why); ok {
			err = errors.Join(err, fmt.Errorf("%s can't be asked: %v. Next: give it the files of the step before, or --unchecked", node, e.Mistake))
		} else {
			silent = append(silent, node+" doesn't answer: give it all its new files before it starts")
		}
	}
	return silent, err
}

// printFiles tells which certificates were written, and the next step.
func (a *app) printFiles(ca *authority.Authority, names []string, next string) error {
	dir, end := filepath.Dir(ca.CAPath()), ca.End().Format(time.DateOnly)
	if a.isJSON() {
		return a.json(object{"dir": dir, "names": names, "expires": ca.End(), "next": next})
	}
	_, err := fmt.Fprintf(a.stdout, "%s has, valid until %s: %s\nnext: %s\n", dir, end, strings.Join(names, ", "), next)
	return err
}
