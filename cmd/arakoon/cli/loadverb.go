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

// maxEntryLine bounds a line of load: a value at its limit, every byte of it escaped.
const maxEntryLine = 64 << 20

func (a *app) loadVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "load [FILE]",
		Short: "store the entries of a backup or of another cluster",
		Long: `Store all entries in FILE, or on standard input, and print how many they were. FILE is
what node backup has saved, unpacked and no pipe, or a dump: a text with one entry per
line, key, tab, value; what stands in double quotes has escapes. That is how range and
prefix print them with --limit 0 --output plain, cluster prove with --dump, and
--dump-store with -dump-values, also that of the OCaml Arakoon. The last line says how
many entries there are: a dump that was cut short is refused.

Entries are sent about a megabyte at a time. What the cluster holds besides stays. If
it ends early, load the same file again: what was stored is stored once more.
--timeout counts for each megabyte.

The keys and leases of etcd's clients follow the plain entries, into a cluster that has
none. That needs the role admin, and enables the feature revisions. The keys keep their
revisions, history is gone, and the cluster goes on at a revision above all of the old
one. It refuses etcd's clients until the last key is there.`,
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
			defer func() { _ = f.Close() }() // it was only read
			var begin [8]byte
			if n, _ := f.ReadAt(begin[:], 0); tree.HasMagic(begin[:n]) { // a pipe can't be a store
				return a.load(cmd.Context(), args[0], a.dumpOfStore(args[0]), func(int) {})
			}
			if err := checkWhole(f); err != nil {
				return fmt.Errorf("%s: %w; nothing is stored", args[0], err)
			}
			return a.load(cmd.Context(), args[0], f, a.readProgress(f))
		},
	}
}

// dumpOfStore is the dump of a store's file, as --dump-store prints it.
func (a *app) dumpOfStore(path string) io.Reader {
	r, w := io.Pipe()
	go func() {
		f, err := a.openStore([]string{path}, "")
		if err == nil {
			defer f.Close()
			text := bufio.NewWriter(w)
			err = errors.Join(dumpAsArakoon(text, a.stderr, f, true), text.Flush())
		}
		if errors.Is(err, errIntegrity) { // the dump says so itself
			err = nil
		}
		_ = w.CloseWithError(err) // it never fails
	}()
	return r
}

// readProgress shows how much of a file has been read.
func (a *app) readProgress(f *os.File) func(done int) {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return func(int) {}
	}
	tell := a.progress("MiB", 1<<20)
	return func(done int) { tell(done, int(info.Size())) }
}

// refuseBinaryInput returns an error with advice if the input is compressed or a backup.
func refuseBinaryInput(in *bufio.Reader) error {
	begin, _ := in.Peek(8) // an error comes again when it is read
	for magic, unpack := range map[string]string{"\x1f\x8b": "gunzip", "(\xb5/\xfd": "unzstd", "\xfd7zXZ": "unxz", "BZh91AY&": "bunzip2"} {
		if bytes.HasPrefix(begin, []byte(magic)) {
			return fmt.Errorf("it is compressed: unpack it first (%s)", unpack)
		}
	}
	if tree.HasMagic(begin) {
		return errors.New("it is a backup, which can't be read from a pipe: write it to a file, and load that")
	}
	return nil
}

// load stores the entries that in has.
func (a *app) load(ctx context.Context, name string, in io.Reader, tell func(read int)) error {
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	c, err := a.newClient(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // every answer that counts has been read
	l := &loader{Writer: bulk.Writer{Client: c, Timeout: a.flags.timeout}, a: a}
	l.etcd = mvccdump.Loader{Send: l.sendPart, Now: time.Now()}
	defer l.reportEtcd()
	text := bufio.NewReader(in)
	if err := refuseBinaryInput(text); err != nil {
		return fmt.Errorf("%s: %w; nothing is stored", name, err)
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxEntryLine)
	lines.Split(wholeLines)
	read := 0
	n := 1
	for ; lines.Scan(); n++ {
		read += len(lines.Bytes()) + 1
		if err := l.addLine(ctx, lines.Text()); err != nil {
			return fmt.Errorf("%s:%d: %w; %d entries are stored", name, n, err, l.Stored)
		}
		tell(read)
	}
	if err := lines.Err(); err != nil {
		if errors.Is(err, bufio.ErrTooLong) {
			err = fmt.Errorf("the line is longer than %s, so it is no entry", size(maxEntryLine))
		}
		return fmt.Errorf("%s:%d: %w; %d entries are stored", name, n, err, l.Stored)
	}
	err = l.Flush(ctx)
	if err == nil && l.dump.inside {
		err = errTruncatedDump
	} else if err == nil {
		err = l.etcd.Finish(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w; %d entries are stored", name, err, l.Stored)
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

// wholeLines is bufio.ScanLines, but a last line without an end is an error: what is
// left of a value in a file that was cut short looks like a value.
func wholeLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if atEOF && len(data) > 0 && !bytes.Contains(data, []byte("\n")) {
		return 0, nil, errors.New("the last line has no end: the file was cut short")
	}
	return bufio.ScanLines(data, atEOF)
}

// loader stores the entries that lines have.
type loader struct {
	bulk.Writer
	a    *app
	dump dumpReader
	etcd mvccdump.Loader
}

// sendPart stores the plain entries first, so that they don't depend on whether etcd's keys are refused.
func (l *loader) sendPart(ctx context.Context, part []byte) error {
	if err := l.Flush(ctx); err != nil {
		return err
	}
	return l.UserFunction(ctx, kvstore.RestoreFunction, part)
}

func (l *loader) reportEtcd() {
	switch e := &l.etcd; {
	case e.Unfinished():
		fmt.Fprintln(l.a.stderr, "warning: the cluster refuses etcd's clients until a load has finished. Next: load all of it again")
	case e.Finished():
		fmt.Fprintf(l.a.stderr, "restored for etcd's clients: %d keys, %d leases; revisions go on above %d\n", e.Keys, e.Leases, e.Revision())
	}
}

// dumpHead is what --dump-store prints before the entries.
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

// parseWord reads a key or value as show and Arakoon's --dump-store write it.
func (a *app) parseWord(s string) ([]byte, error) {
	if a.flags.hex || a.flags.base64 || !strings.HasPrefix(s, `"`) {
		return a.argument(s)
	}
	b, ok := ocaml.Unquote(s)
	if !ok {
		return nil, &usageError{fmt.Sprintf("%.40s: a word in double quotes doesn't end, or has a wrong escape", s)}
	}
	return b, nil
}
