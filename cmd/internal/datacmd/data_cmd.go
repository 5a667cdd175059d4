package datacmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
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
	var expected []string
	var ifAbsent bool
	c := &cobra.Command{
		Use:     "set KEY VALUE",
		Aliases: []string{"put"},
		Short:   "Set the value of a key",
		Long: `Set the value of a key. If VALUE is -, the value is read verbatim from standard
input. With --etcd, the key is detached from its lease, as by "etcdctl put".

With --if or --if-absent, the update of a native key is a compare-and-swap. The command
prints the previous value, and exits with status 4 if that was not as expected.`,
		Example: `  arakoon set colour green
  arakoon set colour blue --if green
  arakoon set picture - < picture.png
  arakoon set --hex 00ff cafe
  arakoon set app/flag on --etcd`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if expected != nil || ifAbsent {
				return swap(cmd.Context(), a, args[0], expected, args[1:])
			}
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
	addIfFlag(c, &expected)
	c.Flags().BoolVar(&ifAbsent, "if-absent", false, "require that the key does not exist")
	c.MarkFlagsMutuallyExclusive("if", "if-absent", "etcd")
	return c
}

// addIfFlag adds the flag --if, which stores its value as the only element of *expected.
func addIfFlag(c *cobra.Command, expected *[]string) {
	c.Flags().Func("if", "require that the key has this `value`", func(value string) error {
		if *expected != nil {
			return errors.New("only one condition is allowed")
		}
		*expected = []string{value}
		return nil
	})
}

// DeleteCommand returns the command "arakoon delete".
func DeleteCommand(a *term.App) *cobra.Command {
	var expected []string
	var prefix, yes bool
	c := &cobra.Command{
		Use:     "delete KEY",
		Aliases: []string{"del"},
		Short:   "Delete a key, or all keys with a prefix",
		Long: `Delete a key. Exit with status 3 if the key does not exist. --if works as it does for
"arakoon set".

With --prefix, print the number of deleted keys. The deletion is atomic, unless it
exceeds the limit of one etcd update (131,072 keys). The command then warns and deletes
in steps. If it is interrupted, run it again.`,
		Example: `  arakoon delete colour
  arakoon delete --prefix tmp/ --etcd`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if prefix {
				return deletePrefix(cmd.Context(), a, args[0], yes)
			}
			if expected != nil {
				return swap(cmd.Context(), a, args[0], expected, nil)
			}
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
	addIfFlag(c, &expected)
	c.Flags().BoolVar(&prefix, "prefix", false, "delete all keys that begin with KEY")
	c.Flags().BoolVar(&yes, "yes", false, "confirm that an empty prefix deletes every key")
	c.MarkFlagsMutuallyExclusive("if", "prefix")
	c.MarkFlagsMutuallyExclusive("if", "etcd")
	return c
}

const notAtomicWarning = "the prefix has too many keys for one update, so they are deleted in steps. This is not " +
	"atomic: other clients see a partial deletion, and keys that are written meanwhile may remain"

// errEmptyPrefix guards against an unset variable in a script.
var errEmptyPrefix = term.UsageErrorf("the empty prefix deletes every key: pass --yes to confirm")

func deletePrefix(ctx context.Context, a *term.App, argument string, yes bool) error {
	prefix, err := a.DecodeKey(argument)
	if err != nil {
		return err
	}
	if prefix == "" && !yes {
		return errEmptyPrefix
	}
	return withKeySpace(a, nil, func(s keySpaces) error {
		n, revision, err := s.selected.DeletePrefix(ctx, prefix)
		// The cluster checks roles before limits, so steps begin only if the whole prefix may be deleted.
		if etcd, isEtcd := s.selected.(keyspace.Etcd); isEtcd && errors.Is(err, client.ErrLimit) {
			a.PrintWarnings([]string{notAtomicWarning})
			n, revision, err = etcd.DeletePrefixInSteps(ctx, prefix)
		}
		if err != nil {
			return err
		}
		if n == 0 {
			defer s.explainEmpty(ctx, client.Prefix(prefix))
		}
		if a.IsJSON() {
			return a.PrintJSON(withRevision(a, term.Object{"deleted": n}, revision))
		}
		_, err = fmt.Fprintln(a.Stdout, n)
		return err
	})
}

// errNotSwapped is returned by swap if the current value differs from the expected value.
var errNotSwapped = fmt.Errorf("the current value differs from the expected value; nothing was changed: %w", client.ErrAssertionFailed)

// TestAndSetCommand returns the hidden command "arakoon test-and-set".
func TestAndSetCommand(a *term.App) *cobra.Command {
	var absent, remove bool
	c := &cobra.Command{
		Use:    "test-and-set KEY [EXPECTED] [WANTED]",
		Short:  `Former spelling of "arakoon set --if" and "arakoon delete --if"`,
		Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			expectedEnd := 2
			if absent {
				expectedEnd--
			}
			count := expectedEnd + 1
			if remove {
				count--
			}
			if len(args) != count {
				return term.UsageErrorf("test-and-set takes %d arguments with these flags, got %d", count, len(args))
			}
			return swap(cmd.Context(), a, args[0], args[1:expectedEnd], args[expectedEnd:])
		},
	}
	c.Flags().BoolVar(&absent, "absent", false, "expect the key not to exist")
	c.Flags().BoolVar(&remove, "delete", false, "delete the key instead of setting it")
	return c
}

// swap executes a compare-and-swap. expectedArg and wantedArg each hold one argument, or none for an
// absent key.
func swap(ctx context.Context, a *term.App, keyArg string, expectedArg, wantedArg []string) error {
	if term.OptionalArgument(expectedArg) == "-" && term.OptionalArgument(wantedArg) == "-" {
		return term.UsageErrorf("only one of the expected and the new value can be read from standard input")
	}
	key, keyErr := a.DecodeKey(keyArg)
	expected, expectedErr := optionalValue(a, expectedArg)
	wanted, wantedErr := optionalValue(a, wantedArg)
	if err := cmp.Or(keyErr, expectedErr, wantedErr); err != nil {
		return err
	}
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		before, err := c.TestAndSet(ctx, key, expected, wanted)
		if err != nil {
			return err
		}
		return printSwap(a, key, before, before.Some == expected.Some && bytes.Equal(before.Bytes, expected.Bytes))
	})
}

// optionalValue decodes the only element of args, or returns client.None if args is empty.
func optionalValue(a *term.App, args []string) (client.Option, error) {
	if len(args) == 0 {
		return client.None, nil
	}
	v, err := a.DecodeValue(args[0])
	return client.Some(v), err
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
