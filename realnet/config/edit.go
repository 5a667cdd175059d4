package config

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// Text is a configuration file that is being changed. All lines but the changed ones stay as they are,
// comments too.
type Text struct {
	*File          // as it was read
	lines []string // of the file as it was read, each with its end; a change replaces or extends one of them
	added string   // new sections
}

// OpenText reads a file for changes.
func OpenText(path string) (*Text, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	var text strings.Builder
	parsed, err := Parse(io.TeeReader(f, &text), path)
	if err != nil {
		return nil, err
	}
	whole := strings.TrimSuffix(text.String(), "\n") + "\n"
	return &Text{File: parsed, lines: slices.Collect(strings.Lines(whole))}, nil
}

// Set gives an option of an existing section a value: where it stands, or behind the section's last entry.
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

// lastLine returns the index of the line on which an entry ends.
func (t *Text) lastLine(e Entry) int {
	last := e.Line - 1
	for ; last+1 < len(t.lines); last++ {
		own, _, _ := strings.Cut(t.lines[last], "\n")
		if own != "" && !strings.HasSuffix(strings.TrimSuffix(own, "\r"), `\`) && !strings.HasPrefix(own, "#") { // "": cleared by Set
			break
		}
	}
	return last
}

// AddSection adds a section at the end. Set can't change it.
func (t *Text) AddSection(name string, entries []Entry) {
	t.added += fmt.Sprintf("\n[%s]\n", name)
	for _, e := range entries {
		t.added += e.Key + " = " + e.Value + "\n"
	}
}

// String returns the changed file.
func (t *Text) String() string { return strings.Join(t.lines, "") + t.added }

// Check reads a text as a server reads a file of that name.
func Check(text, name string) (*Config, []Warning, error) {
	f, err := Parse(strings.NewReader(text), name)
	if err != nil {
		return nil, nil, err
	}
	return loadServer(f)
}
