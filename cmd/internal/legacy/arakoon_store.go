package legacy

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// runArakoonStore runs a legacy action that reads a store file.
func runArakoonStore(a *term.App, call *Invocation) error {
	f, err := datafile.OpenStore(a, call.args, "")
	if err != nil {
		return err
	}
	defer f.Close()
	w := bufio.NewWriter(a.Stdout)
	switch call.action {
	case "--verify-db":
		err = verifyStore(a.Stderr, f)
	case "--inspect-store":
		err = inspectStore(w, f, call.left.Key, call.maxResults)
	default:
		err = dump.WriteStore(w, a.Stderr, f, call.dumpValues)
	}
	return errors.Join(err, w.Flush())
}

// userKeyPrefix is the prefix that the OCaml Arakoon's store adds to every client key.
const userKeyPrefix = "@"

// inspectStore implements --inspect-store. It prints up to limit records, starting at the key from.
// A negative limit prints all records.
func inspectStore(w io.Writer, f datafile.Store, from string, limit int) error {
	t, err := tree.Open(f, f.Name, tree.Options{})
	if err != nil {
		return err
	}
	defer func() { _ = t.Close() }() // opened read-only
	root := t.Root()
	defer root.Release()
	c := root.Cursor()
	at := c.SeekGE(strings.TrimPrefix(from, userKeyPrefix))
	for n := 0; at && n != limit; n, at = n+1, c.Next() {
		key, value := userKeyPrefix+string(c.Key()), string(c.Value())
		if c.Err() == nil {
			fmt.Fprintf(w, "%d: key=%s value=%s\n", n, command.Quote(key), command.Quote(value))
		}
	}
	if !at && c.Err() == nil {
		fmt.Fprintln(w, "Finished iterating over db")
	}
	return c.Err()
}

// setInStore implements --dev-set-store, which sets a key directly in a store file.
func setInStore(path, record, value string) error {
	key, found := strings.CutPrefix(record, userKeyPrefix)
	if !found {
		return fmt.Errorf("cannot set key %q: only client keys are supported, which must start with %q", record, userKeyPrefix)
	}
	_, err := os.Stat(path)
	if err := cmp.Or(err, safepath.CheckForRoot(path)); err != nil {
		return err
	}
	d, err := osdisk.New(filepath.Dir(path))
	if err != nil {
		return err
	}
	lock, err := d.Lock(".")
	if err != nil {
		return fmt.Errorf("cannot lock the store directory: %w. Next: stop the node that is using it", err)
	}
	return errors.Join(kvstore.SetInFile(d, filepath.Base(path), key, []byte(value)), lock.Unlock())
}

// runArakoonLog runs a legacy action on a log file.
//
// In the OCaml Arakoon, some of these actions repair the log for the next startup. Here they only
// read and check the file, but still succeed, so that existing repair scripts keep working.
func runArakoonLog(a *term.App, call *Invocation) error {
	d, err := offline.Open(filepath.Dir(call.args[0]), "")
	if err != nil {
		return err
	}
	defer d.Close()
	name := filepath.Base(call.args[0])
	if call.action == "--dump-tlog" {
		w := bufio.NewWriter(a.Stdout)
		err = dumpLogFile(w, d, name, call.dumpValues)
		return errors.Join(err, w.Flush())
	}
	switch err = tlog.ReadFile(d, ".", name, func(core.Entry) error { return nil }); {
	case err != nil:
		return err
	case call.action == "--strip-tlog":
		return errors.New("no marker found, not truncating")
	}
	fmt.Fprintln(a.Stderr, "nothing was changed: a node truncates a torn write at startup and needs no close marker")
	return nil
}

// dumpLogFile implements --dump-tlog. A batch that is fenced by a barrier in the same file is never
// executed, so it is shown as a no-op.
func dumpLogFile(w io.Writer, d disk.Disk, name string, values bool) error {
	// Find the barriers first, because a later record of the same instance can replace a barrier.
	// The second pass reports any read error, after it has printed the readable entries.
	fences := map[core.Instance]core.Ballot{}
	_ = tlog.ReadFile(d, ".", name, func(e core.Entry) error {
		delete(fences, e.Instance)
		if fence, _ := e.Value.Barrier(); !fence.IsZero() {
			fences[e.Instance] = fence
		}
		return nil
	})
	return tlog.ReadFile(d, ".", name, func(e core.Entry) error {
		for i, fence := range fences {
			if i < e.Instance && !(core.LogState{Fence: fence}).Next(e.Instance, e.Value).Executes {
				e.Value = core.Value{core.KindNoop}
			}
		}
		_, err := fmt.Fprintf(w, "%d:%s\n", e.Instance, entryText(e.Value, values))
		return err
	})
}

// entryText formats the value of a log entry as the OCaml Arakoon does. Entries that contain no
// updates, such as control entries, are shown as no-ops.
func entryText(v core.Value, values bool) string {
	updates, err := v.Updates()
	if !v.IsBatch() || err != nil {
		return "(Vc ([NOP;],false)"
	}
	var text strings.Builder
	for _, encoded := range updates {
		u, err := command.Decode(encoded)
		if err != nil {
			text.WriteString("Malformed;")
			continue
		}
		_, u = command.Caller(u)
		text.WriteString(updateText(u, values) + ";")
	}
	return "(Vc ([" + text.String() + "],false)"
}

// dumpedSteps is the maximum number of steps of a sequence that --dump-tlog prints.
const dumpedSteps = 100

func updateText(u command.Update, values bool) string {
	withValue := func(name, key string, value []byte) string {
		shown := `"..."`
		if values {
			shown = command.Quote(string(value))
		}
		return fmt.Sprintf("%-15s;%s;%d;%s", name, command.Quote(key), len(value), shown)
	}
	switch u := u.(type) {
	case command.Set:
		return withValue("Set", u.Key, u.Value)
	case command.Confirm:
		return withValue("Set", u.Key, u.Value)
	case command.TestAndSet:
		return withValue("TestAndSet", u.Key, u.Wanted.Bytes)
	case command.Nop:
		return "NOP"
	case command.Sequence:
		var steps []string
		for _, step := range u.Updates[:min(len(u.Updates), dumpedSteps)] {
			steps = append(steps, updateText(step, values))
		}
		return fmt.Sprintf("Sequence([%s... (%d more) ])", strings.Join(steps, "; "), len(u.Updates)-len(steps))
	default:
		return command.Describe(u)
	}
}

// verifyStore implements --verify-db. It checks every page of the store, prints the findings to w,
// and returns term.ErrIntegrity if there are any.
func verifyStore(w io.Writer, f datafile.Store) error {
	r, err := tree.Check(f, f.Name, nil)
	if err != nil {
		return err
	}
	for _, x := range r.Findings {
		fmt.Fprintf(w, "page %d: %s\n", x.Page, x.Text)
	}
	fmt.Fprintf(w, "%s, content digest %v\n", datafile.DescribeStoreKeys(r.Keys, r.Meta.TwoTrees), r.Sum)
	if !r.Clean() {
		return term.ErrIntegrity
	}
	return nil
}
