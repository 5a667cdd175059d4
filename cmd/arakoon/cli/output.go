package cli

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Values of the --output flag.
const (
	outputTable = "table"
	outputPlain = "plain"
	outputJSON  = "json"
	outputJSONL = "jsonl" // like json, but lists have one object per line
	// outputINI selects the configuration file format. A command supports it only if its "output"
	// annotation is "ini".
	outputINI = "ini"
)

// apiVersion is the value of the api_version field in all JSON output. It must be incremented when
// a field changes.
const apiVersion = 1

// object is a JSON object in a command's output.
type object map[string]any

func (a *app) isJSON() bool { return a.flags.output == outputJSON || a.isJSONL() }

func (a *app) isJSONL() bool { return a.flags.output == outputJSONL }

// jsonList prints list as the field name of a single JSON object, or, with --output jsonl, as one
// object per line.
func (a *app) jsonList(name string, list []object) error {
	if !a.isJSONL() {
		if list == nil {
			list = []object{}
		}
		return a.json(object{name: list})
	}
	for _, o := range list {
		if err := a.json(o); err != nil {
			return err
		}
	}
	return nil
}

// json adds the api_version field to o and prints o on a single line.
func (a *app) json(o object) error {
	o["api_version"] = apiVersion
	text, err := encodeJSON(o)
	if err == nil {
		_, err = fmt.Fprintln(a.stdout, text)
	}
	return err
}

// encodeJSON encodes o on a single line, with sorted keys and without HTML escaping.
func encodeJSON(o object) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(o)
	return strings.TrimSuffix(b.String(), "\n"), err
}

// argument decodes a key or value from the command line according to --hex or --base64.
func (a *app) argument(s string) ([]byte, error) {
	var b []byte
	var err error
	switch {
	case a.flags.hex:
		b, err = hex.DecodeString(s)
	case a.flags.base64:
		b, err = base64.StdEncoding.DecodeString(s)
	default:
		return []byte(s), nil
	}
	if err != nil {
		return nil, &usageError{fmt.Sprintf("%q: %v", s, err)}
	}
	return b, nil
}

// key decodes a key from the command line.
func (a *app) key(s string) (string, error) {
	b, err := a.argument(s)
	return string(b), err
}

// value decodes a value from the command line. If s is "-", it returns the raw contents of standard
// input.
func (a *app) value(s string) ([]byte, error) {
	if s == "-" {
		return readValue(a.input())
	}
	return a.argument(s)
}

// readValue reads a value from in until EOF. Because the input may be endless, it stops one byte
// after the maximum update size, which is enough for the value to be rejected as too large.
func readValue(in io.Reader) ([]byte, error) {
	return io.ReadAll(io.LimitReader(in, command.MaxUpdateBytes+1))
}

// show formats a key or value for a single line of output. It uses hex or base64 if the
// corresponding flag is set. Otherwise it returns b unchanged, or as a quoted Go string if b is
// empty, starts with a quote or is not printable.
func (a *app) show(b []byte) string {
	switch {
	case a.flags.hex:
		return hex.EncodeToString(b)
	case a.flags.base64:
		return base64.StdEncoding.EncodeToString(b)
	case len(b) == 0 || b[0] == '"' || !printable(b):
		return strconv.Quote(string(b))
	}
	return string(b)
}

func printable(b []byte) bool {
	return utf8.Valid(b) && strings.IndexFunc(string(b), func(r rune) bool { return !unicode.IsPrint(r) }) < 0
}

// put adds the key or value b to o as the field name. With --hex, the field is name_hex. With
// --base64, or if b is not valid UTF-8, the field is name_base64.
func (a *app) put(o object, name string, b []byte) {
	switch {
	case a.flags.hex:
		o[name+"_hex"] = hex.EncodeToString(b)
	case a.flags.base64 || !utf8.Valid(b):
		o[name+"_base64"] = base64.StdEncoding.EncodeToString(b)
	default:
		o[name] = string(b)
	}
}

// rows writes a table. Table output has a header and aligned columns. Plain output is tab-separated
// and has no header. After a write error, all further rows are dropped and end returns that error.
type rows struct {
	tabs    *tabwriter.Writer
	w       io.Writer
	pending int
	err     error
}

// flushRows is the maximum number of rows that are buffered for column alignment.
const flushRows = 500

func (a *app) table(header ...string) *rows {
	r := &rows{w: a.stdout}
	if a.isJSON() {
		r.w = io.Discard // the caller prints JSON instead
	}
	if a.flags.output == outputTable {
		r.tabs = tabwriter.NewWriter(a.stdout, 0, 0, 2, ' ', 0)
		r.w = r.tabs
		fmt.Fprintln(r.w, strings.Join(header, "\t"))
	}
	return r
}

func (r *rows) row(cells ...string) {
	if r.err != nil {
		return
	}
	_, r.err = fmt.Fprintln(r.w, strings.Join(cells, "\t"))
	r.pending++
	if r.pending%flushRows == 0 {
		r.err = r.end()
	}
}

func (r *rows) end() error {
	if r.err != nil || r.tabs == nil {
		return r.err
	}
	return r.tabs.Flush()
}

// endList finishes printing a list. For JSON output it prints list under the given name. For other
// formats it flushes the table t, to which the caller must have added the same items.
func (a *app) endList(t *rows, name string, list []object) error {
	if a.isJSON() {
		return a.jsonList(name, list)
	}
	return t.end()
}

func yesNo(on bool) string {
	if on {
		return "yes"
	}
	return "no"
}
