package config

import "fmt"

// Exit statuses of a node that rejects its configuration. They match those of the OCaml Arakoon.
const (
	ExitSyntax = 2  // the file cannot be read or parsed, or a value has the wrong type
	ExitConfig = 66 // a required option is missing, or options are invalid or contradictory
)

// Error describes why a configuration file is invalid.
type Error struct {
	File string
	Line int // 0 if the error concerns the whole file
	// Cause describes the problem, and Next suggests how to fix it.
	Cause string
	Next  string
	Code  int // ExitSyntax or ExitConfig
}

// Error returns a message that contains the file, line, cause and next step.
func (e *Error) Error() string {
	text := positionPrefix(e.File, e.Line) + clip(e.Cause)
	if e.Next != "" {
		text += "; " + clip(e.Next)
	}
	return text
}

// maxText is the maximum length in bytes of each part of a message. The limit is needed because
// messages quote the file.
const maxText = 180

// clip truncates text to maxText bytes and marks the cut with an ellipsis.
func clip(text string) string {
	if len(text) <= maxText {
		return text
	}
	return text[:maxText] + "…"
}

// A Warning reports a setting that has no effect, or probably not the intended effect.
type Warning struct {
	File string
	Line int
	Text string
}

// String returns the warning in the form "file:line: text".
func (w Warning) String() string { return positionPrefix(w.File, w.Line) + clip(w.Text) }

func positionPrefix(file string, line int) string {
	if line == 0 {
		return file + ": "
	}
	return fmt.Sprintf("%s:%d: ", file, line)
}
