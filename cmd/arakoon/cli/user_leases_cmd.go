package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) userLeasesCommand() *cobra.Command {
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
				return a.withConnection(func(c *client.Client, _ *config.Config) error {
					return a.printOutcome(a.revokeLeases(cmd.Context(), c, args[0]))
				})
			}
			return a.withClient(cmd.Context(), func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return a.printLeaseOwners(ctx, c, args)
			})
		},
	}
	c.Flags().BoolVar(&revoke, "revoke", false, "revoke the user's leases and delete their keys")
	return c
}

// printLeaseOwners prints the owners with the given names, or all owners if there are no names.
func (a *app) printLeaseOwners(ctx context.Context, c *client.Client, names []string) error {
	owners, err := c.LeaseOwners(ctx)
	if err != nil {
		return err
	}
	var list []object
	t := a.table("USER", "LEASES")
	for _, o := range owners {
		if len(names) > 0 && !slices.Contains(names, o.User) {
			continue
		}
		list = append(list, object{"name": o.User, "leases": o.Leases})
		t.row(o.User, strconv.Itoa(o.Leases))
	}
	return a.endList(t, "owners", list)
}

// revokeLeases revokes the leases of a user in batches until none is left. --timeout applies to
// each request.
func (a *app) revokeLeases(ctx context.Context, c *client.Client, user string) error {
	left, err := a.countLeases(ctx, c, user)
	if err == nil && left == 0 {
		return fmt.Errorf("leases of %s: %w", user, client.ErrNotFound)
	}
	for err == nil && left > 0 {
		batchCtx, cancel := context.WithTimeout(ctx, a.flags.timeout)
		err = c.RevokeLeases(batchCtx, user)
		cancel()
		if err != nil {
			return err
		}
		before := left
		left, err = a.countLeases(ctx, c, user)
		if left >= before {
			return fmt.Errorf("%s obtains new leases as fast as they are revoked, and owns %d. Next: stop its clients or revoke its roles, then run this command again", user, left)
		}
	}
	return err
}

func (a *app) countLeases(ctx context.Context, c *client.Client, user string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	owners, err := c.LeaseOwners(ctx)
	for _, o := range owners {
		if o.User == user {
			return o.Leases, nil
		}
	}
	return 0, err
}
