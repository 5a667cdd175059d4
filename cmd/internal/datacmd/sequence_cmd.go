package datacmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// maxScriptLine is the maximum length of a line in a sequence script, in bytes. It equals Arakoon's
// request size limit.
const maxScriptLine = 32 << 20

// maxScript is the maximum size of a sequence script, in bytes. It allows for an update of the
// maximum size with every byte escaped.
const maxScript = 4 * command.MaxUpdateBytes

// SequenceCommand returns the command "arakoon sequence".
func SequenceCommand(a *term.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "sequence [FILE]",
		Short: "Execute several updates atomically",
		Long: `Execute the steps in FILE, or on standard input, as one atomic transaction. Write
one step per line. Put arguments that contain spaces in double quotes.
Inside quotes, the escapes \" \\ \n \t and \xNN are available.

  set KEY VALUE               replace KEY VALUE         assert KEY VALUE
  delete KEY                  remove KEY                assert-absent KEY
  delete-prefix PREFIX        user-function NAME [ARG]  assert-exists KEY
  test-and-set KEY OLD NEW                              assert-range PREFIX KEY...

Lines that begin with # are comments. The step delete fails if the key does not
exist, whereas remove succeeds. The steps delete-prefix and assert-range see the
keys as they were before the sequence. If an assertion fails, nothing is changed and
the exit code is 4.`,
		Example: `  arakoon sequence <<'EOF'
  assert colour green
  set colour "light blue"
  delete-prefix tmp/
  EOF`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := readSequence(a, args, yes)
			if err != nil {
				return err
			}
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return a.PrintOutcome(c.Apply(ctx, s))
			})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "confirm that an empty prefix deletes every key")
	return c
}

func readSequence(a *term.App, args []string, yes bool) (*client.Sequence, error) {
	if len(args) == 0 || args[0] == "-" {
		return parseSequence(a, "standard input", a.Input(), yes)
	}
	f, err := os.Open(args[0])
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // opened read-only
	return parseSequence(a, args[0], f, yes)
}

func parseSequence(a *term.App, name string, r io.Reader, yes bool) (*client.Sequence, error) {
	s := client.NewSequence()
	text := &io.LimitedReader{R: r, N: maxScript}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxScriptLine)
	for n := 1; lines.Scan(); n++ {
		words, err := SplitWords(lines.Text())
		if err == nil && len(words) > 0 {
			err = step(a, s, words)
		}
		if err == nil && !yes && slices.Equal(words, []string{"delete-prefix", ""}) {
			err = errEmptyPrefix
		}
		if s.Len() > command.MaxSteps {
			err = fmt.Errorf("the sequence exceeds the limit of %d steps; split it into several sequences", command.MaxSteps)
		}
		if err != nil {
			return nil, term.UsageErrorf("%s:%d: %v", name, n, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if text.N == 0 {
		return nil, term.UsageErrorf("%s is larger than %s; a sequence is a single update and is limited to %s",
			name, term.FormatSize(maxScript), term.FormatSize(command.MaxUpdateBytes))
	}
	if s.Len() == 0 {
		return nil, term.UsageErrorf("%s: the sequence has no steps", name)
	}
	return s, nil
}

// steps maps each step name to its minimum and maximum number of arguments.
var steps = map[string]struct{ minArgs, maxArgs int }{
	"set": {2, 2}, "replace": {2, 2}, "delete": {1, 1}, "remove": {1, 1}, "delete-prefix": {1, 1},
	"assert": {2, 2}, "assert-absent": {1, 1}, "assert-exists": {1, 1}, "assert-range": {1, 1 << 20},
	"test-and-set": {3, 3}, "user-function": {1, 2},
}

// step parses the words of one script line and appends the resulting step to s.
func step(a *term.App, s *client.Sequence, words []string) error {
	name := words[0]
	args := words[1:]
	arity, known := steps[name]
	switch {
	case !known:
		return fmt.Errorf("unknown step %q", name)
	case len(args) < arity.minArgs || len(args) > arity.maxArgs:
		return fmt.Errorf("wrong number of arguments for step %s: got %d", name, len(args))
	}
	b := make([][]byte, len(args))
	for i, w := range args {
		var err error
		if b[i], err = a.Flags.Decode(w); err != nil {
			return err
		}
	}
	key := string(b[0])
	switch name {
	case "set":
		s.Set(key, b[1])
	case "replace":
		s.Replace(key, client.Some(b[1]))
	case "remove":
		s.Replace(key, client.None)
	case "delete":
		s.Delete(key)
	case "delete-prefix":
		s.DeletePrefix(key)
	case "assert":
		s.Assert(key, client.Some(b[1]))
	case "assert-absent":
		s.Assert(key, client.None)
	case "assert-exists":
		s.AssertExists(key)
	case "test-and-set":
		s.TestAndSet(key, client.Some(b[1]), client.Some(b[2]))
	case "user-function":
		arg := client.None
		if len(b) == 2 {
			arg = client.Some(b[1])
		}
		s.UserFunction(key, arg)
	case "assert-range":
		var keys []string
		for _, k := range b[1:] {
			keys = append(keys, string(k))
		}
		s.AssertRange(key, keys...)
	}
	return nil
}

// SplitWords splits a line at spaces and tabs, except inside double quotes. It returns no words for
// a comment line.
func SplitWords(line string) ([]string, error) {
	var words []string
	for {
		line = strings.TrimLeft(line, " \t")
		switch {
		case line == "" || line[0] == '#' && len(words) == 0:
			return words, nil
		case line[0] == '"':
			word, rest, err := unquote(line)
			if err != nil {
				return nil, err
			}
			words = append(words, word)
			line = rest
		default:
			end := strings.IndexAny(line, " \t")
			if end < 0 {
				end = len(line)
			}
			words = append(words, line[:end])
			line = line[end:]
		}
	}
}

var errQuote = errors.New(`unterminated quoted string, or an escape sequence other than \" \\ \n \t \xNN`)

// unquote decodes the double-quoted word at the start of s, and returns it along with the rest of
// s.
func unquote(s string) (word, rest string, err error) {
	end := 1
	for ; end < len(s) && s[end] != '"'; end++ {
		if s[end] == '\\' {
			end++
		}
	}
	if end >= len(s) || end+1 < len(s) && s[end+1] != ' ' && s[end+1] != '\t' {
		return "", "", errQuote
	}
	b, ok := ocaml.Unquote(s[:end+1])
	if !ok {
		return "", "", errQuote
	}
	return string(b), s[end+1:], nil
}
