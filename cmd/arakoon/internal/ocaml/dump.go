package ocaml

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// maxDumpLine bounds a line of a dump: the largest update of the OCaml Arakoon, every byte of it escaped.
const maxDumpLine = 2 * MaxEntryBytes

// The lines before the entries.
var (
	counterLine = regexp.MustCompile(`^i: (?:None|Some \("(\d{1,18})"\))$`)
	headLine    = regexp.MustCompile(`^(master|routing|interval|cluster_id) ?: (.*)$`)
	clusterID   = regexp.MustCompile(`^Some \("(.*)"\)$`)
)

// ReadDump is ReadStore for what --dump-store prints with -dump-values. No line says that a dump is
// whole, so one that was cut between two lines isn't noticed.
func ReadDump(name string, r io.Reader, visit func(key, value []byte) error) (Store, error) {
	d := dumpReader{place: Place{File: name}, visit: visit, store: Store{IsDump: true}}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxDumpLine)
	lines.Split(wholeLine)
	for lines.Scan() {
		if err := d.line(strings.TrimRight(lines.Text(), "\r\n")); err != nil {
			return Store{}, err
		}
		d.place.Offset += int64(len(lines.Bytes()))
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return Store{}, d.place.damage("the line is longer than %d MiB", maxDumpLine>>20)
	case err != nil:
		return Store{}, d.place.unreadable("a line", err)
	case d.place.Offset == 0:
		return Store{}, d.place.damage("it is empty")
	}
	return d.store, nil
}

// wholeLine splits lines with their ends. One without an end was cut short.
func wholeLine(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data, '\n'); end >= 0 {
		return end + 1, data[:end+1], nil
	}
	if atEOF && len(data) > 0 {
		return 0, nil, io.ErrUnexpectedEOF
	}
	return 0, nil, nil
}

type dumpReader struct {
	place   Place
	visit   func(key, value []byte) error
	store   Store
	entries bool // they have begun
}

func (d *dumpReader) line(line string) error {
	if d.place.Offset == 0 {
		return d.counter(line)
	}
	if !d.entries && d.head(line) {
		return nil
	}
	d.entries = true
	k, v, _ := strings.Cut(line, "\t")
	key, keyOK := Unquote(k)
	value, valueOK := Unquote(v)
	if !keyOK || !valueOK {
		return d.place.damage("%.40q is not a key and a value in double quotes, with a tab between them", line)
	}
	return d.visit(key, value)
}

func (d *dumpReader) counter(line string) error {
	match := counterLine.FindStringSubmatch(line)
	if match == nil {
		return d.place.damage("it begins with %.20q, so it is neither a store of the OCaml Arakoon nor a dump of one", line)
	}
	if last, err := strconv.ParseInt(match[1], 10, 64); err == nil {
		d.store.Next = last + 1
	}
	return nil
}

// head reports whether the line is one of those before the entries.
func (d *dumpReader) head(line string) bool {
	match := headLine.FindStringSubmatch(line)
	if match == nil {
		return false
	}
	switch name, text := match[1], match[2]; name {
	case "cluster_id":
		d.store.ClusterID = clusterID.ReplaceAllString(text, "$1")
		if d.store.ClusterID == text {
			d.store.ClusterID = ""
		}
	case "routing", "interval":
		d.store.Nursery = d.store.Nursery || text != "--" && text != "{(_,_),(_,_)}"
	}
	return true
}
