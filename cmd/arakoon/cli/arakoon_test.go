package cli

import (
	"bytes"
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Every option of the OCaml Arakoon is either implemented or rejected with a reason.
func TestArakoonOptionsAreComplete(t *testing.T) {
	seen := map[string]bool{}
	for _, o := range arakoonOptions {
		require.False(t, seen[o.name], o.name)
		seen[o.name] = true
		require.True(t, (o.help == "") == o.unsupported, o.name)
		if o.action || o.unsupported {
			continue
		}
		args := make([]string, len(o.args))
		for i := range args {
			args[i] = map[argKind]string{argInt: "1", argString: "1.2"}[o.args[i]]
		}
		_, err := parseArakoon(append([]string{o.name}, args...))
		require.NoError(t, err, "modifier %s has a meaning", o.name)
	}
	require.Len(t, arakoonOptions, 80+3, "Arakoon has 80, and -help; --bootstrap-without and --allow-stale are ours")
}

func TestParseArakoonGoesFromLeftToRight(t *testing.T) {
	call, err := parseArakoon(strings.Fields("-config a --set k v -config b --get x -max_results 7 -left l -right r -value v -start"))
	require.NoError(t, err)
	require.Equal(t, &arakoonInvocation{action: "--get", args: []string{"x"}, config: "b",
		left: client.Including("l"), right: client.Excluding("r"), maxResults: 7, value: client.Some([]byte("v"))}, call)

	call, err = parseArakoon(nil)
	require.NoError(t, err)
	require.Equal(t, &arakoonInvocation{config: "cfg/arakoon.ini", left: client.Open(), right: client.Open(),
		maxResults: 100}, call)

	// An argument may look like an option.
	call, err = parseArakoon([]string{"--set", "--get", "-config"})
	require.NoError(t, err)
	require.Equal(t, []string{"--get", "-config"}, call.args)
}

func TestParseArakoonTurnsTLSOn(t *testing.T) {
	call, err := parseArakoon(strings.Fields("--ping ricky 127.0.0.1 4000 -tls-ca-cert ca -tls-cert c -tls-key k"))
	require.NoError(t, err)
	cfg, _, err := call.cluster()
	require.NoError(t, err)
	require.Equal(t, config.TLS{CA: "ca", Cert: "c", Key: "k", Service: true, AnyNode: true}, cfg.TLS)
}

func TestArakoonFormIsDetectedByTheFirstArgument(t *testing.T) {
	for _, args := range []string{"--node n", "-config f --get k", "-start", "--version", "-help", "--dump-tlog f"} {
		require.True(t, isArakoonForm(strings.Fields(args)), args)
	}
	for _, args := range []string{"", "get k", "--config f get k", "--help", "-h", "server --node n", "--frob"} {
		require.False(t, isArakoonForm(strings.Fields(args)), args)
	}
}

func TestSplitWords(t *testing.T) {
	for line, want := range map[string][]string{
		"":                                nil,
		"  # all":                         nil,
		"set a b":                         {"set", "a", "b"},
		"\tset  a\t\"b c\"  ":             {"set", "a", "b c"},
		`set "" "\"\\\n\t\x00\xff"`:       {"set", "", "\"\\\n\t\x00\xff"},
		`set a#b #c`:                      {"set", "a#b", "#c"},
		`set a"b c`:                       {"set", `a"b`, "c"},
		`assert-range p "p 1" p2 "p\x33"`: {"assert-range", "p", "p 1", "p2", "p3"},
	} {
		got, err := splitWords(line)
		require.NoError(t, err, line)
		require.Equal(t, want, got, line)
	}
	for _, line := range []string{`"a`, `"a"b`, `"\q"`, `"\x1"`, `"\xgg"`, `"\`} {
		_, err := splitWords(line)
		require.ErrorIs(t, err, errQuote, line)
	}
}

func TestShowKeepsALineALine(t *testing.T) {
	a := &app{}
	for in, want := range map[string]string{
		"abc": "abc", "two words": "two words", "": `""`, "a\tb": `"a\tb"`, "a\nb": `"a\nb"`,
		"\xff": `"\xff"`, `"q"`: `"\"q\""`, "é": "é",
	} {
		require.Equal(t, want, a.show([]byte(in)))
	}
}

func TestEveryCommandHasHelp(t *testing.T) {
	a := &app{stdin: strings.NewReader(""), stdout: &bytes.Buffer{}, stderr: &bytes.Buffer{}}
	for _, c := range a.root().Commands() {
		require.NotEmpty(t, c.Short, c.Name())
		require.NotEmpty(t, c.Long, c.Name())
		require.Contains(t, c.Example, "arakoon "+c.Name(), c.Name())
		for _, line := range strings.Split(c.Long, "\n") {
			require.LessOrEqual(t, len(line), 90, "%s: %s", c.Name(), line)
		}
	}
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
