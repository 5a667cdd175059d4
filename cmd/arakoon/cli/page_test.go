package cli

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/legacy"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// pageHead is the hand-written start of the page. To build the manual page, .ci/release drops
// everything up to the line that contains "-rewrite", and recognises the table headers by name.
const pageHead = `# Command-line reference

<!-- Generated from the help texts and cmd/arakoon/cli/page_test.go. To update: go test ./cmd/arakoon/cli -run Page -rewrite -->

The ` + "`arakoon`" + ` binary runs a node and provides the commands for clients and operators.
Commands write data to standard output and everything else to standard error. An error message
states the cause and suggests a next step.

With ` + "`--output json`" + `, a command prints one JSON object that includes an ` + "`api_version`" + ` field. Keys and
values that are not valid UTF-8 appear in the fields ` + "`key_base64`" + ` and ` + "`value_base64`" + `.

The master is the cluster's leader, and an instance is an index in the replicated log.

## Selecting a cluster

Specify the cluster with ` + "`--config FILE`" + `, or with ` + "`--endpoints HOST:PORT,...`" + `. The client port of
[one node is sufficient](../getting-started/cluster.md#connect-with-an-address), and ` + "`--cluster ID`" + ` makes sure that it belongs to the right cluster.
The environment variables ` + "`ARAKOON_CONFIG`" + `, ` + "`ARAKOON_CLUSTER`" + ` and ` + "`ARAKOON_ENDPOINTS`" + ` provide defaults
for these flags. If none of them is set, the first of these files that exists is used:

* ` + "`cfg/arakoon.ini`" + `, the default of the OCaml Arakoon, which is refused if another user can change it
* ` + "`~/.config/arakoon/arakoon.ini`" + `, where the bundle of a user is installed
* ` + "`/etc/arakoon.ini`" + `
* the configuration file of a single node that ` + "`arakoon server`" + ` created on this machine
* that of your running ` + "`arakoon dev`" + `

If there is no such file either, the variables of ` + "`etcdctl`" + ` apply: ` + "`ETCDCTL_ENDPOINTS`, `ETCDCTL_CACERT`, `ETCDCTL_CERT`" + `,
` + "`ETCDCTL_KEY`, `ETCDCTL_USER` and `ETCDCTL_PASSWORD`" + `.

If the user's file and the machine's file belong to different clusters, you must choose one. Commands that work on
a node's files, such as ` + "`restore`" + `, prefer the machine's file. A machine with
[colocated clusters](../reference/several-clusters.md#select-a-cluster) has no default, so select one with ` + "`--cluster`" + `.

The client authenticates with the certificate given by ` + "`--tls-cert`" + `, or otherwise with the one named in
the configuration file. See [Security](../operations/security.md).

## Key spaces

The commands ` + "`get`" + `, ` + "`set`" + `, ` + "`delete`" + `, ` + "`list`" + ` and ` + "`watch`" + ` use the native key space, or
with ` + "`--etcd`" + ` the [etcd key space](../guides/etcd.md#use-the-arakoon-command). If they find nothing, but the other key space has
a matching key that you may read, they print a hint to standard error.

## Errors in JSON

With ` + "`--output json`" + ` or ` + "`jsonl`" + `, a command that fails prints one JSON object as the last line of standard error. This
includes mistakes in the command line. Warnings and progress reports before that line remain text.

` + "```console" + `
m10$ arakoon get shape -o json || echo "status $?"
{"api_version":1,"error":{"code":"not_found","exit_code":3,"message":"GET \"shape\": not found"}}
status 3
` + "```" + `

* ` + "`code`" + ` is the name of the exit code in the table below, and ` + "`exit_code`" + ` is its number.
* ` + "`message`" + ` states the cause. Its wording may change between releases.
* ` + "`hint`" + ` and ` + "`next`" + ` are present if there is a hint or a suggested next step.

A command whose result itself describes the failure, such as ` + "`status`" + ` without a master, prints only that result.
After an empty listing, a hint is an object with the fields ` + "`api_version`" + ` and ` + "`hint`" + `.

## Exit codes

| Code | Meaning |
|---|---|
| 0 | Success. |
| 1 (` + "`failure`" + `) | A failure that has no more specific code. |
| 2 (` + "`usage`" + `) | Invalid usage, or the configuration file cannot be read. With the legacy command line, any failure of a client action. |
| 3 (` + "`not_found`" + `) | The key, the user or the role to revoke does not exist. |
| 4 (` + "`assertion_failed`" + `) | An assertion failed, or a value was not as expected. Nothing was changed. |
| 5 (` + "`unavailable`" + `) | There is no master, or no node responded. Nothing was changed. |
| 6 (` + "`outcome_unknown`" + `) | The outcome of an update is unknown, so read the key before retrying. For a membership change, the change is still in progress. |
| 7 (` + "`denied`" + `) | Access was denied because of a missing role or identity, or a TLS misconfiguration. Nothing was changed. |
| 8 (` + "`limit_exceeded`" + `) | A limit was exceeded. Nothing was changed. |
| 9 (` + "`corrupt`" + `) | A store or log is corrupt, or ` + "`bench`" + ` read an incorrect value. |
| 10 (` + "`degraded`" + `) | ` + "`status`" + `: the cluster has a master, but needs attention. |
| 43, 44, 46, 47 (` + "`directory`" + `) | Server: ` + "`tlog_dir`" + `, ` + "`home`" + `, ` + "`tlx_dir`" + ` or ` + "`head_dir`" + `, respectively, is missing or not writable. |
| 45 (` + "`store_corrupt`" + `) | Server: the store is corrupt. |
| 49 (` + "`log_corrupt`" + `) | Server: the log is corrupt. |
| 50 (` + "`log_missing`" + `) | Server: a log file is missing, or the log or store belongs to another node. |
| 51 (` + "`newer_version_required`" + `) | Server: the cluster or this node's files require another release, or the log calls a user function that this binary lacks. |
| 66 (` + "`configuration`" + `) | Server: the configuration is invalid, a port is in use, or the node is already running. |
| 130 (` + "`interrupted`" + `) | Interrupted by a signal. |
`

