package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// runLine runs a command line in the test's process. A trailing space adds an empty argument.
func runLine(line string) (stdout, stderr string, code int) {
	var out, errw strings.Builder
	code = run(nil, strings.Split(line, " "), strings.NewReader(""), &out, &errw)
	return out.String(), errw.String(), code
}

func TestErrors_AreJSONForEveryKindOfMistake(t *testing.T) {
	for line, message := range map[string]string{
		"gte k -o json":                       "unknown command",
		"get --frob k -o jsonl":               "unknown flag",
		"get k --timeout soon --output=json":  "invalid argument",
		"-ojson get":                          "wrong number of arguments",
		"member -o json":                      "requires a subcommand",
		"get k --hex --base64 -o json":        "cannot be used together",
		"get k --local --at-least 1 -o json":  "--at-least and --local cannot be used together",
		"delete --prefix=a -o json":           "takes no value",
		"get k --config no-such.ini -o json":  "no such file",
		"range --limit -1 -o plain -o json":   "must not be negative",
		"completion csh --output json":        "unknown shell",
		"sequence --etcd --output json x.seq": "etcdctl",
	} {
		stdout, stderr, code := runLine(line)
		var got struct{ Error term.ErrorReport }
		require.NoError(t, json.Unmarshal([]byte(stderr), &got), "%s: %s", line, stderr)
		assert.Empty(t, stdout, line)
		assert.Equal(t, term.ExitUsage, code, line)
		assert.Equal(t, term.ExitUsage, got.Error.ExitCode, line)
		assert.Equal(t, "usage", got.Error.Code, line)
		assert.Contains(t, got.Error.Message, message, line)
	}
	_, stderr, _ := runLine("get -- -o json")
	require.True(t, strings.HasPrefix(stderr, "arakoon: "), stderr)
}

func TestErrors_TheReferenceNamesEveryExitCode(t *testing.T) {
	for code, name := range term.ExitNames {
		assert.Regexp(t, fmt.Sprintf("\n\\| (\\d+, )*%d(, \\d+)* \\(`%s`\\)", code, name), pageHead)
	}
}

func TestAliases(t *testing.T) {
	for alias, want := range map[string]string{
		"put": "set", "del": "delete", "ls": "list", "member ls": "member list", "backup ls": "backup list",
	} {
		c, _, err := rootCommand(&term.App{}).Find(strings.Fields(alias))
		require.NoError(t, err)
		assert.Equal(t, "arakoon "+want, c.CommandPath())
	}
}

func TestCompletion_EveryPlaceholderHasARule(t *testing.T) {
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			check(sub)
		}
		if c.HasSubCommands() {
			return
		}
		names, _ := placeholders(c.Use)
		for _, name := range names {
			_, found := completionFor(c, name)
			assert.True(t, found, "%s: add %q to the completions in completion.go", c.CommandPath(), name)
		}
	}
	check(rootCommand(&term.App{}))
}

func TestCompletion_WorksWhileTheClusterDoesNotRespond(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	file := filepath.Join(t.TempDir(), "c.ini")
	text := fmt.Sprintf("[global]\ncluster = n0\ncluster_id = c\nmisspelt = 1\n[n0]\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = 1\nhome = h\n", silent.Addr().(*net.TCPAddr).Port)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))

	const noFiles, files, dirs = ":4", ":0", ":16"
	for line, want := range map[string]string{
		"cluster master --move ":         "n0 " + noFiles,
		"cluster master --move n0 ":      noFiles,
		"member add n1 ":                 "n0 " + noFiles,
		"node backup n0 ":                files,
		"server --bootstrap-without n1,": "n1,n0 " + noFiles,
		"user remove ":                   noFiles,
		"user role alice ":               "read write admin " + noFiles,
		"cluster features --enable ":     "revisions " + noFiles,
		"get ":                           noFiles,
		"get k -o j":                     "json jsonl " + noFiles,
		"status -o i":                    "ini " + noFiles,
		"get k --tls-cert ":              files,
		"watch k --from ":                noFiles,
		"backup export k --from ":        files,
		"cluster import ":                dirs,
		"completion z":                   "zsh " + noFiles,
		"ping --config no-such.ini ":     noFiles,
		"ping --endpoints x=127.0.0.1:1 --cluster c ": "x " + noFiles,
	} {
		stdout, stderr, code := runLine("__complete --timeout 50ms --config " + file + " " + line)
		assert.Equal(t, want, strings.Join(strings.Fields(stdout), " "), line)
		assert.Regexp(t, `^Completion ended with directive: \w+\n$`, stderr, line)
		assert.Zero(t, code, line)
	}
	stdout, _, _ := runLine("help")
	require.Contains(t, stdout, "\n  completion ")
}

func TestEveryCommandHasHelp(t *testing.T) {
	a := &term.App{Stdin: strings.NewReader(""), Stdout: &bytes.Buffer{}, Stderr: &bytes.Buffer{}}
	for _, c := range listedCommands(rootCommand(a)) {
		require.NotEmpty(t, c.Short, c.Name())
		require.NotEmpty(t, c.Long, c.Name())
		require.Contains(t, c.Example, c.CommandPath(), c.Name())
		for _, line := range strings.Split(c.Long, "\n") {
			require.LessOrEqual(t, len(line), 90, "%s: %s", c.Name(), line)
		}
	}
}

func TestInterruptedCommandReportsTheSignal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	require.Equal(t, term.ExitUnavailable, interrupted(ctx, term.ExitUnavailable))
	cancel()
	require.Equal(t, term.ExitInterrupted, interrupted(ctx, term.ExitUnavailable))
	require.Equal(t, term.ExitOK, interrupted(ctx, term.ExitOK))
	require.Equal(t, term.ExitUnknown, interrupted(ctx, term.ExitUnknown), "it may have happened")
	err := &client.Error{Op: "SEQUENCE", Err: client.ErrNoMaster, Cause: context.Canceled}
	require.Equal(t, "arakoon: SEQUENCE: not sent: interrupted", term.ErrorText(err), "nothing is known against the master")
	require.Empty(t, term.NextStep(err))
}
