package tlssetup

import (
	"os"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/authority"
	"github.com/openvstorage/arakoon-go/realnet/ini"
)

// fileText is a configuration file to which lines are added. All else stays, comments too.
type fileText struct {
	parsed *ini.File
	lines  []string // of the file as it was, each with its end; added text follows the line before it
}

func openText(path string) (*fileText, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	parsed, err := ini.Parse(strings.NewReader(string(text)), path)
	return &fileText{parsed, slices.Collect(strings.Lines(string(text)))}, err
}

// appendTo adds lines behind the last entry of a section.
func (t *fileText) appendTo(section string, added ...string) {
	s := t.parsed.Section(section)
	last := s.Entries[len(s.Entries)-1].Line - 1
	for last+1 < len(t.lines) && (strings.HasSuffix(strings.TrimRight(t.lines[last], "\r\n"), `\`) || t.continues(last)) {
		last++
	}
	if !strings.HasSuffix(t.lines[last], "\n") {
		t.lines[last] += "\n"
	}
	t.lines[last] += strings.Join(added, "\n") + "\n"
}

// continues reports whether a line is a comment inside a continued value.
func (t *fileText) continues(line int) bool { return strings.HasPrefix(t.lines[line], "#") }

func (t *fileText) save() error {
	return authority.ReplaceFile(t.parsed.Name, []byte(strings.Join(t.lines, "")), 0o644)
}
