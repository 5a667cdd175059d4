package accesscmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// addUser adds a user, and warns if the user exists. If the cluster has neither TLS nor an admin, the user
// gets the token in --token-file.
func addUser(ctx context.Context, a *term.App, c *client.Client, cfg *config.Config, name string) error {
	users, err := c.Admin().Users(ctx)
	if slices.ContainsFunc(users, func(u clusterinfo.User) bool { return u.Name == name }) {
		a.PrintWarnings([]string{"the user " + name + " already exists, and keeps its credentials and its roles " +
			"on other prefixes. Next: check the result with arakoon user list"})
	}
	isFirst := len(users) == 0 || users[0].Unenforced && !slices.ContainsFunc(users, isClusterAdmin)
	if !isFirst && users[0].Unenforced {
		a.PrintWarnings([]string{warnNotEnforced})
	}
	if a.Flags.TokenFile == "" || cfg.TLS.Service || !isFirst {
		// A caller who may not list the users gets here too, so that the audit log records the attempt.
		return c.Admin().AddUser(ctx, name)
	}
	if err != nil {
		return err
	}
	// The token must be on disk before the cluster requires it. The file stays after a failure,
	// whose outcome may be unknown, and another attempt uses the same token.
	token := cfg.Token
	if token == "" {
		token = rand.Text()
		if err := createTokenFile(a.Flags.TokenFile, token); err != nil {
			return fmt.Errorf("no user was added, because its token could not be saved: %w", err)
		}
	}
	if err := c.Admin().AddFirstUser(ctx, name, token); err != nil {
		return err
	}
	a.PrintWarnings([]string{fmt.Sprintf("the cluster now denies every command without a token. "+
		"Keep a copy of %s, which holds the token of its only admin", a.Flags.TokenFile), warnPlaintextSecrets})
	return nil
}

const warnNotEnforced = "access control is off, so every client that can connect has full access. " +
	"Next: give the user root the role root, and run etcdctl auth enable"

func isClusterAdmin(u clusterinfo.User) bool {
	return slices.Contains(u.Grants, clusterinfo.Grant{Role: clusterinfo.RoleAdmin})
}

func createTokenFile(path, token string) error {
	f, err := safepath.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, token)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, safepath.Remove(path))
	}
	return osdisk.SyncDirectory(filepath.Dir(path))
}
