package cli

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/mvccdump"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// maxEntryLine is the maximum length of an input line, in bytes. It allows for a value of the
// maximum size with every byte escaped.
const maxEntryLine = 64 << 20

func (a *app) loadCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "load [FILE]",
		Short: "Load entries from a backup or a dump",
		Long: `Store all entries from FILE or standard input in the cluster, and print their
number. The input is either a backup from "arakoon node backup", which must be an
uncompressed regular file, or a dump.

A dump is a text file with one entry per line: key, tab, value. Keys and values in
double quotes may contain escape sequences. The commands "range" and "prefix" write
a dump when given --limit 0 --output plain. So does "--dump-store FILE
-dump-values", which the OCaml Arakoon also supports. The last line of a dump gives
the number of entries, so a truncated dump is rejected.

Entries are sent in batches of about one megabyte, and --timeout applies to each
batch. Other keys in the cluster are not affected. If a load is interrupted, it is
safe to load the same file again.

If the input contains etcd keys and leases, they are loaded after all other keys.
The cluster must not have any etcd keys or leases yet. Loading them requires the
admin role and enables the revisions feature. Keys keep their revisions, but their
history is not restored, and new revisions are higher than all revisions of the old
cluster. The cluster rejects etcd clients until the last key is loaded.`,
		Example: `  arakoon load /backup/ricky-1.db
  arakoon range --config old.ini --limit 0 --output plain > all.tsv
  arakoon load --config new.ini all.tsv`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || args[0] == "-" {
				return a.load(cmd.Context(), "standard input", a.input(), func(int) {})
			}
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer func() { _ = f.Close() }() // opened read-only
			var begin [8]byte
			// ReadAt fails on a pipe, so piped input is always treated as a text dump.
			if n, _ := f.ReadAt(begin[:], 0); tree.HasMagic(begin[:n]) {
				return a.load(cmd.Context(), args[0], a.dumpOfStore(args[0]), func(int) {})
			}
			if err := checkDumpComplete(f); err != nil {
				return fmt.Errorf("%s: %w; nothing was stored", args[0], err)
			}
			return a.load(cmd.Context(), args[0], f, a.readProgress(f))
		},
	}
}

// dumpOfStore returns a reader that yields the store file at path in the format of --dump-store
// -dump-values.
func (a *app) dumpOfStore(path string) io.Reader {
	r, w := io.Pipe()
	go func() {
		f, err := a.openStore([]string{path}, "")
		if err == nil {
			defer f.Close()
			text := bufio.NewWriter(w)
			err = errors.Join(dumpAsArakoon(text, a.stderr, f, true), text.Flush())
		}
		if errors.Is(err, errIntegrity) { // the dump's trailer reports the corruption
			err = nil
		}
		_ = w.CloseWithError(err) // always returns nil
	}()
	return r
}

// readProgress returns a function that displays how many bytes of f have been read.
func (a *app) readProgress(f *os.File) func(done int) {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return func(int) {}
	}
	report := a.progress("MiB", 1<<20)
	return func(done int) { report(done, int(info.Size())) }
}

// rejectBinaryInput returns an error with advice if the input is compressed data or a backup
// instead of a text dump.
func rejectBinaryInput(in *bufio.Reader) error {
	// The error can be ignored here, because the next read reports it again.
	begin, _ := in.Peek(8)
	for magic, unpack := range map[string]string{"\x1f\x8b": "gunzip", "(\xb5/\xfd": "unzstd", "\xfd7zXZ": "unxz", "BZh91AY&": "bunzip2"} {
		if bytes.HasPrefix(begin, []byte(magic)) {
			return fmt.Errorf("the input is compressed: decompress it with %s first", unpack)
		}
	}
	if tree.HasMagic(begin) {
		return errors.New("a backup cannot be read from a pipe: write it to a file and load the file")
	}
	return nil
}

