package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/bundle"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/setupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// UserCommand returns the command "arakoon user".
func UserCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "user COMMAND",
		Short: "Manage users, their roles and their credentials",
		Long: `List, add and remove users. A client's user name is the name in its certificate, the
user of its token or password, or else anonymous. A cluster without users gives full
access to every client that can connect. "etcdctl user", "etcdctl role" and
"etcdctl auth" manage the same users, and can also define roles and turn access
control off.`,
		Example: `  arakoon user add admin
  arakoon user add alice
  arakoon user list`,
	}
	c.AddCommand(userListCommand(a), userAddCommand(a), userRemoveCommand(a), userRoleCommand(a),
		userPasswordCommand(a), userTokenCommand(a), userCertificateCommand(a), userLeasesCommand(a), userRevokeCommand())
	return c
}

// userRevokeCommand returns the hidden command "revoke", which only lists the commands that the operator may
// have meant. The automatic suggestion would be the most similar name, which is "remove".
func userRevokeCommand() *cobra.Command {
	return &cobra.Command{Use: "revoke", Hidden: true, DisableFlagParsing: true, RunE: func(*cobra.Command, []string) error {
		return term.UsageErrorf("user has no subcommand revoke. To revoke the certificates of a user, " +
			"run arakoon user cert NAME. To revoke a role, run arakoon user role --revoke NAME ROLE PREFIX")
	}}
}

// RoleCommand returns the hidden group "role", whose listing scripts may still parse.
func RoleCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:    "role COMMAND",
		Short:  `Replaced by "arakoon user role" and "arakoon user list"`,
		Hidden: true,
	}
	c.AddCommand(roleListCommand(a))
	return c
}

// changeUsers calls change with a client for the cluster and prints the outcome.
func changeUsers(ctx context.Context, a *term.App, change func(ctx context.Context, c *client.Client) error) error {
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		return a.PrintOutcome(change(ctx, c))
	})
}

func userAddCommand(a *term.App) *cobra.Command {
	var roles []string
	var withBundle bool
	c := &cobra.Command{
		Use:   "add NAME",
		Short: "Add a user, optionally with roles and a bundle",
		Long: `Add a user, and grant the roles that --role specifies. With --bundle, also issue a
certificate and write a bundle, which the user installs with "arakoon install". If the
user exists, its other roles and its certificate are kept. The certificates of a removed
user with the same name stay revoked, so use --bundle or "arakoon user cert".

A cluster from "arakoon init" starts with the user admin. In a cluster without users,
the name of the first user must match your own client certificate, and that user gets
the admin role on all keys. From then on, the cluster denies every request that no role
allows, so collect all clients' names first.

Without TLS there are no certificates. Pass --token-file for the first user instead.
The command writes a new token to that file, and later commands need the same flag.`,
		Example: `  arakoon user add alice --role read --bundle
  arakoon user add billing --role write:invoices/ --role read:config/
  arakoon user add admin --token-file admin.token`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return addUserWithRoles(cmd.Context(), a, args[0], roles, withBundle)
		},
	}
	c.Flags().StringArrayVar(&roles, "role", nil, "grant read, write or admin on all keys, or as ROLE:PREFIX on a prefix; may be repeated")
	c.Flags().BoolVar(&withBundle, "bundle", false, "write a bundle with the user's certificate")
	return c
}

// parseGrants parses the values of --role.
func parseGrants(a *term.App, values []string) (grants []clusterinfo.Grant, err error) {
	for _, value := range values {
		name, prefix, _ := strings.Cut(value, ":")
		role, ok := command.ParseRole(name)
		if !ok {
			return nil, term.UsageErrorf("--role %s: expected read, write or admin, optionally followed by :PREFIX", value)
		}
		// An empty prefix after the colon is probably an unset shell variable, and would grant all keys.
		if value == name+":" {
			return nil, term.UsageErrorf("--role %s: the prefix is empty; for all keys, pass --role %s", value, name)
		}
		if strings.HasSuffix(prefix, "*") {
			return nil, wildcardError(prefix)
		}
		if prefix, err = a.DecodeKey(prefix); err != nil {
			return nil, err
		}
		grants = append(grants, clusterinfo.Grant{Role: role, Prefix: prefix})
	}
	return grants, nil
}

// wildcardError returns the error for a prefix that was probably meant as a pattern.
func wildcardError(prefix string) error {
	return term.UsageErrorf("%q: a role applies to a prefix, in which * is not a wildcard. "+
		"Next: omit the *. If the keys do contain it, pass the prefix with --hex", prefix)
}

