package subset

import (
	"fmt"
	"regexp"
	"strings"
)

// Error reports text that is outside the subset.
type Error struct {
	Line    int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Message) }

// reject ends the reading of the module. Read recovers the panic and returns it as an error.
func reject(line int, format string, args ...any) {
	panic(&Error{Line: line, Message: fmt.Sprintf(format, args...)})
}

type token struct {
	text         string
	line, column int
	comment      string // text of the comments directly before the token
}

var (
	frame = regexp.MustCompile(`(?s)\A-{4,} MODULE (\w+) -{4,}(\n.*\n)={4,}\n\z`)
	// unprintable matches the characters that are rejected even in comments. In TLA+, a carriage return
	// ends a comment, and tabs and multibyte characters change the columns of the bullets after them.
	unprintable = regexp.MustCompile(`[^ -~\n]`)
	// lexeme matches a comment, a separator, a word, or an operator. A run of operator characters is a
	// single token, so that an unknown operator such as <=> is not mistaken for two known ones.
	lexeme = regexp.MustCompile(`\A(?:\\\*.*|\(\*.*?\*\)|-{4,}|\\[A-Za-z]+|\w+|[-=<>/\\|#+*:~]+|[][(),'!]|[ \n])`)
)

// lex returns the name of the module and its tokens. A block comment must end on its line.
func lex(text string) (name string, tokens []token) {
	if at := unprintable.FindStringIndex(text); at != nil {
		reject(1+strings.Count(text[:at[0]], "\n"), "unsupported character %q", text[at[0]:at[1]])
	}
	parts := frame.FindStringSubmatch(text)
	if parts == nil {
		reject(1, "the file must consist of exactly one module")
	}
	next := token{line: 1}
	for rest := parts[2]; rest != ""; {
		found := lexeme.FindString(rest)
		switch {
		case found == "":
			reject(next.line, "unsupported character %q", rest[0])
		case found == "\n":
			next.line++
			next.column = -1
			if strings.HasPrefix(rest, "\n\n") {
				next.comment = ""
			}
		case found == " ":
		case strings.HasPrefix(found, `\*`), strings.HasPrefix(found, "(*"):
			if strings.Contains(found[1:], "(*") {
				reject(next.line, "nested comments are not supported")
			}
			words := strings.TrimSuffix(found[2:], "*)")
			next.comment = strings.TrimSpace(next.comment + " " + strings.TrimSpace(words))
		default:
			next.text = found
			tokens = append(tokens, next)
			next.comment = ""
		}
		next.column += len(found)
		rest = rest[len(found):]
	}
	return parts[1], tokens
}
