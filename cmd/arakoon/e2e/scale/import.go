package scale

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocaml/ocamltest"
)

// importTrial gives the same keys to new clusters of three: as a log of the OCaml Arakoon to import, and
// as a dump to load.
type importTrial struct {
	*bench
	entries, valueBytes int
	measured            []string
}

func importLog(f *flag.FlagSet) func(ctx context.Context, b *bench) error {
	var t importTrial
	f.IntVar(&t.entries, "entries", 1_000_000, "entries of the log; each sets a key of its own, in random order")
	f.IntVar(&t.valueBytes, "value", 100, "bytes of a value")
	return func(ctx context.Context, b *bench) error {
		t.bench = b
		return t.run(ctx)
	}
}

func (t *importTrial) run(ctx context.Context) error {
	old, dump := filepath.Join(t.Dir, "old"), filepath.Join(t.Dir, "dump.tsv")
	if err := errors.Join(t.writeLog(old), t.writeDump(dump)); err != nil {
		return err
	}
	if err := t.timed(ctx, "check", "import", old); err != nil {
		return err
	}
	digest, err := t.fill(ctx, "load", true, "load", dump, "--config")
	if err != nil {
		return err
	}
	for _, way := range []string{"import", "import_stopped"} {
		got, err := t.fill(ctx, way, way == "import", "import", old, "--into")
		if err != nil {
			return err
		}
		if got != digest {
			return fmt.Errorf("the content digest is %s after %s, and %s after load", got, way, digest)
		}
	}
	t.more = fmt.Sprintf("entries=%d %s digests=equal ", t.entries, strings.Join(t.measured, " "))
	return nil
}

func (t *importTrial) entry(n int) (key, value string) {
	return fmt.Sprintf("key/%012d", n), fmt.Sprintf("%0*d", t.valueBytes, n)
}

// writeLog writes files of 50,000 entries, all but the last as archives, as a node has them by default.
func (t *importTrial) writeLog(dir string) error {
	const perFile, blockBytes = 50_000, 2 << 20
	err := os.Mkdir(dir, 0o755)
	var entries [][]byte
	for instance, n := range t.rng().Perm(t.entries) {
		entries = append(entries, ocamltest.Entry(int64(instance), ocamltest.Value(ocamltest.Set(t.entry(n)))))
		name := fmt.Sprintf("%03d.tlx", instance/perFile)
		if instance == t.entries-1 {
			name = fmt.Sprintf("%03d.tlog", instance/perFile)
		} else if len(entries) < perFile {
			continue
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), ocamltest.File(name, 1+blockBytes/len(entries[0]), entries...), 0o644))
		entries = nil
	}
	return err
}

func (t *importTrial) writeDump(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	for n := range t.entries {
		key, value := t.entry(n)
		fmt.Fprintf(w, "%q\t%q\n", key, value)
	}
	return errors.Join(w.Flush(), f.Close())
}

// fill runs a command whose last argument is the file of a new cluster, and returns that cluster's content digest.
func (t *importTrial) fill(ctx context.Context, name string, running bool, args ...string) (digest string, err error) {
	c, err := t.open(name, localcluster.Options{})
	if err == nil && running {
		_, err = harness.Up(ctx, c)
	}
	if err == nil {
		err = t.timed(ctx, name, append(args, c.ConfigPath())...)
	}
	if err != nil {
		return "", err
	}
	master, err := harness.Up(ctx, c)
	if err != nil {
		return "", err
	}
	page, err := c.Status(ctx, master)
	return page.ContentDigest, errors.Join(err, down(c))
}

// timed runs the binary, and notes its time and the most memory that it had.
func (t *importTrial) timed(ctx context.Context, name string, args ...string) error {
	t.say("arakoon %s", strings.Join(args, " "))
	cmd, start := exec.CommandContext(ctx, t.Binary, args...), time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, bytes.TrimSpace(out))
	}
	kib := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	t.measured = append(t.measured, fmt.Sprintf("%s_s=%.1f %[1]s_mib=%[3]d", name, time.Since(start).Seconds(), kib>>10))
	return nil
}
