package keylist

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// shownBytes is the number of bytes of a key or value that the key browser displays.
const shownBytes = 200

// Printable converts arbitrary bytes to displayable text, truncating long input and marking the cut
// with "…". Backslashes, unprintable characters and invalid UTF-8 are escaped as in a Go string
// literal. HTML is not escaped.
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