// load reads a dump from in and stores its entries in the cluster. name identifies the input in
// messages, and progress is called with the number of bytes read so far.
func (a *app) load(ctx context.Context, name string, in io.Reader, progress func(read int)) error {
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	c, err := a.newClient(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a close error does not affect the result
	l := &loader{Writer: bulk.Writer{Client: c, Timeout: a.flags.timeout}, a: a}
	l.etcd = mvccdump.Loader{Send: l.sendPart, Now: time.Now()}
	defer l.reportEtcd()
	text := bufio.NewReader(in)
	if err := rejectBinaryInput(text); err != nil {
		return fmt.Errorf("%s: %w; nothing was stored", name, err)
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxEntryLine)
	lines.Split(scanCompleteLines)
	read := 0
	n := 1
	for ; lines.Scan(); n++ {
		read += len(lines.Bytes()) + 1
		if err := l.addLine(ctx, lines.Text()); err != nil {
			return fmt.Errorf("%s:%d: %w; %d entries were stored", name, n, err, l.Stored)
		}
		progress(read)
	}
	if err := lines.Err(); err != nil {
		if errors.Is(err, bufio.ErrTooLong) {
			err = fmt.Errorf("the line exceeds the maximum length of %s", size(maxEntryLine))
		}
		return fmt.Errorf("%s:%d: %w; %d entries were stored", name, n, err, l.Stored)
	}
	err = l.Flush(ctx)
	if err == nil && l.dump.inside {
		err = errTruncatedDump
	} else if err == nil {
		err = l.etcd.Finish(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w; %d entries were stored", name, err, l.Stored)
	}
	if warning := l.dump.finalWarning(); warning != "" {
		fmt.Fprintf(a.stderr, "warning: %s: %s\n", name, warning)
	}
	if a.isJSON() {
		err = a.json(object{"stored": l.Stored})
	} else {
		_, err = fmt.Fprintln(a.stdout, l.Stored)
	}
	if err == nil && l.dump.damaged {
		err = &silentError{errIntegrity}
	}
	return err
}

// scanCompleteLines is like bufio.ScanLines, but returns an error if the last line has no newline.
// Otherwise a value that was cut off in a truncated file would be stored as if it were complete.
func scanCompleteLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if atEOF && len(data) > 0 && !bytes.Contains(data, []byte("\n")) {
		return 0, nil, errors.New("the file is truncated: its last line does not end with a newline")
	}
	return bufio.ScanLines(data, atEOF)
}

// loader parses the lines of a dump and stores their entries in the cluster.
type loader struct {
	bulk.Writer
	a    *app
	dump dumpReader
	etcd mvccdump.Loader
}

// sendPart sends one chunk of the dumped MVCC store (the etcd key space) to the cluster. It first
// flushes the buffered ordinary keys, so that they are stored even if the cluster rejects the
// chunk.
func (l *loader) sendPart(ctx context.Context, part []byte) error {
	if err := l.Flush(ctx); err != nil {
		return err
	}
	return l.UserFunction(ctx, kvstore.RestoreFunction, part)
}

func (l *loader) reportEtcd() {
	switch e := &l.etcd; {
	case e.Unfinished():
		fmt.Fprintln(l.a.stderr, "warning: the cluster rejects etcd clients until a load completes. Next: load the whole file again")
	case e.Finished():
		fmt.Fprintf(l.a.stderr, "restored the etcd key space: %d keys, %d leases; revisions continue above %d\n", e.Keys, e.Leases, e.Revision())
	}
}

// dumpHead matches the metadata lines that --dump-store prints before the entries.
var dumpHead = regexp.MustCompile(`^(i|master|routing|interval|cluster_id) ?:[^\t]*$`)

func (l *loader) addLine(ctx context.Context, line string) error {
	if l.Added() == 0 && dumpHead.MatchString(line) {
		return nil
	}
	if delimiter, err := l.dump.trackLine(l.a, line); delimiter {
		return err
	}
	if mvccdump.IsLine(line) {
		return l.etcd.ReadLine(ctx, line)
	}
	k, v, found := strings.Cut(line, "\t")
	if !found {
		return &usageError{"no tab between key and value; write the entries with --output plain"}
	}
	key, err := l.a.parseWord(k)
	if err != nil {
		return err
	}
	value, err := l.a.parseWord(v)
	if err != nil {
		return err
	}
	return l.Set(ctx, string(key), value)
}

// parseWord decodes a key or value that was written by app.show or by the OCaml Arakoon's
// --dump-store.
func (a *app) parseWord(s string) ([]byte, error) {
	if a.flags.hex || a.flags.base64 || !strings.HasPrefix(s, `"`) {
		return a.argument(s)
	}
	b, ok := ocaml.Unquote(s)
	if !ok {
		return nil, &usageError{fmt.Sprintf("%.40s: unterminated quoted string or invalid escape sequence", s)}
	}
	return b, nil
}
