package ocaml

import (
	"strconv"
	"unicode/utf8"
)

// Unquote decodes a double-quoted string that uses Go or OCaml escapes, and reports whether it is
// valid. A backslash followed by three digits is read as a decimal byte value, as in OCaml. This is
// unambiguous because strconv.Quote never produces octal escapes.
func Unquote(s string) ([]byte, bool) {
	if len(s) < 2 || s[0] != '"' || s[len(s)-1] != '"' {
		return nil, false
	}
	s = s[1 : len(s)-1]
	b := make([]byte, 0, len(s))
	for s != "" {
		switch {
		case s[0] == '"':
			return nil, false
		case s[0] != '\\':
			b = append(b, s[0])
			s = s[1:]
		case len(s) >= 4 && s[1] >= '0' && s[1] <= '9':
			v, err := strconv.ParseUint(s[1:4], 10, 8)
			if err != nil {
				return nil, false
			}
			b = append(b, byte(v))
			s = s[4:]
		default:
			r, multibyte, rest, err := strconv.UnquoteChar(s, '"')
			if err != nil {
				return nil, false
			}
			if multibyte {
				b = utf8.AppendRune(b, r)
			} else {
				b = append(b, byte(r))
			}
			s = rest
		}
	}
	return b, true
}
