package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// listedCommands returns the descendants of c that the help lists.
func listedCommands(c *cobra.Command) (all []*cobra.Command) {
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			all = append(all, sub)
			all = append(all, listedCommands(sub)...)
		}
	}
	return all
}

func TestTheHelpListsFewCommands(t *testing.T) {
	root := rootCommand(&term.App{})
	top := slices.DeleteFunc(listedCommands(root), func(c *cobra.Command) bool { return c.Parent() != root })
	runnable := slices.DeleteFunc(listedCommands(root), (*cobra.Command).HasSubCommands)
	t.Logf("%d commands at the top level, %d in the reference", len(top), len(runnable))
	assert.LessOrEqual(t, len(top), 25)
	assert.LessOrEqual(t, len(runnable), 58)
}

// Each line of the file has a command of release 0.2.0 and, after a colon, its flags. The flag --unlock-etcd
// is missing, because its removal is documented.
func TestEveryCommandAndFlagOfThePreviousReleaseIsAccepted(t *testing.T) {
	text, err := os.ReadFile("testdata/commands-0.2.0.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		name, flags, _ := strings.Cut(line, ":")
		root := rootCommand(&term.App{})
		c, rest, err := root.Find(replaceFormerName(strings.Fields(name), root.PersistentFlags()))
		require.NoError(t, err, name)
		assert.False(t, c.HasSubCommands(), name)
		assert.NoError(t, c.ParseFlags(rest), name)
		for _, flag := range strings.Fields(flags) {
			assert.NotNil(t, c.Flag(flag), "%s --%s", name, flag)
		}
	}
}

func TestOnlyTheNameOfACommandIsReplaced(t *testing.T) {
	global := rootCommand(&term.App{}).PersistentFlags()
	for line, want := range map[string]string{
		"range range prefix":          "list --range range prefix",
		"get range":                   "get range",
		"--config range get k":        "--config range get k",
		"--config=f --hex range 00":   "list --range --config=f --hex 00",
		"-o json master -ojson show":  "cluster master -o json -ojson",
		"--limit -1 prefix -- -a":     "list --limit -1 -- -a",
		"role grant revoke read role": "user role revoke read role",
		"help delete-prefix":          "delete --prefix --help",
	} {
		assert.Equal(t, want, strings.Join(replaceFormerName(strings.Fields(line), global), " "))
	}
}
