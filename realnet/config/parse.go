package config

import (
	"bytes"
	"fmt"
	"io"
	"strings"
)

// MaxFileBytes is the maximum size of a configuration file.
const MaxFileBytes = 4 << 20

// File is a parsed configuration file. Its sections are in source order.
type File struct {
	Name     string
	Sections []*Section
}

// A Section is a [name] header together with its entries, in source order.
type Section struct {
	Name    string
	Line    int
	Entries []Entry
}

// An Entry is one "key = value" pair. In Value, continuation lines are joined and leading white
// space is removed, but trailing white space is kept.
type Entry struct {
	Key   string
	Value string
	Line  int // line number of the key
}

// Section returns the last section with the given name, or nil if there is none.
func (f *File) Section(name string) *Section {
	for i := len(f.Sections) - 1; i >= 0; i-- {
		if f.Sections[i].Name == name {
			return f.Sections[i]
		}
	}
	return nil
}

// Lookup returns the last entry with the given key, and reports whether one exists.
func (s *Section) Lookup(key string) (Entry, bool) {
	for i := len(s.Entries) - 1; i >= 0; i-- {
		if s.Entries[i].Key == key {
			return s.Entries[i], true
		}
	}
	return Entry{}, false
}

// Parse parses a file in Arakoon's INI dialect. The name is used in error messages. The grammar is:
//
//	file    = { empty | section }           lines with # in column 1 are removed first
//	section = "[" name { "." name } "]" entry { empty | entry }
//	entry   = name "=" value                white space around names is skipped
//	name    = letters, digits, "-", "_", ":"
//	value   = printable ASCII and tabs up to the end of the line, which a
//	          trailing backslash continues on the next line
func Parse(r io.Reader, name string) (*File, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxFileBytes+1))
	if err != nil {
		return nil, &Error{File: name, Cause: err.Error(), Next: "check that the file can be read", Code: ExitSyntax}
	}
	if len(text) > MaxFileBytes {
		return nil, &Error{File: name, Cause: fmt.Sprintf("more than %d bytes", MaxFileBytes),
			Next: "check that this is a configuration file", Code: ExitSyntax}
	}
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) {
		return nil, &Error{File: name, Cause: "the file is in UTF-16", Next: "save it as plain text (ASCII or UTF-8)", Code: ExitSyntax}
	}
	text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf")) // some editors write a UTF-8 byte order mark
	p := parser{file: &File{Name: name}, lines: splitLines(string(text))}
	if err := p.run(); err != nil {
		return nil, err
	}
	return p.file, nil
}

// A numberedLine is a non-comment line together with its line number.
type numberedLine struct {
	text string
	n    int
}

// splitLines splits text into lines and drops the comment lines. Because this happens before
// parsing, a comment may appear in the middle of a continued value.
func splitLines(text string) []numberedLine {
	var lines []numberedLine
	n := 0
	for line := range strings.SplitSeq(text, "\n") {
		n++
		if !strings.HasPrefix(line, "#") {
			lines = append(lines, numberedLine{line, n})
		}
	}
	return lines
}

type parser struct {
	file     *File
	lines    []numberedLine
	nextLine int // index into lines
}

func (p *parser) run() error {
	for p.nextLine < len(p.lines) {
		line := p.lines[p.nextLine]
		p.nextLine++
		if err := p.printable(line); err != nil {
			return err
		}
		if err := p.line(line); err != nil {
			return err
		}
	}
	if err := p.endSection(); err != nil {
		return err
	}
	if len(p.file.Sections) == 0 {
		return &Error{File: p.file.Name, Cause: "the file has no section", Next: "it needs at least [global] and one section per node", Code: ExitSyntax}
	}
	return nil
}

func (p *parser) line(line numberedLine) error {
	trimmed := strings.Trim(line.text, " \t")
	switch {
	case trimmed == "":
		return nil
	case trimmed[0] == '#':
		return p.fail(line, "a comment must not be indented", "put the # in column 1")
	case trimmed[0] == ';':
		return p.fail(line, "a comment must not begin with a semicolon", "begin it with # in column 1")
	case trimmed[0] == '[':
		return p.section(line, trimmed)
	default:
		return p.entry(line)
	}
}

