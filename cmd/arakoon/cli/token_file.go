package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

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
