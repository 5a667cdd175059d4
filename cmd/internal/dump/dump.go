package dump

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/mvccdump"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Begin is the prefix of the header line of a dump. A dump is the text format that the load
// command reads.
//
// The header also names the encoding of keys and values if it is hex or base64. Each following line
// holds one entry: key, tab, value. The contents of the MVCC store, if any, come after the ordinary
// keys (see package mvccdump). A trailer line gives the total number of entries, which makes
// truncation detectable. In a dump of one prefix, a line after the header records the scope.
const Begin = datafile.DumpBegin

// A Scope is a prefix in one key space. A dump that records a scope contains every key with
// that prefix and no other key, which allows "load --prune" to delete the keys that it lacks.
type Scope struct {
	Etcd   bool // true for the etcd key space, false for the native one
	Prefix string
	Single bool // the scope is only the key that equals Prefix
}

// Contains reports whether the key of e is in the scope.
func (s Scope) Contains(e Entry) bool {
	return e.Etcd == s.Etcd && (e.Key == s.Prefix || !s.Single && strings.HasPrefix(e.Key, s.Prefix))
}

// ScopeBegin is the prefix of the line that records a Scope.
const ScopeBegin = "# all "

// String returns a description such as: etcd keys with prefix "a/".
func (s Scope) String() string {
	space := "native"
	if s.Etcd {
		space = "etcd"
	}
	if s.Single {
		return fmt.Sprintf("%s keys equal to %q", space, s.Prefix)
	}
	return fmt.Sprintf("%s keys with prefix %q", space, s.Prefix)
}

var dumpEnd = regexp.MustCompile(`^# end of dump, (\d+) entries(; [^\t]*)?$`)

// Writer writes the entries and the trailer of a dump.
type Writer struct {
	w       io.Writer
	show    func([]byte) string // encodes a key or value
	entries int
}

// NewWriter writes a dump header to w and returns a writer for the entries. The flags --hex and
// --base64 select the encoding.
func NewWriter(a *term.App, w io.Writer) (*Writer, error) {
	form := ""
	switch {
	case a.Flags.Hex:
		form = " hex"
	case a.Flags.Base64:
		form = " base64"
	}
	_, err := fmt.Fprintln(w, Begin+form)
	return &Writer{w: w, show: a.Show}, err
}

// NewPrefixWriter is like NewWriter, but also records the scope. The caller must write every key in the
// scope, with Entry for the native key space and with EtcdEntry for the etcd key space.
func NewPrefixWriter(a *term.App, w io.Writer, scope Scope) (*Writer, error) {
	d, err := NewWriter(a, w)
	if err != nil {
		return nil, err
	}
	_, err = fmt.Fprintln(w, ScopeBegin+scope.String())
	return d, err
}

// EtcdEntry writes a key of the etcd key space.
func (d *Writer) EtcdEntry(e mvcc.Entry) error {
	d.entries++
	_, err := fmt.Fprintln(d.w, mvccdump.KeyLine(e))
	return err
}

// Entry writes a key of the native key space.
func (d *Writer) Entry(key, value []byte) error {
	d.entries++
	_, err := fmt.Fprintf(d.w, "%s\t%s\n", d.show(key), d.show(value))
	return err
}

// WriteMVCC writes the contents of the MVCC store to the dump.
func (d *Writer) WriteMVCC(walk mvcc.Walk) error {
	return mvccdump.Write(walk, func(line string) error {
		d.entries++
		_, err := fmt.Fprintln(d.w, line)
		return err
	})
}

// End writes the trailer, which marks the dump as complete, so it must not be called after an
// error. missing describes any entries that could not be read, or is empty.
func (d *Writer) End(missing string) error {
	if missing != "" {
		missing = "; " + missing
	}
	_, err := fmt.Fprintf(d.w, "# end of dump, %d entries%s\n", d.entries, missing)
	return err
}
