package dump

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/mvccdump"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
)

// maxEntryLine is the maximum length of an input line, in bytes. It allows for a value of the
// maximum size with every byte escaped.
const maxEntryLine = 64 << 20

// errTruncatedDump is returned for a dump that has a header but no trailer.
var errTruncatedDump = errors.New("the dump is truncated: its last line is missing. Next: create the dump again, " +
	"or load the partial data by removing the line that begins with " + Begin)

// dumpHead matches the metadata lines that --dump-store prints before the entries.
var dumpHead = regexp.MustCompile(`^(i|master|routing|interval|cluster_id) ?:[^\t]*$`)

// dumpScopeLine matches the line that NewPrefixWriter writes.
var dumpScopeLine = regexp.MustCompile(`^` + ScopeBegin + `(native|etcd) keys (with prefix|equal to) (".*")$`)

// Entry is one key of a dump.
type Entry struct {
	Etcd   bool
	Leased bool // the key was attached to a lease
	Key    string
	Value  []byte
}

// Reader parses one or more concatenated dumps, and checks that they are complete.
type Reader struct {
	Encoding term.Encoding // of keys and values; each header replaces it
	Visit    func(Entry) error

	Dumps    int     // number of headers
	Scopes   []Scope // scopes that the dumps record
	Warning  string  // reason why the input may be incomplete, if any
	Damaged  bool    // set if a dump was taken from a corrupt store
	sawEntry bool
	inside   bool // true between a header and its trailer
	entries  int  // number of entries since the header
}

// Read calls d.Visit for each key in the input. name identifies the input in errors. An error from
// d.Visit is returned with the number of the line.
func (d *Reader) Read(name string, in io.Reader) error {
	text := bufio.NewReader(in)
	if err := rejectBinaryInput(text); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxEntryLine)
	lines.Split(scanCompleteLines)
	n := 1
	for ; lines.Scan(); n++ {
		if err := d.readLine(lines.Text()); err != nil {
			return fmt.Errorf("%s:%d: %w", name, n, err)
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("%s:%d: the line exceeds the maximum length of %s", name, n, term.FormatSize(maxEntryLine))
	case err != nil:
		return fmt.Errorf("%s:%d: %w", name, n, err)
	case d.inside:
		return fmt.Errorf("%s: %w", name, errTruncatedDump)
	case n == 1:
		return fmt.Errorf("%s: the input is empty, but even a dump without entries has a header and a trailer", name)
	}
	return nil
}

func (d *Reader) readLine(line string) error {
	if !strings.Contains(line, "\t") {
		if handled, err := d.readFrame(line); handled {
			return err
		}
	}
	d.sawEntry = true
	d.entries++
	if !d.inside {
		d.Warning = "the input has no dump header and trailer, so it may be incomplete " +
			"(written by the OCaml Arakoon, an excerpt, or truncated)"
	}
	if mvccdump.IsLine(line) {
		e, isKey, err := mvccdump.Parse(line)
		if !isKey {
			return err
		}
		return d.Visit(Entry{Etcd: true, Leased: e.Lease != 0, Key: e.Key, Value: e.Value})
	}
	k, v, found := strings.Cut(line, "\t")
	if !found {
		return term.UsageErrorf("no tab between key and value; write the entries with --output plain")
	}
	key, err := d.parseWord(k)
	if err != nil {
		return err
	}
	value, err := d.parseWord(v)
	if err != nil {
		return err
	}
	return d.Visit(Entry{Key: string(key), Value: value})
}

// readFrame processes a line that is not an entry, and reports whether the line is of that kind.
func (d *Reader) readFrame(line string) (bool, error) {
	if form, found := strings.CutPrefix(line, Begin); found {
		return true, d.begin(form)
	}
	if end := dumpEnd.FindStringSubmatch(line); end != nil {
		return true, d.end(end[1], strings.TrimPrefix(end[2], "; "))
	}
	if scope := dumpScopeLine.FindStringSubmatch(line); scope != nil {
		prefix, err := strconv.Unquote(scope[3])
		if err != nil {
			return true, term.UsageErrorf("the prefix of the dump is not a valid quoted string")
		}
		d.Scopes = append(d.Scopes, Scope{Etcd: scope[1] == "etcd", Prefix: prefix, Single: scope[2] == "equal to"})
		return true, nil
	}
	return !d.sawEntry && dumpHead.MatchString(line), nil
}

func (d *Reader) begin(form string) error {
	if d.inside {
		return errTruncatedDump
	}
	d.Dumps++
	d.inside = true
	d.entries = 0
	d.Encoding.Hex = form == " hex"
	d.Encoding.Base64 = form == " base64"
	return nil
}

func (d *Reader) end(count, missing string) error {
	if n, err := strconv.Atoi(count); err != nil || !d.inside || n != d.entries {
		return fmt.Errorf("the dump should have %s entries but has %d. Next: create the dump again, or load the partial data by removing its first and last lines", count, d.entries)
	}
	d.inside = false
	if missing != "" {
		d.Warning = missing
		d.Damaged = true
	}
	return nil
}

// rejectBinaryInput returns an error with advice if the input is compressed data or a backup
// instead of a text dump.
func rejectBinaryInput(in *bufio.Reader) error {
	// The error can be ignored here, because the next read reports it again.
	begin, _ := in.Peek(etcdsnapshot.MagicSize)
	for magic, unpack := range map[string]string{"\x1f\x8b": "gunzip", "(\xb5/\xfd": "unzstd", "\xfd7zXZ": "unxz", "BZh91AY&": "bunzip2"} {
		if bytes.HasPrefix(begin, []byte(magic)) {
			return fmt.Errorf("the input is compressed: decompress it with %s first", unpack)
		}
	}
	if etcdsnapshot.HasMagic(begin) {
		return datafile.EtcdSnapshotRefusal("the input")
	}
	if tree.HasMagic(begin) || archive.IsBackup(begin) {
		return errors.New("a backup cannot be read from a pipe: write it to a file and load the file")
	}
	return nil
}

// scanCompleteLines is like bufio.ScanLines, but returns an error if the last line has no newline.
// Otherwise a value that was cut off in a truncated file would be stored as if it were complete.
func scanCompleteLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if atEOF && len(data) > 0 && !bytes.Contains(data, []byte("\n")) {
		return 0, nil, errors.New("the file is truncated: its last line does not end with a newline")
	}
	return bufio.ScanLines(data, atEOF)
}

// parseWord decodes a key or value that was written by term.App.Show or by the OCaml Arakoon's
// --dump-store.
func (d *Reader) parseWord(s string) ([]byte, error) {
	if d.Encoding.Hex || d.Encoding.Base64 || !strings.HasPrefix(s, `"`) {
		return d.Encoding.Decode(s)
	}
	b, ok := ocaml.Unquote(s)
	if !ok {
		return nil, term.UsageErrorf("%.40s: unterminated quoted string or invalid escape sequence", s)
	}
	return b, nil
}
