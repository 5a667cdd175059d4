package config

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Text is a configuration file that is being edited. Lines that are not edited, including comments,
// are preserved.
type Text struct {
	*File // the parsed file, which does not reflect edits
	// lines has one element per line of the original file, including the newline. Edits modify
	// elements in place, so the original line numbers remain valid.
	lines []string
	added string // text of the sections appended by AddSection
}

// OpenText reads and parses a configuration file for editing.
func OpenText(path string) (*Text, error) {
	f, err := openFile(path, safepath.OpenFile) // the contents may be written back for another user
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return readText(f, path)
}

// ParseText is like OpenText for the contents of a file. The file name is used in errors.
func ParseText(text, name string) (*Text, error) { return readText(strings.NewReader(text), name) }

func readText(r io.Reader, name string) (*Text, error) {
	var text strings.Builder
	parsed, err := Parse(io.TeeReader(r, &text), name)
	if err != nil {
		return nil, err
	}
	whole := strings.TrimSuffix(text.String(), "\n") + "\n"
	return &Text{File: parsed, lines: slices.Collect(strings.Lines(whole))}, nil
}

// Set sets an option in a section, which must exist in the original file. It replaces the existing
// entry, or adds a new one after the section's last entry.
func (t *Text) Set(section, key, value string) {
	s := t.Section(section)
	line := key + " = " + value + "\n"
	e, present := s.Lookup(key)
	if !present {
		t.lines[t.lastLine(s.Entries[len(s.Entries)-1])] += line
		return
	}
	last := t.lastLine(e)
	_, appended, _ := strings.Cut(t.lines[last], "\n")
	clear(t.lines[e.Line-1 : last+1])
	t.lines[last] = line + appended
}

// lastLine returns the index in t.lines of an entry's last line, taking continuation lines into
// account.
func (t *Text) lastLine(e Entry) int {
	last := e.Line - 1
	for ; last+1 < len(t.lines); last++ {
		own, _, _ := strings.Cut(t.lines[last], "\n")
		// An empty string is a line that was cleared by an earlier call to Set.
		if own != "" && !strings.HasSuffix(strings.TrimSuffix(own, "\r"), `\`) && !strings.HasPrefix(own, "#") {
			break
		}
	}
	return last
}

// AddSection appends a section to the file. The new section cannot be modified with Set.
func (t *Text) AddSection(name string, entries []Entry) {
	t.added += fmt.Sprintf("\n[%s]\n", name)
	for _, e := range entries {
		t.added += e.Key + " = " + e.Value + "\n"
	}
}

// String returns the text of the file with all edits applied.
func (t *Text) String() string { return strings.Join(t.lines, "") + t.added }

// Check parses and validates text as a server configuration, like Load. The file name is used in
// errors and warnings.
func Check(text, name string) (*Config, []Warning, error) {
	f, err := Parse(strings.NewReader(text), name)
	if err != nil {
		return nil, nil, err
	}
	return loadServer(f)
}

// CheckClient is like Check for a client configuration. Unlike LoadClient, it does not replace a
// client certificate that is missing on this machine.
func CheckClient(text, name string) (*Config, []Warning, error) {
	f, err := Parse(strings.NewReader(text), name)
	if err != nil {
		return nil, nil, err
	}
	l := loader{file: f, client: true}
	cfg, err := l.clientConfig()
	return cfg, l.sortedWarnings(), err
}
