package tlsmatrix

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// said returns the lines of a node's log and output so far, in plain text.
func (s *setup) said(node string) (lines []string) {
	for _, path := range []string{s.c.LogPath(node), s.c.OutputPath(node)} {
		text, _ := os.ReadFile(path) // a node that has just been started has no log
		for line := range strings.Lines(string(text)) {
			lines = append(lines, plain(strings.TrimSpace(line)))
		}
	}
	return lines
}

// plain is a line of the log without what differs from run to run.
func plain(line string) string {
	var l struct{ Msg, Port, User, Detail, Reason, Next string }
	if json.Unmarshal([]byte(line), &l) != nil {
		return line
	}
	text := l.Msg
	for _, part := range [][2]string{{" (user %s)", l.User}, {" (%s)", l.Detail}, {" (%s)", l.Reason}, {". Next: %s", l.Next}, {" [%s port]", l.Port}} {
		if part[1] != "" {
			text += fmt.Sprintf(part[0], part[1])
		}
	}
	return text
}

// find returns the first line that has all of the words; "" if there is none.
func find(lines []string, words ...string) string {
	for _, line := range lines {
		if !slices.ContainsFunc(words, func(w string) bool { return !has(line, w) }) {
			return line
		}
	}
	return ""
}

func has(line, words string) bool {
	return regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(words), `\*`, ".*")).MatchString(line)
}
