package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestDocumentedCommandsAreValid: every command line that the documents show has a verb, flags
// and arguments that exist.
func TestDocumentedCommandsAreValid(t *testing.T) {
	pages, err := filepath.Glob("../../../docs/*.md")
	require.NoError(t, err)
	commands := 0
	for _, page := range append(pages, "../../../README.md") {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			for _, args := range documented(line) {
				commands++
				assert.NoError(t, understood(args), "%s: arakoon %q", page, args)
			}
		}
	}
	require.Greater(t, commands, 80, "the documents show more commands than these")
}

// documented are the command lines of arakoon in a line of a code block.
func documented(line string) (all [][]string) {
	if !strings.HasPrefix(line, "    ") {
		return nil
	}
	line, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "$ "), " #")
	for _, part := range regexp.MustCompile(`\|\|?|&&|[<>]`).Split(line, -1) {
		words, err := splitWords(strings.ReplaceAll(part, "'", `"`))
		if err == nil && len(words) > 1 && (words[0] == "arakoon" || words[0] == "bin/arakoon") && words[1] != "VERB" {
			all = append(all, words[1:])
		}
	}
	return all
}

// understood reports what is wrong with a command's arguments.
func understood(args []string) error {
	if isArakoonForm(args) {
		_, err := parseArakoon(args)
		return err
	}
	c, rest, err := (&app{}).root().Find(args)
	if err == nil {
		err = c.ParseFlags(rest)
	}
	if err == nil {
		err = c.ValidateArgs(c.Flags().Args())
	}
	return err
}
