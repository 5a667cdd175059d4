package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/datacmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/legacy"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// markdownPages returns the paths of all Markdown files below docs/.
func markdownPages(t *testing.T) (pages []string) {
	require.NoError(t, filepath.WalkDir("../../../docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			pages = append(pages, path)
		}
		return err
	}))
	return pages
}

// markdownSection is the part of a Markdown file from one heading to the next.
type markdownSection struct {
	heading string              // including the leading # characters
	code    map[string][]string // lines of the fenced code blocks, by language
}

// readSections splits a Markdown file at the headings that are outside fenced code blocks.
func readSections(t *testing.T, page string) []markdownSection {
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	sections := []markdownSection{{code: map[string][]string{}}}
	var inCodeBlock bool
	var indent, language string // of the opening fence, which is indented inside a list item
	for line := range strings.SplitSeq(string(text), "\n") {
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			inCodeBlock = !inCodeBlock
			indent, language, _ = strings.Cut(line, "```")
		case inCodeBlock:
			code := sections[len(sections)-1].code
			code[language] = append(code[language], strings.TrimPrefix(line, indent))
		case strings.HasPrefix(line, "#"):
			sections = append(sections, markdownSection{heading: line, code: map[string][]string{}})
		}
	}
	require.False(t, inCodeBlock, "%s has an unclosed code block", page)
	return sections
}

// shellPrompt matches a prompt such as "$ " or "m10$ ".
var shellPrompt = regexp.MustCompile(`^\w*\$ `)

// TestDocumentedCommandsAreValid checks that every arakoon command line in a console or sh block
// of the documents uses an existing command, existing flags and a valid number of arguments.
func TestDocumentedCommandsAreValid(t *testing.T) {
	t.Parallel()
	commands := 0
	for _, page := range append(markdownPages(t), "../../../README.md") {
		for _, s := range readSections(t, page) {
			for _, line := range slices.Concat(s.code["console"], s.code["sh"]) {
				for _, args := range documented(line) {
					commands++
					assert.NoError(t, validateCommandLine(args), "%s: arakoon %q", page, args)
				}
			}
		}
	}
	require.Greater(t, commands, 80, "the documents show more commands than were found")
}

// documented returns the arguments of each arakoon command in a line of a code block.
func documented(line string) (all [][]string) {
	line, _, _ = strings.Cut(shellPrompt.ReplaceAllString(strings.TrimSpace(line), ""), " #")
	for _, part := range regexp.MustCompile(`\|\|?|&&?|;|\d?[<>]|^(until|while) `).Split(line, -1) {
		words, err := datacmd.SplitWords(strings.ReplaceAll(part, "'", `"`))
		if err == nil && len(words) > 1 && (words[0] == "arakoon" || words[0] == "bin/arakoon") && words[1] != "COMMAND" {
			all = append(all, words[1:])
		}
	}
	return all
}

// validateCommandLine parses args without running the command.
func validateCommandLine(args []string) error {
	if legacy.IsCommandLine(args) {
		_, err := legacy.Parse(args)
		return err
	}
	c, rest, err := rootCommand(&term.App{}).Find(args)
	if err == nil && (c.Hidden || c.HasParent() && c.HasSubCommands()) {
		return errors.New("the help does not list this command")
	}
	if err == nil {
		err = c.ParseFlags(rest)
	}
	if err == nil {
		err = c.ValidateArgs(c.Flags().Args())
	}
	return err
}
