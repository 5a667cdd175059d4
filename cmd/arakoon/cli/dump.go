package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/mvccdump"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// dumpBegin is the prefix of the header line of a dump. A dump is the text format that the load
// command reads.
//
// The header also names the encoding of keys and values if it is hex or base64. Each following line
// holds one entry: key, tab, value. The contents of the MVCC store, if any, come after the ordinary
// keys (see package mvccdump). A trailer line gives the total number of entries, which makes
// truncation detectable. In a dump of one prefix, a line after the header records the scope.
const dumpBegin = "# arakoon dump"

// A dumpScope is a prefix in one key space. A dump that records a scope contains every key with
// that prefix and no other key, which allows "load --prune" to delete the keys that it lacks.
type dumpScope struct {
	etcd   bool // true for the etcd key space, false for the native one
	prefix string
	single bool // the scope is only the key that equals prefix
}

func (s dumpScope) contains(e dumpEntry) bool {
	return e.etcd == s.etcd && (e.key == s.prefix || !s.single && strings.HasPrefix(e.key, s.prefix))
}

// dumpScopeBegin is the prefix of the line that records a dumpScope.
const dumpScopeBegin = "# all "

// String returns a description such as: etcd keys with prefix "a/".
func (s dumpScope) String() string {
	space := "native"
	if s.etcd {
		space = "etcd"
	}
	if s.single {
		return fmt.Sprintf("%s keys equal to %q", space, s.prefix)
	}
	return fmt.Sprintf("%s keys with prefix %q", space, s.prefix)
}

var dumpEnd = regexp.MustCompile(`^# end of dump, (\d+) entries(; [^\t]*)?$`)

type dumpWriter struct {
	w       io.Writer
	show    func([]byte) string // encodes a key or value
	entries int
}

// newDump writes a dump header to w and returns a writer for the entries. The flags --hex and
// --base64 select the encoding.
func (a *app) newDump(w io.Writer) (*dumpWriter, error) {
	form := ""
	switch {
	case a.flags.hex:
		form = " hex"
	case a.flags.base64:
		form = " base64"
	}
	_, err := fmt.Fprintln(w, dumpBegin+form)
	return &dumpWriter{w: w, show: a.show}, err
}

// newPrefixDump is like newDump, but also records the scope. The caller must write every key in the
// scope, with entry for the native key space and with etcdEntry for the etcd key space.
func (a *app) newPrefixDump(w io.Writer, scope dumpScope) (*dumpWriter, error) {
	d, err := a.newDump(w)
	if err != nil {
		return nil, err
	}
	_, err = fmt.Fprintln(w, dumpScopeBegin+scope.String())
	return d, err
}

// etcdEntry writes a key of the etcd key space.
func (d *dumpWriter) etcdEntry(e mvcc.Entry) error {
	d.entries++
	_, err := fmt.Fprintln(d.w, mvccdump.KeyLine(e))
	return err
}

// entry writes a key of the native key space.
func (d *dumpWriter) entry(key, value []byte) error {
	d.entries++
	_, err := fmt.Fprintf(d.w, "%s\t%s\n", d.show(key), d.show(value))
	return err
}

// writeMVCC writes the contents of the MVCC store to the dump.
func (d *dumpWriter) writeMVCC(walk mvcc.Walk) error {
	return mvccdump.Write(walk, func(line string) error {
		d.entries++
		_, err := fmt.Fprintln(d.w, line)
		return err
	})
}

// end writes the trailer, which marks the dump as complete, so it must not be called after an
// error. missing describes any entries that could not be read, or is empty.
func (d *dumpWriter) end(missing string) error {
	if missing != "" {
		missing = "; " + missing
	}
	_, err := fmt.Fprintf(d.w, "# end of dump, %d entries%s\n", d.entries, missing)
	return err
}
