package ocamlimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Options specifies the files of the OCaml node to read. Instance numbers are those of the OCaml
// Arakoon, which start at 0.
type Options struct {
	// Store is the path of a store or a dump. If it is "-", a dump is read from Input. If it is
	// empty, the replay starts with no keys.
	Store string
	Input io.Reader // standard input
	Dirs  []string  // directories that contain the node's log files
	First int64     // first instance to replay if Store is empty
	Last  int64     // last instance to replay, or ocaml.End for the whole log

	Functions command.Functions
	Progress  Progress
	// memory is the size of the in-memory write buffer in bytes, or 0 for the default.
	memory int
}

// Progress is a callback that periodically receives a short progress message. It may be nil.
type Progress func(text string)

// progressEvery is the number of entries between two progress messages.
const progressEvery = 1 << 10

func (p Progress) report(count int64, format string, args ...any) {
	if p != nil && count%progressEvery == 0 {
		p(fmt.Sprintf(format, args...))
	}
}

// Replay reads and verifies the files, and returns the resulting keys and values. The caller must
// close the Content. Errors identify the faulty input and suggest how to recover as much data as
// possible. Corrupt input is reported as an *ocaml.CorruptionError.
func Replay(ctx context.Context, options Options) (*Content, error) {
	state, err := newScratch(cmp.Or(options.memory, changesBytes))
	if err != nil {
		return nil, err
	}
	c := &Content{options: options, state: state, Store: ocaml.Store{Next: options.First}, tx: transaction{state: state, functions: options.Functions}}
	for _, phase := range []func(context.Context) error{c.readStore, c.readLog, c.sum} {
		if err := phase(ctx); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

func (c *Content) readStore(ctx context.Context) (err error) {
	take := func(key, value []byte) error {
		c.state.put(string(key), command.Some(value))
		c.StoreKeys++
		c.options.Progress.report(c.StoreKeys, "read %d keys of the store", c.StoreKeys)
		return cmp.Or(c.state.failure(), ctx.Err())
	}
	switch path := c.options.Store; path {
	case "":
		return nil
	case "-":
		c.Store, err = ocaml.ReadDump("standard input", c.options.Input, take)
	default:
		c.Store, err = ocaml.ReadStore(path, take)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, new(*ocaml.CorruptionError)):
		return fmt.Errorf("%w. Next: use another store file (head.db, a backup, or the store of another node), or omit --store if the log begins with instance 0", err)
	case err == nil && c.Store.IsDump && c.Store.Next > 0 && c.StoreKeys == 0:
		return fmt.Errorf("%s has no keys: create the dump with -dump-values. If the store really is empty, pass --from %d instead", c.options.Store, c.Store.Next)
	case err == nil && c.options.Last < c.Store.Next-1:
		return fmt.Errorf("store %s is already at instance %d, which is later than --until %d: use an older store", c.options.Store, c.Store.Next-1, c.options.Last)
	}
	return err
}

func (c *Content) readLog(ctx context.Context) error {
	log, err := ocaml.OpenLog(ctx, c.options.Dirs)
	if err != nil {
		return err
	}
	c.newestFile = log.Newest()
	if c.newestFile == "" && len(c.options.Dirs) > 0 {
		return fmt.Errorf("no log file (NNN.tlog, .tlx, .tlf, .tlc) found in %s: pass the node's tlog_dir and tlx_dir", strings.Join(c.options.Dirs, ", "))
	}
	c.Log, err = log.Replay(ctx, c.Store.Next, c.options.Last, c.apply)
	switch {
	case errors.Is(err, ocaml.ErrStartsTooLate):
		return fmt.Errorf("%w. Pass all log directories, and use --store to name a store that covers the entries before the log begins%s", err, c.nearbyStores())
	case errors.As(err, new(*ocaml.CorruptionError)):
		return fmt.Errorf("%w. Use another node's files, or %s", err, salvageAdvice(c.Log.Last))
	case err == nil && c.options.Last != ocaml.End && c.Log.Last < c.options.Last:
		return fmt.Errorf("the log ends with instance %d, before the requested --until %d", c.Log.Last, c.options.Last)
	}
	return err
}

// nearbyStores returns a hint for an error message that lists the store files in the log
// directories.
func (c *Content) nearbyStores() (text string) {
	for _, dir := range c.options.Dirs {
		// A Glob error is treated as no match.
		if paths, _ := filepath.Glob(filepath.Join(dir, "*.db")); len(paths) > 0 {
			text += " (found: " + strings.Join(paths, ", ") + ")"
		}
	}
	return text
}

// salvageAdvice returns advice for an error message on how to import the valid part of a log. last
// is the last valid instance.
func salvageAdvice(last int64) string {
	if last < 0 {
		return "use a store, because the log has no valid entries before this position"
	}
	return fmt.Sprintf("import everything up to instance %d with --until %[1]d", last)
}

// apply executes the updates of one instance. A failed update does not prevent the remaining
// updates from running.
func (c *Content) apply(e *ocaml.Entry) error {
	c.tx.wrote = false
	afterStore := e.Instance == c.Store.Next
	for k, update := range e.Value.Updates() {
		if afterStore && k < c.Store.Done {
			continue
		}
		c.mayApplyTwice = c.mayApplyTwice || afterStore && c.Store.IsDump && !isRepeatable(update)
		c.Updates++
		switch err := c.tx.execute(update); {
		case errors.Is(err, errFailed):
			c.Failed++
		case err != nil:
			return cmp.Or(c.state.failure(), fmt.Errorf("%v: cannot replay instance %d: %w. Next: link the original user function (docs/guides/user-functions.md), pass a newer store with --store, or %s",
				e.Position, e.Instance, err, salvageAdvice(e.Instance-1)))
		}
	}
	c.options.Progress.report(e.Instance+1, "replayed instance %d in %s", e.Instance, e.File)
	return c.state.failure()
}

// isRepeatable reports whether the effect of an update is independent of the stored data, so that
// executing it twice is harmless.
func isRepeatable(u ocaml.Update) bool {
	for step := range u.Steps() {
		if slices.Contains(conditional, step.Tag) {
			return false
		}
	}
	return true
}

// conditional lists the operations that can make the writes of an update depend on the stored data.
var conditional = []ocaml.Tag{ocaml.TagDelete, ocaml.TagTestAndSet, ocaml.TagUserFunction, ocaml.TagAssert, ocaml.TagAssertExists, ocaml.TagAssertRange}
