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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Options say which files of an OCaml node to read. Instances are the OCaml Arakoon's, from 0.
type Options struct {
	Store string    // path of a store or dump; "-": a dump in Input; "": begin without keys
	Input io.Reader // standard input
	Dirs  []string  // with the node's log files
	First int64     // without Store: the first instance
	Last  int64     // the last instance; ocaml.End: that of the log

	Functions command.Functions
	Progress  Progress
	memory    int // bytes of changes that wait for the scratch file; 0: changesBytes
}

// Progress is told now and then how far the work is, in a few words. It may be nil.
type Progress func(text string)

// progressEvery is after how many entries progress is told.
const progressEvery = 1 << 10

func (p Progress) tell(count int64, format string, args ...any) {
	if p != nil && count%progressEvery == 0 {
		p(fmt.Sprintf(format, args...))
	}
}

// Replay reads and verifies the files, and returns what the node held; close that. Its errors say
// where the input is at fault and what can be saved. Damage is an *ocaml.Damage.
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
		c.options.Progress.tell(c.StoreKeys, "read %d keys of the store", c.StoreKeys)
		return cmp.Or(c.state.err, ctx.Err())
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
	case errors.As(err, new(*ocaml.Damage)):
		return fmt.Errorf("%w; take another store (head.db, a backup, another node's), or none if the log begins with instance 0", err)
	case err == nil && c.Store.IsDump && c.Store.Next > 0 && c.StoreKeys == 0:
		return fmt.Errorf("%s has no keys: make the dump with -dump-values; if the store is empty indeed, give --from %d in its place", c.options.Store, c.Store.Next)
	case err == nil && c.options.Last < c.Store.Next-1:
		return fmt.Errorf("%s is at instance %d already, behind --until %d: take an older store", c.options.Store, c.Store.Next-1, c.options.Last)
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
		return fmt.Errorf("no log file (NNN.tlog, .tlx, .tlf, .tlc) is in %s: give the node's tlog_dir and tlx_dir", strings.Join(c.options.Dirs, ", "))
	}
	c.Log, err = log.Replay(ctx, c.Store.Next, c.options.Last, c.apply)
	switch {
	case errors.Is(err, ocaml.ErrBeginsLater):
		return fmt.Errorf("%w; give all its directories, and with --store a store that reaches it%s", err, c.storesAtHand())
	case errors.As(err, new(*ocaml.Damage)):
		return fmt.Errorf("%w; take another node's files, or %s", err, saved(c.Log.Last))
	case err == nil && c.options.Last != ocaml.End && c.Log.Last < c.options.Last:
		return fmt.Errorf("the log ends with instance %d, before --until %d", c.Log.Last, c.options.Last)
	}
	return err
}

// storesAtHand names the stores that lie beside the log.
func (c *Content) storesAtHand() (text string) {
	for _, dir := range c.options.Dirs {
		if paths, _ := filepath.Glob(filepath.Join(dir, "*.db")); len(paths) > 0 { // no match is as good as an error
			text += " (here: " + strings.Join(paths, ", ") + ")"
		}
	}
	return text
}

// saved says what can be imported of a log that is sound through an instance.
func saved(last int64) string {
	if last < 0 {
		return "a store: nothing before this place can be saved"
	}
	return fmt.Sprintf("save all through instance %d with --until %[1]d", last)
}

// apply executes the updates of an instance. One that fails doesn't stop the others.
func (c *Content) apply(e *ocaml.Entry) error {
	c.tx.wrote = false
	afterStore := e.Instance == c.Store.Next
	for k, update := range e.Value.Updates() {
		if afterStore && k < c.Store.Done {
			continue
		}
		c.repeatMatters = c.repeatMatters || afterStore && c.Store.IsDump && !isRepeatable(update)
		c.Updates++
		switch err := c.tx.execute(update); {
		case errors.Is(err, errFailed):
			c.Failed++
		case err != nil:
			return cmp.Or(c.state.err, fmt.Errorf("%v: instance %d %w; link the function (docs/guides/user-functions.md), give a later store, or %s",
				e.Place, e.Instance, err, saved(e.Instance-1)))
		}
	}
	c.options.Progress.tell(e.Instance+1, "replayed instance %d in %s", e.Instance, e.File)
	return c.state.err
}

// isRepeatable reports whether what an update leaves doesn't depend on what it finds.
func isRepeatable(u ocaml.Update) bool {
	for step := range u.Steps() {
		if slices.Contains(conditional, step.Tag) {
			return false
		}
	}
	return true
}

// conditional are the steps that can make writes depend on what is stored.
var conditional = []ocaml.Tag{ocaml.TagDelete, ocaml.TagTestAndSet, ocaml.TagUserFunction, ocaml.TagAssert, ocaml.TagAssertExists, ocaml.TagAssertRange}
