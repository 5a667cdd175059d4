package keylist

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// shownBytes is how much of a key or a value a page shows.
const shownBytes = 200

// Printable returns the beginning of any bytes as text, with "…" if there is more. What isn't a printable
// character of UTF-8 is escaped as in Go, and so is the backslash. It doesn't escape HTML.
func Printable(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); {
		if i >= shownBytes {
			return b.String() + "…"
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		if r == '"' {
			b.WriteRune(r)
		} else {
			quoted := strconv.Quote(s[i : i+size])
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		i += size
	}
	return b.String()
}
