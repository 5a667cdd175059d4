package config

import (
	"fmt"
	"regexp"
	"strings"
)

// pageHead is the text before the option tables. A raw string cannot contain backquotes, so they
// are written as tildes.
var pageHead = strings.ReplaceAll(`# Configuration

A cluster is described by one configuration file, which is the same on every node. The file uses
the INI format of the OCaml Arakoon, so existing files work unchanged.

The recommended way to create the file is ~arakoon init~. See
[Set up a cluster](../getting-started/cluster.md).

## Example

This file defines a cluster of three nodes:

~~~ini
[global]
cluster = arakoon_0, arakoon_1, arakoon_2
cluster_id = ricky

[arakoon_0]
ip = 192.168.1.10
client_port = 4000
messaging_port = 4010
admin_port = 4020
home = /var/lib/arakoon
log_level = info

[arakoon_1]
ip = 192.168.1.11
client_port = 4000
messaging_port = 4010
admin_port = 4020
home = /var/lib/arakoon
log_level = info

[arakoon_2]
ip = 192.168.1.12
client_port = 4000
messaging_port = 4010
admin_port = 4020
home = /var/lib/arakoon
log_level = info
~~~

The nodes listed in the file bootstrap the cluster. After that, the
[members in the replicated log](membership-details.md#how-membership-works) take precedence. If a node's file
disagrees with the log, the node reports the difference and starts anyway. Only the node's own address always comes from
the file, and the node announces that address to its peers.

## Syntax

* A line with ~#~ in column 1 is a comment. An indented comment is an error, and a ~#~ after a value
  does not start a comment.
* Section names and keys consist of letters, digits, ~-~, ~_~ and ~:~. They are case-sensitive. A section name, and so a node name,
  may also have single dots between these characters, as in ~cp1.example.org~.
* A value consists of printable ASCII characters and extends to the end of the line. A trailing
  backslash continues it on the next line.
* If a key or a section is repeated, the last occurrence is used.

| Type | Format |
|---|---|
| int | An integer, such as ~50_000~, ~0x1F~, ~0o17~ or ~0b101~. Text after the number is ignored. |
| float | A decimal number, such as ~0.5~. |
| bool | ~true~ or ~false~. |
| string | The text up to the first space or tab. Paths therefore cannot contain spaces. |
| list | Strings separated by commas, spaces or tabs. |
| size | A number of bytes, optionally followed by ~KiB~, ~MiB~, ~GiB~ (powers of 1024) or ~kB~, ~MB~, ~GB~ (powers of 1000). |
| duration | A number of seconds, or a value with units, such as ~500ms~, ~30s~ or ~1h30m~. |

## Warnings and errors

At startup, a node warns about unknown keys, ignored options and unused sections. Each warning gives
the file and line, and suggests the closest known name for a likely misspelling.

If the file is invalid, the node prints the file, line, cause and next step, and exits. The exit
status is the same as in the OCaml Arakoon: 2 for a syntax error, and 66 for missing or invalid
settings.

## Environment variables

A node that is [started with etcd's flags](etcd-drop-in.md#set-other-options) reads no such file. It takes
options from variables such as ~ARAKOON_OPTION_BACKUP_DESTINATION~, which other nodes ignore.

## Options

The server accepts the **ignored** options for compatibility, but always behaves as their tables state. It logs a warning
if the configured value asks for a different behaviour. Options for **tools only** are meant for clients or management
scripts, and the server does not use them.

Options in *italics* are new in this implementation, and the OCaml Arakoon ignores them.

<!-- This page is generated from realnet/config/options.go and realnet/config/page_test.go.
     To update it, run: go test ./realnet/config -rewrite -->
`, "~", "`")

// example returns the example configuration from the fenced block at the top of the page.
func example() string {
	return regexp.MustCompile("(?s)```ini\n(.*?)```").FindStringSubmatch(pageHead)[1]
}

// page returns the contents of docs/reference/configuration.md.
func page() string {
	var b strings.Builder
	b.WriteString(pageHead)
	for kind := range SectionKind(len(sectionKindNames)) {
		fmt.Fprintf(&b, "\n### %s\n", heading(kind))
		var used, ignored []Option
		for _, o := range Options {
			switch {
			case o.Section != kind:
			case o.Effect == Inert:
				ignored = append(ignored, o)
			default:
				used = append(used, o)
			}
		}
		writeUsedOptions(&b, used)
		writeIgnoredOptions(&b, ignored)
	}
	return b.String()
}

func writeUsedOptions(b *strings.Builder, options []Option) {
	if len(options) == 0 {
		return
	}
	b.WriteString("\n| Option | Type | Default | Description |\n|---|---|---|---|\n")
	for _, o := range options {
		description := o.Description
		if o.Effect != Honoured {
			description = fmt.Sprintf("For %s. %s", o.Effect, description)
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", formatKey(&o), o.Type, o.Default, description)
	}
}

// writeIgnoredOptions writes one row for all options that have the same description.
func writeIgnoredOptions(b *strings.Builder, options []Option) {
	if len(options) == 0 {
		return
	}
	var descriptions []string
	keys := map[string][]string{} // by description
	for _, o := range options {
		if keys[o.Description] == nil {
			descriptions = append(descriptions, o.Description)
		}
		keys[o.Description] = append(keys[o.Description], formatKey(&o))
	}
	b.WriteString("\n| Ignored option | Behaviour |\n|---|---|\n")
	for _, description := range descriptions {
		fmt.Fprintf(b, "| %s | %s |\n", strings.Join(keys[description], ", "), description)
	}
}

func heading(p SectionKind) string {
	switch p {
	case SectionGlobal, SectionNursery:
		return "`" + p.String() + "`"
	case SectionNode:
		return "Node sections (`[NODE]`)"
	case SectionLog:
		return "Log level section (`log_config`)"
	case SectionBatch:
		return "Batch section (`batched_transaction_config`)"
	}
	panic("config: unknown kind of section")
}

func formatKey(o *Option) string {
	if o.Extension {
		return "*`" + o.Key + "`*"
	}
	return "`" + o.Key + "`"
}

var sectionKindNames = [...]string{"[global]", "node section", "log section", "batch section", "[nursery]"}

// String returns the name of the section kind as it appears in the documentation.
func (p SectionKind) String() string { return sectionKindNames[p] }

var typeNames = [...]string{"int", "float", "bool", "string", "list", "size", "duration"}

// String returns the name of the type as it appears in the documentation.
func (t Type) String() string { return typeNames[t] }

var effectNames = [...]string{"honoured", "ignored", "tools only"}

// String returns the name of the effect as it appears in the documentation.
func (e Effect) String() string { return effectNames[e] }
