package keylist

import (
	"encoding/hex"
	"iter"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	shownBytes = 200      // number of bytes of a key or value that a listing displays
	dumpBytes  = 64 << 10 // number of bytes of a binary value that its page displays
	chunkBytes = 4 << 10  // approximate size of the chunks of Value.Text
)

// Printable is like Escape, but truncates long input and marks the cut with "…".
func Printable(s string) string { return escape(s, shownBytes) }

// Escape converts arbitrary bytes to displayable text. Backslashes, unprintable characters and
// invalid UTF-8 are escaped as in a Go string literal. HTML is not escaped.
func Escape(s string) string { return escape(s, len(s)) }

func escape(s string, limit int) string {
	var b strings.Builder
	for i := 0; i < len(s); {
		if i >= limit {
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

// Value is the value of a key. It must not be modified.
type Value []byte

// IsText reports whether the value can be displayed as it is. It is false for invalid UTF-8 and for
// control characters, which include those that would make a browser reorder the text.
func (v Value) IsText() bool {
	const layout = "\t\n\r\u200c\u200d" // the last two join letters or emoji
	for len(v) > 0 {
		r, size := utf8.DecodeRune(v)
		if r == utf8.RuneError && size == 1 || !unicode.IsGraphic(r) && !strings.ContainsRune(layout, r) {
			return false
		}
		v = v[size:]
	}
	return true
}

// Text returns a text value in chunks of whole characters, so that a template can escape and send
// it without making a copy of the whole value.
func (v Value) Text() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := v; len(rest) > 0; {
			n := min(len(rest), chunkBytes)
			for n < len(rest) && !utf8.RuneStart(rest[n]) {
				n++
			}
			if !yield(string(rest[:n])) {
				return
			}
			rest = rest[n:]
		}
	}
}

// Dumped returns the number of bytes that Dump includes.
func (v Value) Dumped() int64 { return int64(min(len(v), dumpBytes)) }

// Dump returns a hexadecimal dump of the beginning of the value.
func (v Value) Dump() string { return hex.Dump(v[:v.Dumped()]) }