const formerHead = `
## Former names

The commands of release 0.2.0 still work, but the help no longer lists them.

| Former name | Replacement |
|---|---|
` +
	"| `ping`, `node health`, `node status` | `status NODE` |\n" +
	"| `member ls` | `status` |\n" +
	"| `node backup` | `backup create --store-file` |\n" +
	"| `role ls` | `user list` |\n" +
	"| `test-and-set` | `set --if`, `delete --if` |\n"

const legacyHead = `
## Legacy command line

The options of the OCaml Arakoon are supported with their original output and exit codes. They are
processed from left to right. If several actions are given, the last one is used.

| Option | Description |
|---|---|
`

// page returns the contents of docs/reference/command-line.md.
func page() string {
	var b strings.Builder
	root := rootCommand(&term.App{})
	b.WriteString(pageHead)
	b.WriteString("\n## Commands\n")
	commands := commandWriter{b: &b, firstUse: map[string]string{}}
	commands.write(root)
	b.WriteString(formerHead)
	for _, former := range slices.Sorted(maps.Keys(formerNames)) {
		fmt.Fprintf(&b, "| `%s` | `%s` |\n", former, formerNames[former])
	}
	b.WriteString(legacyHead)
	var unsupported []string
	for _, o := range legacy.Options {
		if o.Unsupported {
			unsupported = append(unsupported, "`"+o.Name+"`")
			continue
		}
		args, description, _ := strings.Cut(o.Help, "  ")
		fmt.Fprintf(&b, "| `%s` | %s |\n", strings.TrimSpace(o.Name+" "+args), description)
	}
	fmt.Fprintf(&b, "\nThe following options are recognised but rejected with an error that suggests\n"+
		"[an alternative](ocaml-compatibility.md#command-line): %s.\n", strings.Join(unsupported, ", "))
	return b.String()
}

// commandWriter writes the sections of the commands. If several commands share a paragraph or flags,
// only the first section contains them, and the others refer to that section.
type commandWriter struct {
	b        *strings.Builder
	firstUse map[string]string // name of the first command that has a paragraph or a flag
}

// earlierUse returns the command whose section contains text. If there is none, it returns "" and
// records that the section of c does.
func (w commandWriter) earlierUse(c *cobra.Command, text string) string {
	earlier := w.firstUse[text]
	if earlier == "" {
		w.firstUse[text] = strings.TrimPrefix(c.CommandPath(), "arakoon ")
	}
	return earlier
}

