package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/mvccdump"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A dump is what load reads: one line per entry, key, tab, value. The line before the
// entries says so, and in which form keys and values are; the line behind them says how
// many they were. So a dump that was cut short is told from a whole one. The lines of package
// mvccdump follow the plain entries, and count as entries.
const dumpBegin = "# arakoon dump"

var dumpEnd = regexp.MustCompile(`^# end of dump, (\d+) entries(; [^\t]*)?$`)

// dumpWriter writes a dump.
type dumpWriter struct {
	w       io.Writer
	show    func([]byte) string // writes a key or value
	entries int
}

// newDump begins a dump whose keys and values are as the flags want them.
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

func (d *dumpWriter) entry(key, value []byte) error {
	d.entries++
	_, err := fmt.Fprintf(d.w, "%s\t%s\n", d.show(key), d.show(value))
	return err
}

// revisedKeys writes the lines for etcd's keys. Half of a restore must not pass for all of them.
func (d *dumpWriter) revisedKeys(warnings io.Writer, walk mvcc.Walk) error {
	err := mvccdump.Write(walk, func(line string) error {
		d.entries++
		_, err := fmt.Fprintln(d.w, line)
		return err
	})
	if errors.Is(err, mvcc.ErrRestoring) {
		_, err = fmt.Fprintln(warnings, "warning: the keys of etcd's clients are left out: their restore into this store had not finished")
	}
	return err
}

// end writes the last line, which marks the dump as whole, so it must not follow an error. missing
// describes entries that were unreadable; "" if there were none.
func (d *dumpWriter) end(missing string) error {
	if missing != "" {
		missing = "; " + missing
	}
	_, err := fmt.Fprintf(d.w, "# end of dump, %d entries%s\n", d.entries, missing)
	return err
}

// errTruncatedDump is a dump that ends before its last line.
var errTruncatedDump = errors.New("the dump was cut short: its last line is missing; make it anew, or, to load what there is, remove the line that begins with " + dumpBegin)

// dumpReader follows a dump from line to line.
type dumpReader struct {
	sawLine bool   // trackLine has been called
	inside  bool   // between the first and the last line
	entries int    // since the first line
	warning string // why the input may be incomplete; "": no reason so far
	damaged bool   // the dump was made from a damaged store
}

// finalWarning says why the input, now read to its end, may be incomplete; "" if it is complete.
func (d *dumpReader) finalWarning() string {
	if !d.sawLine {
		return "it is empty; even a dump without entries has two lines"
	}
	return d.warning
}

// trackLine counts a line, and reports whether it begins or ends a dump; any other line is an
// entry.
func (d *dumpReader) trackLine(a *app, line string) (bool, error) {
	d.sawLine = true
	if form, found := strings.CutPrefix(line, dumpBegin); found && !strings.Contains(line, "\t") {
		if d.inside {
			return true, errTruncatedDump
		}
		d.inside = true
		d.entries = 0
		a.flags.hex = form == " hex"
		a.flags.base64 = form == " base64"
		return true, nil
	}
	end := dumpEnd.FindStringSubmatch(line)
	if end == nil {
		d.entries++
		if !d.inside {
			d.warning = "no line says that this is all of it: it is from an older version, or a part, or was cut short"
		}
		return false, nil
	}
	if n, err := strconv.Atoi(end[1]); err != nil || !d.inside || n != d.entries {
		return true, fmt.Errorf("the dump had %s entries, and %d are here; make it anew, or, to load what there is, remove its first and its last line", end[1], d.entries)
	}
	d.inside = false
	if missing := strings.TrimPrefix(end[2], "; "); missing != "" {
		d.warning = missing
		d.damaged = true
	}
	return true, nil
}

// checkWhole refuses a file that begins as a dump and doesn't end as one, before anything
// of it is stored.
func checkWhole(f *os.File) error {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err // a pipe shows its end when it is there
	}
	const enough = 4096 // --dump-store has some lines before the dump
	begin := make([]byte, min(info.Size(), enough))
	end := make([]byte, min(info.Size(), 100))
	if _, err := f.ReadAt(begin, 0); err != nil {
		return err
	}
	if _, err := f.ReadAt(end, info.Size()-int64(len(end))); err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSuffix(string(end), "\n"), "\n")
	if strings.Contains("\n"+string(begin), "\n"+dumpBegin) && !dumpEnd.MatchString(lines[len(lines)-1]) {
		return errTruncatedDump
	}
	return nil
}