func addUserWithRoles(ctx context.Context, a *term.App, name string, roles []string, withBundle bool) error {
	grants, err := parseGrants(a, roles)
	if err != nil {
		return err
	}
	var source *bundle.Source
	if withBundle {
		if source, err = setupcmd.BundleSource(a); err != nil {
			return err
		}
		if err := source.CheckUser(name); err != nil {
			return err
		}
	}
	var listed clusterinfo.User
	err = connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
		if source != nil && cfg.File == "" {
			return term.UsageErrorf("--bundle uses the configuration file, " +
				"which may belong to another cluster than --endpoints: pass --config FILE instead")
		}
		if err := addUser(ctx, a, c, cfg, name); err != nil {
			return err
		}
		if cfg.TLS.Service {
			if listed, err = listedUser(ctx, c, name); err != nil {
				return fmt.Errorf("added the user %s, but could not check its certificates: %w", name, err)
			}
		}
		if listed.Certificates == command.AnyCertificate && source != nil && source.HasUserCertificate(name) {
			a.PrintWarnings([]string{fmt.Sprintf("a certificate for %s was issued earlier, and every copy of it "+
				"has this user's roles. To revoke it: arakoon user cert %[1]s", name)})
		}
		return nil
	})
	if err == nil && len(grants) > 0 {
		err = grantToNewUser(ctx, a, name, grants)
	}
	switch {
	case err != nil, listed.Certificates != command.NoCertificate:
	case source != nil:
		_, err = replaceCertificate(ctx, a, name)
	default:
		a.PrintWarnings([]string{fmt.Sprintf("the earlier certificates of %s are refused, because a user with this name "+
			"was removed. Next, if it needs one: arakoon user cert %[1]s, or let your own CA issue one for a new key", name)})
	}
	if err != nil || source == nil {
		return a.PrintOutcome(err)
	}
	if err := source.Write(name); err != nil {
		return fmt.Errorf("added the user %s, but could not write its bundle: %w", name, err)
	}
	next := []string{fmt.Sprintf("give the bundle to %s, who runs: arakoon install %[1]s.bundle", name)}
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"ok": true, "bundle": bundle.Path(source.Config.File, name), "next": next})
	}
	return a.PrintSteps([]string{setupcmd.DescribeBundles(source, []string{name})}, next)
}

// grantToNewUser connects again, because adding the first user may have created the token that this command now needs.
func grantToNewUser(ctx context.Context, a *term.App, name string, grants []command.Grant) error {
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		for _, g := range grants {
			if err := c.Admin().GrantRole(ctx, name, g); err != nil {
				return fmt.Errorf("added the user %s, but could not grant %v: %w", name, g, err)
			}
		}
		return nil
	})
}

func userRemoveCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a user, including its roles, token and password",
		Long: `Remove a user, including its roles, token and password. This takes effect immediately,
even on open connections. The last admin on all keys cannot be removed. The user's etcd
leases remain until they expire or "arakoon user leases NAME --revoke" revokes them.

The user's certificates are revoked, and stay revoked if the name is added again. A user
cannot remove itself with its own certificate.`,
		Example: "  arakoon user remove alice",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeUsers(cmd.Context(), a, func(ctx context.Context, c *client.Client) error {
				return c.Admin().RemoveUser(ctx, args[0])
			})
		},
	}
}

func userTokenCommand(a *term.App) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use:   "token NAME",
		Short: "Create a token for access to the admin port",
		Long: `Create and print a token for a user, replacing any previous token. The admin port
accepts it as a bearer token, or as the password when a browser prompts for one. On a
cluster without TLS, the arakoon command uses it with --token-file. The cluster
stores only a hash of the token.`,
		Example: "  arakoon user token prometheus > token\n  arakoon user token prometheus --remove",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if remove {
				return changeUsers(cmd.Context(), a, func(ctx context.Context, c *client.Client) error {
					return c.Admin().RemoveToken(ctx, args[0])
				})
			}
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				token, err := c.Admin().NewToken(ctx, args[0])
				if err == nil && cfg.Token != "" {
					a.PrintWarnings([]string{fmt.Sprintf("the previous token of %s no longer works. "+
						"Next, if that is your own user: store the new token in %s", args[0], a.Flags.TokenFile)})
				}
				return printToken(a, token, err)
			})
		},
	}
	c.Flags().BoolVar(&remove, "remove", false, "remove the token instead of creating one")
	return c
}

