package accesscmd

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const warnPlaintextSecrets = "clients use plaintext: anyone who can observe the network can read passwords and tokens, and use them. " +
	"Next: arakoon tls init, or use https URLs if the members have etcd's flags"

func userPasswordCommand(a *term.App) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use:   "passwd NAME",
		Short: "Set the password with which a user logs in",
		Long: `Set the password with which a user logs in, on the etcd port or with --user. The command
prompts for the password, or reads it as one line from standard input if that is not a
terminal. The cluster receives only a salted hash. Setting or removing a password ends
the user's logins, including their watches. A user with any role can set its own
password, unless it was added through etcd's API or has logged in with --user.`,
		Example: "  arakoon user passwd patroni\n  arakoon user passwd patroni < password.txt\n  arakoon user passwd patroni --remove",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if remove {
				return changeUsers(cmd.Context(), a, func(ctx context.Context, c *client.Client) error {
					return c.Admin().RemovePassword(ctx, args[0])
				})
			}
			return connect.WithConnection(a, func(c *client.Client, cfg *config.Config) error {
				if !cfg.TLS.Service || cfg.TLS.Optional {
					a.PrintWarnings([]string{warnPlaintextSecrets})
				}
				password, err := readPassword(cmd.Context(), a, args[0])
				if err != nil {
					return err
				}
				ctx, cancel := context.WithTimeout(cmd.Context(), a.Flags.Timeout)
				defer cancel()
				return a.PrintOutcome(c.Admin().SetPassword(ctx, args[0], password))
			})
		},
	}
	c.Flags().BoolVar(&remove, "remove", false, "remove the password instead of setting one")
	return c
}

// readPassword returns the new password of a user from the terminal or from standard input.
func readPassword(ctx context.Context, a *term.App, user string) (string, error) {
	if a.CanPrompt() {
		return promptPassword(ctx, a, user)
	}
	input, err := io.ReadAll(io.LimitReader(a.Input(),
		command.MaxPasswordBytes+3)) // one more than a password with CR and LF
	if err != nil {
		return "", err
	}
	password := strings.TrimSuffix(strings.TrimSuffix(string(input), "\n"), "\r")
	return password, checkNewPassword(password)
}

func promptPassword(ctx context.Context, a *term.App, user string) (string, error) {
	password, err := a.PromptSecret(ctx, "New password for "+user+": ")
	if err != nil {
		return "", err
	}
	if err := checkNewPassword(password); err != nil {
		return "", err
	}
	repeated, err := a.PromptSecret(ctx, "Repeat the password: ")
	if err == nil && repeated != password {
		return "", term.UsageErrorf("the passwords differ; nothing was changed")
	}
	return password, err
}

func checkNewPassword(password string) error {
	switch {
	case password == "":
		return term.UsageErrorf("the password is empty; nothing was changed. To remove a password, pass --remove")
	case len(password) > command.MaxPasswordBytes:
		return term.UsageErrorf("the password is longer than %d bytes; nothing was changed", command.MaxPasswordBytes)
	case strings.ContainsAny(password, "\r\n"):
		return term.UsageErrorf("the password must be a single line; nothing was changed")
	default:
		return nil
	}
}
