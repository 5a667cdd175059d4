package accesscmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// addUser adds a user. If the cluster has neither TLS nor users, the user gets the token in
// --token-file.
func addUser(ctx context.Context, a *term.App, c *client.Client, cfg *config.Config, name string) error {
	if a.Flags.TokenFile == "" || cfg.TLS.Service {
		return c.Admin().AddUser(ctx, name)
	}
	users, err := c.Admin().Users(ctx)
	if err != nil {
		return err
	}
	if len(users) > 0 {
		return c.Admin().AddUser(ctx, name)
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

// isLastTokenAdmin reports whether the cluster has no TLS, and name is the only admin on all keys who
// can use this command. The cluster protects its last admin, but cannot know that the other admins have
// no certificates.
func isLastTokenAdmin(ctx context.Context, c *client.Client, cfg *config.Config, name string) (bool, error) {
	if cfg.Token == "" || cfg.TLS.Service {
		return false, nil
	}
	users, err := c.Admin().Users(ctx)
	if err != nil {
		return false, err
	}
	admins := slices.DeleteFunc(users, func(u clusterinfo.User) bool {
		canConnect := u.HasToken || u.Name == command.Anonymous
		return !canConnect || !slices.Contains(u.Grants, clusterAdmin)
	})
	return len(admins) == 1 && admins[0].Name == name, nil
}

var clusterAdmin = clusterinfo.Grant{Role: clusterinfo.RoleAdmin}

func checkNotLastTokenAdmin(ctx context.Context, c *client.Client, cfg *config.Config, name string) error {
	last, err := isLastTokenAdmin(ctx, c, cfg, name)
	if err != nil {
		return err
	}
	if last {
		return fmt.Errorf("nothing was changed, because the cluster has no TLS and %s is its last admin with a token. "+
			"Next: first give another admin a token. To revoke only the present token, "+
			"replace it with arakoon user token %s", name, term.Operands(term.ShellWord(name)))
	}
	return nil
}

// reduceAccess is like changeUsers, for a change after which the user name can no longer administer
// the cluster with a token. It refuses the change if nobody else can.
func reduceAccess(ctx context.Context, a *term.App, name string, change func(context.Context, *client.Client) error) error {
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
		if err := checkNotLastTokenAdmin(ctx, c, cfg, name); err != nil {
			return err
		}
		return a.PrintOutcome(change(ctx, c))
	})
}

func createTokenFile(path, token string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, token)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return osdisk.SyncDirectory(filepath.Dir(path))
}