func (p *parser) section(line numberedLine, trimmed string) error {
	if err := p.endSection(); err != nil {
		return err
	}
	inner, closed := strings.CutSuffix(trimmed[1:], "]")
	name := strings.Trim(inner, " \t")
	if !closed || !isSectionName(name) {
		return p.fail(line, fmt.Sprintf("invalid section header: %.40q", trimmed), "write [name], with letters, digits, - _ and : in the name, and single dots between them")
	}
	p.file.Sections = append(p.file.Sections, &Section{Name: name, Line: line.n})
	return nil
}

// endSection returns an error if the most recently parsed section has no entries.
func (p *parser) endSection() error {
	if len(p.file.Sections) == 0 {
		return nil
	}
	s := p.file.Sections[len(p.file.Sections)-1]
	if len(s.Entries) > 0 {
		return nil
	}
	return &Error{File: p.file.Name, Line: s.Line, Cause: fmt.Sprintf("section [%s] is empty", s.Name),
		Next: "add an entry or remove the section", Code: ExitSyntax}
}

func (p *parser) entry(line numberedLine) error {
	left, value, found := strings.Cut(line.text, "=")
	key := strings.Trim(left, " \t")
	switch {
	case !found:
		return p.fail(line, fmt.Sprintf("neither [section] nor key = value: %.40q", line.text), "add the = or put a # in column 1")
	case !isName(key):
		return p.fail(line, fmt.Sprintf("invalid key: %.40q", key), "use only letters, digits, - _ and : in keys")
	case len(p.file.Sections) == 0:
		return p.fail(line, fmt.Sprintf("key %.40q appears before the first section", key), "put [global] above it")
	}
	value, err := p.continued(value)
	if err != nil {
		return err
	}
	s := p.file.Sections[len(p.file.Sections)-1]
	s.Entries = append(s.Entries, Entry{Key: key, Value: strings.TrimLeft(value, " \t"), Line: line.n})
	return nil
}

// continued appends continuation lines to value for as long as a line ends with a backslash.
func (p *parser) continued(value string) (string, error) {
	if !strings.HasSuffix(value, `\`) || p.nextLine >= len(p.lines) {
		return value, nil
	}
	var b strings.Builder
	for strings.HasSuffix(value, `\`) && p.nextLine < len(p.lines) {
		b.WriteString(strings.TrimSuffix(value, `\`))
		next := p.lines[p.nextLine]
		p.nextLine++
		if err := p.printable(next); err != nil {
			return "", err
		}
		value = next.text
	}
	b.WriteString(value)
	return b.String(), nil
}

// printable returns an error if a line contains any byte other than printable ASCII or a tab.
func (p *parser) printable(line numberedLine) error {
	for i := 0; i < len(line.text); i++ {
		switch c := line.text[i]; {
		case c == '\r':
			return p.fail(line, "unexpected carriage return", "save the file with Unix line endings")
		case c != '\t' && (c < ' ' || c > '~'):
			return p.fail(line, fmt.Sprintf("invalid byte 0x%02x in column %d", c, i+1), "only printable ASCII is allowed outside comments")
		}
	}
	return nil
}

func (p *parser) fail(line numberedLine, cause, next string) error {
	return &Error{File: p.file.Name, Line: line.n, Cause: cause, Next: next, Code: ExitSyntax}
}

// isSectionName reports whether s consists of names that are joined by dots. A node's name becomes
// part of file names, so it must not be "." or "..", or begin with a dot.
func isSectionName(s string) bool {
	for part := range strings.SplitSeq(s, ".") {
		if !isName(part) {
			return false
		}
	}
	return true
}

// isName reports whether s is a valid key.
func isName(s string) bool {
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == ':':
		default:
			return false
		}
	}
	return s != ""
}
