package term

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
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Values of the --output flag.
const (
	OutputTable = "table"
	OutputPlain = "plain"
	OutputJSON  = "json"
	OutputJSONL = "jsonl" // like json, but lists have one object per line
	// OutputINI selects the configuration file format. A command supports it only if its "output"
	// annotation is "ini".
	OutputINI = "ini"
)

// ApiVersion is the value of the api_version field in all JSON output. It must be incremented when
// a field changes.
const ApiVersion = 1

// Object is a JSON object in a command's output.
type Object map[string]any

// IsJSON reports whether --output is json or jsonl.
func (a *App) IsJSON() bool { return a.Flags.Output == OutputJSON || a.IsJSONL() }

// IsJSONL reports whether --output is jsonl.
func (a *App) IsJSONL() bool { return a.Flags.Output == OutputJSONL }

// PrintJSONList prints list as the field name of a single JSON object, or, with --output jsonl, as one
// object per line.
func (a *App) PrintJSONList(name string, list []Object) error {
	if !a.IsJSONL() {
		if list == nil {
			list = []Object{}
		}
		return a.PrintJSON(Object{name: list})
	}
	for _, o := range list {
		if err := a.PrintJSON(o); err != nil {
			return err
		}
	}
	return nil
}

// PrintJSON adds the api_version field to o and prints o on a single line.
func (a *App) PrintJSON(o Object) error {
	o["api_version"] = ApiVersion
	text, err := EncodeJSON(o)
	if err == nil {
		_, err = fmt.Fprintln(a.Stdout, text)
	}
	return err
}

// EncodeJSON encodes o on a single line, with sorted keys and without HTML escaping.
func EncodeJSON(o Object) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(o)
	return strings.TrimSuffix(b.String(), "\n"), err
}

// Encoding holds the values of --hex and --base64, which select the text form of keys and values.
type Encoding struct{ Hex, Base64 bool }

// Decode converts a key or value from its text form. Invalid text is a usage error.
func (e Encoding) Decode(s string) ([]byte, error) {
	var b []byte
	var err error
	switch {
	case e.Hex:
		b, err = hex.DecodeString(s)
	case e.Base64:
		b, err = base64.StdEncoding.DecodeString(s)
	default:
		return []byte(s), nil
	}
	if err != nil {
		return nil, UsageErrorf("%q: %v", s, err)
	}
	return b, nil
}

// DecodeKey decodes a key from the command line.
func (a *App) DecodeKey(s string) (string, error) {
	b, err := a.Flags.Decode(s)
	return string(b), err
}

// DecodeValue decodes a value from the command line. If s is "-", it returns the raw contents of standard
// input.
func (a *App) DecodeValue(s string) ([]byte, error) {
	if s == "-" {
		return ReadValue(a.Input())
	}
	return a.Flags.Decode(s)
}

// ReadValue reads a value from in until EOF. Because the input may be endless, it stops one byte
// after the maximum update size, which is enough for the value to be rejected as too large.
func ReadValue(in io.Reader) ([]byte, error) {
	return io.ReadAll(io.LimitReader(in, command.MaxUpdateBytes+1))
}

// Show formats a key or value for a single line of output. It uses hex or base64 if the
// corresponding flag is set. Otherwise it returns b unchanged, or as a quoted Go string if b is
// empty, starts with a quote or is not printable.
func (a *App) Show(b []byte) string {
	switch {
	case a.Flags.Hex:
		return hex.EncodeToString(b)
	case a.Flags.Base64:
		return base64.StdEncoding.EncodeToString(b)
	case len(b) == 0 || b[0] == '"' || !printable(b):
		return strconv.Quote(string(b))
	}
	return string(b)
}

func printable(b []byte) bool {
	return utf8.Valid(b) && strings.IndexFunc(string(b), func(r rune) bool { return !unicode.IsPrint(r) }) < 0
}

// Put adds the key or value b to o as the field name. With --hex, the field is name_hex. With
// --base64, or if b is not valid UTF-8, the field is name_base64.
func (a *App) Put(o Object, name string, b []byte) {
	switch {
	case a.Flags.Hex:
		o[name+"_hex"] = hex.EncodeToString(b)
	case a.Flags.Base64 || !utf8.Valid(b):
		o[name+"_base64"] = base64.StdEncoding.EncodeToString(b)
	default:
		o[name] = string(b)
	}
}

// Table writes a table. Table output has a header and aligned columns. Plain output is tab-separated
// and has no header. After a write error, all further rows are dropped and End returns that error.
type Table struct {
	tabs    *tabwriter.Writer
	w       io.Writer
	pending int
	Err     error // first write error
}

// flushRows is the maximum number of rows that are buffered for column alignment.
const flushRows = 500

// NewTable starts a table on standard output. With JSON output, the table discards its rows.
func (a *App) NewTable(header ...string) *Table {
	r := &Table{w: a.Stdout}
	if a.IsJSON() {
		r.w = io.Discard // the caller prints JSON instead
	}
	if a.Flags.Output == OutputTable {
		r.tabs = tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
		r.w = r.tabs
		fmt.Fprintln(r.w, strings.Join(header, "\t"))
	}
	return r
}

// Row adds a row to the table.
func (r *Table) Row(cells ...string) {
	if r.Err != nil {
		return
	}
	_, r.Err = fmt.Fprintln(r.w, strings.Join(cells, "\t"))
	r.pending++
	if r.pending%flushRows == 0 {
		r.Err = r.End()
	}
}

// End prints the buffered rows and returns the first write error.
func (r *Table) End() error {
	if r.Err != nil || r.tabs == nil {
		return r.Err
	}
	return r.tabs.Flush()
}

// EndList finishes printing a list. For JSON output it prints list under the given name. For other
// formats it flushes the table t, to which the caller must have added the same items.
func (a *App) EndList(t *Table, name string, list []Object) error {
	if a.IsJSON() {
		return a.PrintJSONList(name, list)
	}
	return t.End()
}

// PrintOutcome returns err if it is not nil. Otherwise it reports success, which prints {"ok":true}
// in JSON output and nothing in other formats.
func (a *App) PrintOutcome(err error) error {
	if err != nil || !a.IsJSON() {
		return err
	}
	return a.PrintJSON(Object{"ok": true})
}

// PrintSteps prints the result of a command, followed by the steps that remain.
func (a *App) PrintSteps(lines, next []string) error {
	if len(next) > 0 {
		lines = append(lines, "next: "+strings.Join(next, "\nthen: "))
	}
	_, err := fmt.Fprintln(a.Stdout, strings.Join(lines, "\n"))
	return err
}

// GrantObject returns the JSON form of a role on a prefix.
func (a *App) GrantObject(g clusterinfo.Grant) Object {
	o := Object{"role": g.Role.String()}
	a.Put(o, "prefix", []byte(g.Prefix))
	return o
}

// PrintDiagnostic is like PrintJSON, but prints to standard error.
func (a *App) PrintDiagnostic(o Object) {
	o["api_version"] = ApiVersion
	text, _ := EncodeJSON(o) // strings and numbers can always be encoded
	fmt.Fprintln(a.Stderr, text)
}

// PrintWarnings prints each warning on its own line of standard error.
func (a *App) PrintWarnings(warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(a.Stderr, "warning: "+w)
	}
}

// PrintConfigWarnings is like PrintWarnings, for the warnings about a configuration file.
func (a *App) PrintConfigWarnings(warnings []config.Warning) {
	for _, w := range warnings {
		fmt.Fprintln(a.Stderr, "warning: "+w.String())
	}
}
