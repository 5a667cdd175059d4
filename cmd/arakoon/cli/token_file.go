package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// applyCredentials applies the TLS flags and --token-file to cfg.
func (a *app) applyCredentials(cfg *config.Config) error {
	if a.flags.tokenFile != "" {
		var err error
		cfg.Token, err = readToken(a.flags.tokenFile)
		if err != nil {
			return err
		}
	}
	return overrideTLS(cfg, a.flags.tls)
}

// readToken returns the token in a file. A file that does not exist yet holds no token, because
// "user add" creates the file.
func readToken(path string) (string, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", fmt.Errorf("--token-file: %w", err)
	}
	token := strings.TrimSpace(string(content))
	if token == "" || len(token) > client.MaxTokenBytes || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", &usageError{fmt.Sprintf("--token-file: %s does not contain a token: pass a file with the output of arakoon user token", path)}
	}
	return token, nil
}

// addUser adds a user. If the cluster has neither TLS nor users, the user gets the token in
// --token-file.
func (a *app) addUser(ctx context.Context, c *client.Client, cfg *config.Config, name string) error {
	if a.flags.tokenFile == "" || cfg.TLS.Service {
		return c.AddUser(ctx, name)
	}
	users, err := c.Users(ctx)
	if err != nil {
		return err
	}
	if len(users) > 0 {
		return c.AddUser(ctx, name)
	}
	// The token must be on disk before the cluster requires it. The file stays after a failure,
	// whose outcome may be unknown, and another attempt uses the same token.
	token := cfg.Token
	if token == "" {
		token = rand.Text()
		if err := createTokenFile(a.flags.tokenFile, token); err != nil {
			return fmt.Errorf("no user was added, because its token could not be saved: %w", err)
		}
	}
	if err := c.AddFirstUser(ctx, name, token); err != nil {
		return err
	}
	a.printWarnings([]string{fmt.Sprintf("the cluster now denies every command without a token. Keep a copy of %s, which holds the token of its only admin", a.flags.tokenFile), warnPlaintextSecrets})
	return nil
}

// isLastTokenAdmin reports whether the cluster has no TLS, and name is the only admin on all keys who
// can use this command. The cluster protects its last admin, but cannot know that the other admins have
// no certificates.
func isLastTokenAdmin(ctx context.Context, c *client.Client, cfg *config.Config, name string) (bool, error) {
	if cfg.Token == "" || cfg.TLS.Service {
		return false, nil
	}
	users, err := c.Users(ctx)
	if err != nil {
		return false, err
	}
	admins := slices.DeleteFunc(users, func(u client.User) bool {
		canConnect := u.HasToken || u.Name == command.Anonymous
		return !canConnect || !slices.Contains(u.Grants, clusterAdmin)
	})
	return len(admins) == 1 && admins[0].Name == name, nil
}

var clusterAdmin = client.Grant{Role: client.RoleAdmin}

func checkNotLastTokenAdmin(ctx context.Context, c *client.Client, cfg *config.Config, name string) error {
	last, err := isLastTokenAdmin(ctx, c, cfg, name)
	if err != nil {
		return err
	}
	if last {
		return fmt.Errorf("nothing was changed, because the cluster has no TLS and %s is its last admin with a token. "+
			"Next: first give another admin a token. To revoke only the present token, replace it with arakoon user token %s", name, operands(shellWord(name)))
	}
	return nil
}

// reduceAccess is like changeUsers, for a change after which the user name can no longer administer
// the cluster with a token. It refuses the change if nobody else can.
func (a *app) reduceAccess(ctx context.Context, name string, change func(context.Context, *client.Client) error) error {
	return a.withClient(ctx, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
		if err := checkNotLastTokenAdmin(ctx, c, cfg, name); err != nil {
			return err
		}
		return a.printOutcome(change(ctx, c))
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
