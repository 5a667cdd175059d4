package cli

import (
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// A flag in a command line must belong to that command. Any other flag must belong to some command.
func TestManualMentionsOnlyExistingFlags(t *testing.T) {
	text, err := os.ReadFile("../../docs/internals/simulator.md")
	require.NoError(t, err)
	root := newRoot(io.Discard, io.Discard, &cpuProfile{}, new(bool))
	commandLine := regexp.MustCompile("(?:^|\\$ |\\| |`)(?:bin/)?arakoon-sim ([a-z]+)([^`#]*)")
	flag := regexp.MustCompile(`--([a-z][a-z-]*)`)
	for line := range strings.Lines(string(text)) {
		for _, m := range flag.FindAllStringSubmatch(line, -1) {
			exists := slices.ContainsFunc(root.Commands(), func(cmd *cobra.Command) bool { return cmd.Flag(m[1]) != nil })
			require.True(t, exists, "no command has the flag %s: %s", m[0], line)
		}
		for _, example := range commandLine.FindAllStringSubmatch(line, -1) {
			cmd, _, err := root.Find([]string{example[1]})
			require.NoError(t, err, line)
			for _, m := range flag.FindAllStringSubmatch(example[2], -1) {
				require.NotNil(t, cmd.Flag(m[1]), "%s has no flag %s: %s", cmd.Name(), m[0], line)
			}
		}
	}
}
