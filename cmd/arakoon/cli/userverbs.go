package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// userVerb is the parent of what concerns users.
func (a *app) userVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "user VERB",
		Short: "who may use the cluster",
		Long: `List, add and remove users. A user is the name in a client's certificate; anonymous stands
for clients without one. A cluster without users is open to whoever connects.`,
		Example: `  arakoon user add admin
  arakoon user add alice
  arakoon user ls`,
	}
	c.AddCommand(a.userListVerb(), a.userAddVerb(), a.userRemoveVerb(), a.userTokenVerb())
	return c
}

// roleVerb is the parent of what concerns roles.
func (a *app) roleVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "role VERB",
		Short: "what each user may do",
		Long: `List, grant and revoke roles. A role counts on the keys with a prefix, "" for all keys:

  read    read them; on all keys also count them and take backups
  write   change them too; on all keys also call user functions
  admin   grant and revoke roles on them too; on all keys also users and orders`,
		Example: `  arakoon role grant alice read config/
  arakoon role grant billing write invoices/
  arakoon role ls`,
	}
	c.AddCommand(a.roleListVerb(),
		a.roleChangeVerb("grant", "give a user a role on a prefix", "Give a user a role on a prefix, in place of the one that it had on that prefix.", (*client.Client).GrantRole),
		a.roleChangeVerb("revoke", "take a role away", "Take a role away, named as it was granted. The last admin on all keys keeps that role.", (*client.Client).RevokeRole))
	return c
}

// changeUsers runs a change, and prints as updates do.
func (a *app) changeUsers(ctx context.Context, change func(ctx context.Context, c *client.Client) error) error {
	return a.withClient(ctx, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		return a.printOutcome(change(ctx, c))
	})
}

func (a *app) userAddVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "add NAME",
		Short: "add a user; the first one is the admin, and closes the cluster",
		Long: `Add a user without roles. The first user must be the name of your own certificate. It
becomes admin on all keys, and from then on whatever no role allows is denied. There is
no way back, so have the names of all clients at hand.`,
		Example: "  arakoon user add admin\n  arakoon user add alice",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeUsers(cmd.Context(), func(ctx context.Context, c *client.Client) error { return c.AddUser(ctx, args[0]) })
		},
	}
}

func (a *app) userRemoveVerb() *cobra.Command {
	return &cobra.Command{
		Use:     "remove NAME",
		Short:   "remove a user with its roles and its token",
		Long:    "Remove a user with its roles and its token, at once also for connections that are open.\nThe last admin on all keys stays.",
		Example: "  arakoon user remove alice",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeUsers(cmd.Context(), func(ctx context.Context, c *client.Client) error { return c.RemoveUser(ctx, args[0]) })
		},
	}
}

func (a *app) userTokenVerb() *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use:   "token NAME",
		Short: "print a new token with which a user reaches the admin port",
		Long: `Print a new token, in place of the user's former one. The admin port takes it as a bearer
token, or as the password that a browser asks for. The cluster keeps only its hash.`,
		Example: "  arakoon user token prometheus > token\n  arakoon user token prometheus --remove",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if remove {
				return a.changeUsers(cmd.Context(), func(ctx context.Context, c *client.Client) error { return c.RemoveToken(ctx, args[0]) })
			}
			return a.withClient(cmd.Context(), func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return a.printToken(c.NewToken(ctx, args[0]))
			})
		},
	}
	c.Flags().BoolVar(&remove, "remove", false, "take the token away, and make none")
	return c
}

func (a *app) printToken(token string, err error) error {
	switch {
	case err != nil:
	case a.isJSON():
		err = a.json(object{"token": token})
	default:
		_, err = fmt.Fprintln(a.stdout, token)
	}
	return err
}

func (a *app) roleChangeVerb(verb, short, long string, change func(*client.Client, context.Context, string, client.Grant) error) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " USER read|write|admin PREFIX",
		Short:   short,
		Long:    long,
		Example: fmt.Sprintf("  arakoon role %s alice read config/\n  arakoon role %[1]s backup read \"\"", verb),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 3 {
				return fmt.Errorf(`role %s takes a user, a role and a prefix; "" stands for all keys`, verb)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			role, ok := command.ParseRole(args[1])
			if !ok {
				return &usageError{fmt.Sprintf("there is no role %s: choose read, write or admin", args[1])}
			}
			prefix, err := a.key(args[2])
			if err != nil {
				return err
			}
			return a.changeUsers(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				return change(c, ctx, args[0], client.Grant{Role: role, Prefix: prefix})
			})
		},
	}
}

// listVerb is a verb that prints the users in some form.
func (a *app) listVerb(parent, short string, print func([]client.User) error) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   short,
		Long:    strings.ToUpper(short[:1]) + short[1:] + ". Only an admin on all keys sees all; others see their own,\nand those within the prefixes on which they are admin.",
		Example: fmt.Sprintf("  arakoon %s ls\n  arakoon %[1]s ls -o json", parent),
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(cmd.Context(), func(ctx context.Context, c *client.Client, _ *config.Config) error {
				users, err := c.Users(ctx)
				if err != nil {
					return err
				}
				if len(users) == 0 {
					a.advise([]string{"the cluster has no users: it is open to whoever connects. Next: arakoon user add NAME"})
				}
				return print(users)
			})
		},
	}
}

func (a *app) userListVerb() *cobra.Command {
	return a.listVerb("user", "list users with their roles", func(users []client.User) error {
		var list []object
		t := a.table("USER", "TOKEN", "ROLES")
		for _, u := range users {
			grants := []object{}
			texts := []string{}
			for _, g := range u.Grants {
				grants, texts = append(grants, a.grantObject(g)), append(texts, g.String())
			}
			list = append(list, object{"name": u.Name, "has_token": u.HasToken, "roles": grants})
			if err := t.row(u.Name, yesNo(u.HasToken), strings.Join(texts, ", ")); err != nil {
				return err
			}
		}
		return a.endList(t, "users", list)
	})
}

func (a *app) roleListVerb() *cobra.Command {
	return a.listVerb("role", "list roles, one in a line", func(users []client.User) error {
		var list []object
		t := a.table("USER", "ROLE", "PREFIX")
		for _, u := range users {
			for _, g := range u.Grants {
				o := a.grantObject(g)
				o["user"] = u.Name
				list = append(list, o)
				if err := t.row(u.Name, g.Role.String(), a.show([]byte(g.Prefix))); err != nil {
					return err
				}
			}
		}
		return a.endList(t, "roles", list)
	})
}

func (a *app) grantObject(g client.Grant) object {
	o := object{"role": g.Role.String()}
	a.put(o, "prefix", []byte(g.Prefix))
	return o
}
