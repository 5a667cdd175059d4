package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func userLeasesCommand(a *term.App) *cobra.Command {
	var revoke bool
	c := &cobra.Command{
		Use:   "leases [NAME]",
		Short: "Count or revoke the etcd leases of users",
		Long: `Print the number of etcd leases that each user owns, including users that have been
removed. With --revoke, revoke all leases of one user and delete the keys attached to
them. Both require the admin role on all keys.`,
		Example: "  arakoon user leases\n  arakoon user leases alice --revoke",
		Args: func(cmd *cobra.Command, args []string) error {
			if revoke && len(args) == 0 {
				return errors.New("--revoke needs the name of a user")
			}
			return cobra.MaximumNArgs(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if revoke {
				return connect.WithConnection(a, func(c *client.Client, _ *config.Config) error {
					return a.PrintOutcome(revokeLeases(cmd.Context(), a, c, args[0]))
				})
			}
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return printLeaseOwners(ctx, a, c, args)
			})
		},
	}
	c.Flags().BoolVar(&revoke, "revoke", false, "revoke the user's leases and delete their keys")
	return c
}

// printLeaseOwners prints the owners with the given names, or all owners if there are no names.
func printLeaseOwners(ctx context.Context, a *term.App, c *client.Client, names []string) error {
	owners, err := c.Admin().LeaseOwners(ctx)
	if err != nil {
		return err
	}
	var list []term.Object
	t := a.NewTable("USER", "LEASES")
	for _, o := range owners {
		if len(names) > 0 && !slices.Contains(names, o.User) {
			continue
		}
		list = append(list, term.Object{"name": o.User, "leases": o.Leases})
		t.Row(o.User, strconv.Itoa(o.Leases))
	}
	return a.EndList(t, "owners", list)
}

// revokeLeases revokes the leases of a user in batches until none is left. --timeout applies to
// each request.
func revokeLeases(ctx context.Context, a *term.App, c *client.Client, user string) error {
	left, err := countLeases(ctx, a, c, user)
	if err == nil && left == 0 {
		return fmt.Errorf("leases of %s: %w", user, client.ErrNotFound)
	}
	if err == nil {
		fmt.Fprintf(a.Stderr, "revoking %d leases of %s, and deleting all keys that are attached to them\n", left, user)
	}
	for err == nil && left > 0 {
		batchCtx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
		err = c.Admin().RevokeLeases(batchCtx, user)
		cancel()
		if err != nil {
			return err
		}
		before := left
		left, err = countLeases(ctx, a, c, user)
		if left >= before {
			return fmt.Errorf("%s obtains new leases as fast as they are revoked, and owns %d. Next: stop its clients or revoke its roles, then run this command again", user, left)
		}
	}
	return err
}

func countLeases(ctx context.Context, a *term.App, c *client.Client, user string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	owners, err := c.Admin().LeaseOwners(ctx)
	for _, o := range owners {
		if o.User == user {
			return o.Leases, nil
		}
	}
	return 0, err
}