// write writes the section for c, or the sections for its subcommands if it has any.
func (w commandWriter) write(c *cobra.Command) {
	if c.Hidden {
		return
	}
	if c.HasSubCommands() {
		for _, sub := range c.Commands() {
			w.write(sub)
		}
		return
	}
	parent := strings.TrimPrefix(c.Parent().CommandPath()+" ", "arakoon ")
	fmt.Fprintf(w.b, "\n### %s%s\n", parent, c.Use)
	w.writeDescription(c)
	if len(c.Aliases) > 0 {
		fmt.Fprintf(w.b, "\nAlso available as `%s`.\n", parent+strings.Join(c.Aliases, "` and `"+parent))
	}
	w.writeExamples(c)
	w.writeFlags(c)
}

func (w commandWriter) writeDescription(c *cobra.Command) {
	paragraphs := strings.Split(c.Long, "\n\n")
	for i, paragraph := range paragraphs {
		var earlier string
		if i == len(paragraphs)-1 {
			earlier = w.earlierUse(c, paragraph)
		}
		switch {
		case earlier != "":
			fmt.Fprintf(w.b, "\nThe last paragraph of `%s` also applies.\n", earlier)
		case strings.HasPrefix(paragraph, "  "):
			writeCodeBlock(w.b, "text", paragraph)
		default:
			fmt.Fprintf(w.b, "\n%s\n", paragraph)
		}
	}
}

// plainExample matches an example that only fills in the arguments of the usage line, and perhaps asks for JSON.
var plainExample = regexp.MustCompile(`^( [\w./:][\w./:-]*)*( (-o|--output) json)?\s*$`)

// writeExamples omits the plain examples, unless the description refers to the examples.
func (w commandWriter) writeExamples(c *cobra.Command) {
	var examples strings.Builder
	for line := range strings.Lines(c.Example) {
		args, ok := strings.CutPrefix(strings.TrimLeft(line, " "), c.CommandPath())
		if !ok || !plainExample.MatchString(args) || strings.Contains(c.Long, "the examples") {
			examples.WriteString(line)
		}
	}
	if examples.Len() > 0 {
		writeCodeBlock(w.b, "sh", examples.String())
	}
}

// writeFlags refers to an earlier section for a group of flags. It repeats a single flag, because a
// reference would be hardly shorter.
func (w commandWriter) writeFlags(c *cobra.Command) {
	groups := map[string][]*pflag.Flag{} // by the earlier command that has the flags, or "" for none
	c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		earlier := w.earlierUse(c, f.Name+" "+f.Usage+" "+f.DefValue)
		groups[earlier] = append(groups[earlier], f)
	})
	described := pflag.NewFlagSet("", pflag.ContinueOnError)
	var references []string
	for _, earlier := range slices.Sorted(maps.Keys(groups)) {
		var names []string
		for _, f := range groups[earlier] {
			if earlier == "" || len(groups[earlier]) == 1 {
				described.AddFlag(f)
			} else {
				names = append(names, "`--"+f.Name+"`")
			}
		}
		if len(names) > 0 {
			references = append(references, fmt.Sprintf("%s (see `%s`)", strings.Join(names, ", "), earlier))
		}
	}
	if described.HasAvailableFlags() {
		writeCodeBlock(w.b, "text", described.FlagUsages())
	}
	if len(references) > 0 {
		fmt.Fprintf(w.b, "\nAlso accepts %s.\n", strings.Join(references, " and "))
	}
}

// writeCodeBlock writes text as a fenced code block, without the indentation of its first line.
func writeCodeBlock(b *strings.Builder, language, text string) {
	indent := text[:len(text)-len(strings.TrimLeft(text, " "))]
	fmt.Fprintf(b, "\n```%s\n", language)
	for line := range strings.Lines(text) {
		b.WriteString(strings.TrimRight(strings.TrimPrefix(line, indent), " \n") + "\n")
	}
	b.WriteString("```\n")
}

var rewrite = flag.Bool("rewrite", false, "rewrite docs/reference/command-line.md from the code")

// TestPageIsCurrent compares docs/reference/command-line.md with the code.
func TestPageIsCurrent(t *testing.T) {
	const name = "../../../docs/reference/command-line.md"
	if *rewrite {
		require.NoError(t, os.WriteFile(name, []byte(page()), 0o644))
	}
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, page(), string(text), "run: go test ./cmd/arakoon/cli -run Page -rewrite")
}
