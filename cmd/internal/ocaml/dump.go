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

// maxDumpLine is the maximum length of a dump line. It allows for the largest update of the OCaml
// Arakoon with every byte escaped.
const maxDumpLine = 2 * MaxEntryBytes

// These patterns match the header lines that precede the entries in a dump.
var (
	counterLine = regexp.MustCompile(`^i: (?:None|Some \("(\d{1,18})"\))$`)
	headLine    = regexp.MustCompile(`^(master|routing|interval|cluster_id) ?: (.*)$`)
	clusterID   = regexp.MustCompile(`^Some \("(.*)"\)$`)
)

// ReadDump is like [ReadStore], but reads the output of --dump-store with -dump-values. The format
// has no end marker, so truncation at a line boundary cannot be detected.
func ReadDump(name string, r io.Reader, visit func(key, value []byte) error) (Store, error) {
	d := dumpReader{pos: Position{File: name}, visit: visit, store: Store{IsDump: true}}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxDumpLine)
	lines.Split(scanFullLines)
	for lines.Scan() {
		if err := d.line(strings.TrimRight(lines.Text(), "\r\n")); err != nil {
			return Store{}, err
		}
		d.pos.Offset += int64(len(lines.Bytes()))
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return Store{}, d.pos.corrupt("the line is longer than %d MiB", maxDumpLine>>20)
	case err != nil:
		return Store{}, d.pos.unreadable("a line", err)
	case d.pos.Offset == 0:
		return Store{}, d.pos.corrupt("the input is empty")
	}
	return d.store, nil
}

// scanFullLines is a bufio.SplitFunc that keeps line terminators. It reports an unterminated last
// line as io.ErrUnexpectedEOF.
func scanFullLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data, '\n'); end >= 0 {
		return end + 1, data[:end+1], nil
	}
	if atEOF && len(data) > 0 {
		return 0, nil, io.ErrUnexpectedEOF
	}
	return 0, nil, nil
}

type dumpReader struct {
	pos     Position
	visit   func(key, value []byte) error
	store   Store
	entries bool // true once the header lines have been read
}

func (d *dumpReader) line(line string) error {
	if d.pos.Offset == 0 {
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
		return d.pos.corrupt("%.40q is not a double-quoted key and value separated by a tab", line)
	}
	return d.visit(key, value)
}

func (d *dumpReader) counter(line string) error {
	match := counterLine.FindStringSubmatch(line)
	if match == nil {
		return d.pos.corrupt("the input begins with %.20q, so it is neither a store of the OCaml Arakoon nor a dump of one", line)
	}
	if last, err := strconv.ParseInt(match[1], 10, 64); err == nil {
		d.store.Next = last + 1
	}
	return nil
}

// head parses a header line. It returns false if line is not a header line.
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