func printToken(a *term.App, token string, err error) error {
	switch {
	case err != nil:
	case a.IsJSON():
		err = a.PrintJSON(term.Object{"token": token})
	default:
		_, err = fmt.Fprintln(a.Stdout, token)
	}
	return err
}

func userRoleCommand(a *term.App) *cobra.Command {
	var revoke bool
	c := &cobra.Command{
		Use:   "role USER read|write|admin PREFIX",
		Short: "Grant or revoke a role on a prefix",
		Long: `Grant a user a role on the keys with PREFIX, or on all keys if PREFIX is "". The role
replaces any previous role on that prefix. Each role includes the ones before it.

  read    read keys; on all keys, also count keys and back them up as a store file
  write   change keys; on all keys, also call user functions
  admin   grant and revoke roles; on all keys, also manage users and the cluster,
          and take full backups

With --revoke, the role and the prefix must match the grant. The last admin on all keys
cannot lose that role.`,
		Example: `  arakoon user role alice read config/
  arakoon user role --revoke auditor read ""`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 3 {
				return errors.New(`user role takes a user, a role and a prefix; use "" for all keys`)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			role, ok := command.ParseRole(args[1])
			if !ok {
				return term.UsageErrorf("unknown role %s: choose read, write or admin", args[1])
			}
			if !revoke && strings.HasSuffix(args[2], "*") {
				return wildcardError(args[2])
			}
			prefix, err := a.DecodeKey(args[2])
			if err != nil {
				return err
			}
			grant := clusterinfo.Grant{Role: role, Prefix: prefix}
			return changeUsers(cmd.Context(), a, func(ctx context.Context, c *client.Client) error {
				if revoke {
					return c.Admin().RevokeRole(ctx, args[0], grant)
				}
				return c.Admin().GrantRole(ctx, args[0], grant)
			})
		},
	}
	c.Flags().BoolVar(&revoke, "revoke", false, "revoke the role instead of granting it")
	return c
}

// listCommand returns the "list" subcommand of parent, which fetches the users and passes them to
// print.
func listCommand(a *term.App, parent, short string, print func([]clusterinfo.User) error) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   short,
		Long:    short + ".\nAn admin on all keys sees all roles. Other users see their own roles and the roles\nwithin the prefixes that they administer.",
		Example: fmt.Sprintf("  arakoon %s list\n  arakoon %[1]s list -o json", parent),
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				users, err := c.Admin().Users(ctx)
				if err != nil {
					return err
				}
				if len(users) == 0 {
					a.PrintWarnings([]string{"the cluster has no users, " +
						"so every client that can connect has full access. Next: arakoon user add NAME, " +
						"with the name in your own certificate"})
				} else if users[0].Unenforced {
					a.PrintWarnings([]string{warnNotEnforced})
				}
				return print(users)
			})
		},
	}
}

func userListCommand(a *term.App) *cobra.Command {
	return listCommand(a, "user", "List users and their roles", func(users []clusterinfo.User) error {
		var list []term.Object
		t := a.NewTable("USER", "TOKEN", "PASSWORD", "ROLES", "CERTIFICATES")
		for _, u := range users {
			grants := []term.Object{}
			texts := []string{}
			for _, g := range u.Grants {
				grants = append(grants, a.GrantObject(g))
				texts = append(texts, g.String())
			}
			for _, name := range u.Roles {
				texts = append(texts, fmt.Sprintf("etcd role %q", name))
			}
			list = append(list, term.Object{"name": u.Name, "has_token": u.HasToken, "has_password": u.HasPassword,
				"certificates": u.Certificates.String(), "roles": grants, "etcd_roles": term.OrEmpty(u.Roles)})
			t.Row(u.Name, term.YesNo(u.HasToken), term.YesNo(u.HasPassword), strings.Join(texts, ", "),
				u.Certificates.String())
		}
		return a.EndList(t, "users", list)
	})
}

func roleListCommand(a *term.App) *cobra.Command {
	return listCommand(a, "role", "List roles, one per line", func(users []clusterinfo.User) error {
		var list []term.Object
		t := a.NewTable("USER", "ROLE", "PREFIX")
		for _, u := range users {
			for _, g := range u.Grants {
				o := a.GrantObject(g)
				o["user"] = u.Name
				list = append(list, o)
				t.Row(u.Name, g.Role.String(), a.Show([]byte(g.Prefix)))
			}
		}
		return a.EndList(t, "roles", list)
	})
}
