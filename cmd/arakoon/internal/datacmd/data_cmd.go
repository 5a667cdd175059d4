package datacmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// readFlags holds the flags that select the consistency of a read.
type readFlags struct {
	local    bool
	minIndex int64
}

func (f *readFlags) register(c *cobra.Command) {
	c.Flags().BoolVar(&f.local, "local", false, "allow any node to respond, even with stale data")
	c.Flags().Int64Var(&f.minIndex, "at-least", 0, "allow any node to respond that has applied the log up to this stamp")
	c.MarkFlagsMutuallyExclusive("local", "at-least")
}

func (f *readFlags) options() []client.ReadOption {
	switch {
	case f.local:
		return []client.ReadOption{client.Local()}
	case f.minIndex > 0:
		return []client.ReadOption{client.AtLeast(client.LogIndex(f.minIndex))}
	}
	return nil
}

// GetCommand returns the command "arakoon get".
func GetCommand(a *term.App) *cobra.Command {
	var consistency readFlags
	var raw bool
	c := &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key",
		Long: `Print the value of a key, followed by a newline unless --raw is given. Exit with
status 3 if the key does not exist. With --etcd, JSON output includes the key's
revisions, version and lease.`,
		Example: `  arakoon get colour
  arakoon get picture --raw > picture.png
  arakoon get app/flag --etcd --output json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := singleKey(a, args[0])
			if err != nil {
				return err
			}
			return withKeySpace(a, consistency.options(), func(s keySpaces) error {
				e, revision, err := s.selected.Get(cmd.Context(), key)
				if err != nil {
					return s.explainMissing(cmd.Context(), key, err)
				}
				if a.IsJSON() {
					return a.PrintJSON(withRevision(a, entry(a, e, true), revision))
				}
				return printValue(a, e.Value, raw)
			})
		},
	}
	consistency.register(c)
	addEtcdFlag(a, c)
	c.Flags().BoolVar(&raw, "raw", false, "print only the bytes of the value, without a newline")
	return c
}

func printValue(a *term.App, value []byte, raw bool) error {
	if raw || !a.Flags.Hex && !a.Flags.Base64 {
		if _, err := a.Stdout.Write(value); err != nil || raw {
			return err
		}
		_, err := fmt.Fprintln(a.Stdout)
		return err
	}
	_, err := fmt.Fprintln(a.Stdout, a.Show(value))
	return err
}

// printUpdate reports a successful update of one key, like PrintOutcome.
func printUpdate(a *term.App, revision int64) error {
	if !a.IsJSON() {
		return nil
	}
	return a.PrintJSON(withRevision(a, term.Object{"ok": true}, revision))
}

// SetCommand returns the command "arakoon set".
func SetCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "set KEY VALUE",
		Aliases: []string{"put"},
		Short:   "Set the value of a key",
		Long: `Set the value of a key. If VALUE is -, the value is read verbatim from standard
input. With --etcd, the key is detached from its lease, as by "etcdctl put".`,
		Example: `  arakoon set colour green
  arakoon set picture - < picture.png
  arakoon set --hex 00ff cafe
  arakoon set app/flag on --etcd`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := singleKey(a, args[0])
			if err != nil {
				return err
			}
			value, err := a.DecodeValue(args[1])
			if err != nil {
				return err
			}
			return withKeySpace(a, nil, func(s keySpaces) error {
				revision, err := s.selected.Set(cmd.Context(), key, value)
				if err != nil {
					return err
				}
				return printUpdate(a, revision)
			})
		},
	}
	addEtcdFlag(a, c)
	return c
}

// DeleteCommand returns the command "arakoon delete".
func DeleteCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "delete KEY",
		Aliases: []string{"del"},
		Short:   "Delete a key",
		Long:    "Delete a key. Exit with status 3 if the key does not exist.",
		Example: "  arakoon delete colour\n  arakoon delete app/flag --etcd",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := singleKey(a, args[0])
			if err != nil {
				return err
			}
			return withKeySpace(a, nil, func(s keySpaces) error {
				revision, err := s.selected.Delete(cmd.Context(), key)
				if err != nil {
					return s.explainMissing(cmd.Context(), key, err)
				}
				return printUpdate(a, revision)
			})
		},
	}
	addEtcdFlag(a, c)
	return c
}

const notAtomicWarning = "the prefix has too many keys for one update, so they are deleted in steps. This is not " +
	"atomic: other clients see a partial deletion, and keys that are written meanwhile may remain"

// DeletePrefixCommand returns the command "arakoon delete-prefix".
func DeletePrefixCommand(a *term.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "delete-prefix PREFIX",
		Short: "Delete all keys with a prefix",
		Long: `Delete all keys with a prefix and print the number of deleted keys. The empty prefix
deletes every key and requires --yes.

The deletion is atomic, unless it exceeds the limit of one etcd update (131,072 keys).
The command then warns and deletes in steps. If it is interrupted, run it again.`,
		Example: `  arakoon delete-prefix tmp/
  arakoon delete-prefix "" --yes`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix, err := a.DecodeKey(args[0])
			if err != nil {
				return err
			}
			if prefix == "" && !yes {
				return term.UsageErrorf("the empty prefix deletes every key: pass --yes to confirm")
			}
			return withKeySpace(a, nil, func(s keySpaces) error {
				n, revision, err := s.selected.DeletePrefix(cmd.Context(), prefix)
				// The cluster checks roles before limits, so steps begin only if the whole prefix may be deleted.
				if etcd, isEtcd := s.selected.(keyspace.Etcd); isEtcd && errors.Is(err, client.ErrLimit) {
					a.PrintWarnings([]string{notAtomicWarning})
					n, revision, err = etcd.DeletePrefixInSteps(cmd.Context(), prefix)
				}
				if err != nil {
					return err
				}
				if n == 0 {
					defer s.explainEmpty(cmd.Context(), client.Prefix(prefix))
				}
				if a.IsJSON() {
					return a.PrintJSON(withRevision(a, term.Object{"deleted": n}, revision))
				}
				_, err = fmt.Fprintln(a.Stdout, n)
				return err
			})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "confirm deleting every key")
	addEtcdFlag(a, c)
	return c
}

// errNotSwapped is returned by test-and-set if the current value differs from the expected value.
var errNotSwapped = fmt.Errorf("the current value differs from the expected value; nothing was changed: %w", client.ErrAssertionFailed)

// TestAndSetCommand returns the command "arakoon test-and-set".
func TestAndSetCommand(a *term.App) *cobra.Command {
	var absent, remove bool
	c := &cobra.Command{
		Use:   "test-and-set KEY [EXPECTED] [WANTED]",
		Short: "Set a key if it has the expected value (compare-and-swap)",
		Long: `Set KEY to WANTED if its current value is EXPECTED, and print the previous value. To
require that the key does not exist, pass --absent instead of EXPECTED. To delete
the key, pass --delete instead of WANTED. Exit with status 4 if the value was not as
expected.`,
		Example: `  arakoon test-and-set colour green blue
  arakoon test-and-set colour --absent green
  arakoon test-and-set colour green --delete`,
		Args: func(_ *cobra.Command, args []string) error {
			want := 3
			if absent {
				want--
			}
			if remove {
				want--
			}
			if len(args) != want {
				return fmt.Errorf("test-and-set takes %d arguments with these flags, got %d", want, len(args))
			}
			if want == 3 && args[1] == "-" && args[2] == "-" {
				return errors.New("only one of EXPECTED and WANTED can be read from standard input")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := a.DecodeKey(args[0])
			if err != nil {
				return err
			}
			expected, rest, err := optional(a, args[1:], !absent)
			if err != nil {
				return err
			}
			wanted, _, err := optional(a, rest, !remove)
			if err != nil {
				return err
			}
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				before, err := c.TestAndSet(ctx, key, expected, wanted)
				if err != nil {
					return err
				}
				return printSwap(a, key, before, before.Some == expected.Some &&
					string(before.Bytes) == string(expected.Bytes))
			})
		},
	}
	c.Flags().BoolVar(&absent, "absent", false, "expect the key not to exist")
	c.Flags().BoolVar(&remove, "delete", false, "delete the key instead of setting it")
	return c
}

// optional decodes args[0] as a value and returns it with the remaining arguments. If present is
// false, it returns client.None and consumes no argument.
func optional(a *term.App, args []string, present bool) (client.Option, []string, error) {
	if !present {
		return client.None, args, nil
	}
	v, err := a.DecodeValue(args[0])
	return client.Some(v), args[1:], err
}

func printSwap(a *term.App, key string, before client.Option, swapped bool) error {
	var err error
	if a.IsJSON() {
		o := term.Object{"swapped": swapped, "existed": before.Some}
		a.Put(o, "key", []byte(key))
		if before.Some {
			a.Put(o, "before", before.Bytes)
		}
		err = a.PrintJSON(o)
	} else if before.Some {
		_, err = fmt.Fprintln(a.Stdout, a.Show(before.Bytes))
	}
	if !swapped {
		err = errors.Join(err, errNotSwapped)
	}
	return err
}
