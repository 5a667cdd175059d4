package command

import (
	"fmt"
	"strings"
)

// Quote returns s in double quotes, formatted like OCaml's %S, which Arakoon's error messages use.
// Quotes, backslashes and common control characters are escaped with a backslash. Other
// non-printable bytes are written as a backslash and three decimal digits.
func Quote(s string) string {
	out := make([]byte, 0, len(s)+2)
	out = append(out, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			out = append(out, '\\', c)
		case c == '\n':
			out = append(out, '\\', 'n')
		case c == '\t':
			out = append(out, '\\', 't')
		case c == '\r':
			out = append(out, '\\', 'r')
		case c == '\b':
			out = append(out, '\\', 'b')
		case c < ' ' || c > '~':
			out = append(out, '\\', '0'+c/100, '0'+c/10%10, '0'+c%10)
		default:
			out = append(out, c)
		}
	}
	return string(append(out, '"'))
}

// quotedBytes is the length, in bytes, at which QuoteShort truncates a string.
const quotedBytes = 100

// QuoteShort is like Quote, but truncates a long string and appends "...". It is meant for keys and
// names in messages.
func QuoteShort(s string) string {
	if len(s) > quotedBytes {
		return Quote(s[:quotedBytes]) + "..."
	}
	return Quote(s)
}

// These limits keep the output of Describe short.
const (
	describedSteps    = 5   // steps shown per sequence
	describedDepth    = 2   // levels of nested sequences shown
	describedKeyBytes = 256 // bytes shown per key
)

// Describe returns a short description of an update, with its type and key but without values or
// token hashes. It is used, for example, in the error for an update that is too large.
func Describe(u Update) string { return describe(u, describedDepth) }

func describe(u Update, depth int) string {
	switch u := u.(type) {
	case Set:
		return describeKey("Set", u.Key) + describeLength(u.Value)
	case Confirm:
		return describeKey("Confirm", u.Key) + describeLength(u.Value)
	case Delete:
		return describeKey("Delete", u.Key)
	case DeletePrefix:
		return describeKey("DeletePrefix", u.Prefix)
	case TestAndSet:
		return describeKey("TestAndSet", u.Key) + describeLength(u.Wanted.Bytes)
	case Replace:
		return describeKey("Replace", u.Key) + describeLength(u.Wanted.Bytes)
	case Assert:
		return describeKey("Assert", u.Key)
	case AssertExists:
		return describeKey("AssertExists", u.Key)
	case AssertRange:
		return describeKey("AssertRange", u.Prefix)
	case Sequence:
		return describeSequence(u, depth)
	case UserFunction:
		return describeKey("UserFunction", u.Name)
	case Nop:
		return "Nop"
	case UpdateAs:
		return describe(u.Update, depth) + " as " + QuoteShort(u.User)
	case UserChange:
		return describeUserChange(u)
	case RecordLoad:
		return describeRecordLoad(u)
	case FeatureUpdate:
		return describeFeatureUpdate(u)
	default:
		panic(fmt.Sprintf("command: unknown update %T", u))
	}
}

func describeKey(name, key string) string {
	if len(key) > describedKeyBytes {
		key = key[:describedKeyBytes]
	}
	return fmt.Sprintf("%-15s;%s", name, Quote(key))
}

func describeLength(value []byte) string { return fmt.Sprintf(";%d;\"...\"", len(value)) }

func describeSequence(s Sequence, depth int) string {
	shown := s.Updates
	if len(shown) > describedSteps {
		shown = shown[:describedSteps]
	}
	if depth == 0 {
		shown = nil
	}
	parts := make([]string, 0, len(shown))
	for _, u := range shown {
		parts = append(parts, describe(u, depth-1))
	}
	return fmt.Sprintf("Sequence([%s... (%d more) ])", strings.Join(parts, "; "), len(s.Updates)-len(shown))
}

// MaxTextBytes is the maximum length of the message for a failed AssertRange. It limits memory use
// when thousands of results are waiting to be sent to clients.
const MaxTextBytes = 4 << 10

// RangeMismatch returns the message for a failed AssertRange, truncated to MaxTextBytes.
func RangeMismatch(expected, actual []string) string {
	text := "ContainsExactly [ " + Quote(joinKeys(expected, "; ")) + " ] actual: " + joinKeys(actual, ",")
	return text[:min(len(text), MaxTextBytes)]
}

// joinKeys joins keys with separator, and stops as soon as the result exceeds MaxTextBytes.
func joinKeys(keys []string, separator string) string {
	var text strings.Builder
	for i, k := range keys {
		if i > 0 {
			text.WriteString(separator)
		}
		text.WriteString(k[:min(len(k), MaxTextBytes+1)])
		if text.Len() > MaxTextBytes {
			break
		}
	}
	return text.String()
}
