package term

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// FormatSize formats a byte count with a binary unit, for example "1.5 MiB".
func FormatSize(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	v := float64(n)
	k := 0
	for v >= 1024 && k < len(units)-1 {
		v = v / 1024
		k++
	}
	if k == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", v, units[k])
}

// ShortDigest truncates a digest to 16 characters for display.
func ShortDigest(d string) string {
	return cmp.Or(d[:min(len(d), 16)], "-")
}

// YesNo formats a boolean for a table.
func YesNo(on bool) string {
	if on {
		return "yes"
	}
	return "no"
}

// QuotePadded quotes cell if it has leading or trailing spaces, which would be mistaken for column
// padding.
func QuotePadded(cell string) string {
	if strings.Trim(cell, " ") != cell {
		return strconv.Quote(cell)
	}
	return cell
}

// OrEmpty replaces a nil slice with an empty slice, so that it is encoded in JSON as [] instead of
// null.
func OrEmpty(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

// ShellWord quotes s if a shell would not read it as one word.
func ShellWord(s string) string {
	if s == "" || strings.ContainsAny(s, " \t\n\"'\\$&|;<>()*?[]{}!#~`") {
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}
	return s
}

// Operands joins shell words so that none of them is taken for a flag.
func Operands(words ...string) string {
	if slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(strings.TrimPrefix(w, "'"), "-") }) {
		words = slices.Insert(words, 0, "--")
	}
	return strings.Join(words, " ")
}
