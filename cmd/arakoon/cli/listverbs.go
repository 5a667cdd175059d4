package cli

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// defaultLimit is how many entries a list shows unless told otherwise.
const defaultLimit = 100

// listFlags are the flags of range and prefix.
type listFlags struct {
	fresh        readFlags
	limit        int
	limitReached bool // as many as limit were printed
	keysOnly     bool
	reverse      bool
	exFirst      bool
	exLast       bool
}

func (l *listFlags) register(c *cobra.Command) {
	l.fresh.register(c)
	c.Flags().IntVar(&l.limit, "limit", defaultLimit, "how many at most; 0: all")
	c.Flags().BoolVar(&l.keysOnly, "keys-only", false, "print keys without values")
	c.Flags().BoolVar(&l.reverse, "reverse", false, "from the last one down")
}

func (a *app) rangeVerb() *cobra.Command {
	var l listFlags
	c := &cobra.Command{
		Use:   "range [FIRST [LAST]]",
		Short: "print the entries between two keys",
		Long: `Print the entries from FIRST to LAST, both included, in ascending order. Without
LAST up to the end, without FIRST from the beginning. FIRST is the lower end, also
with --reverse.

--timeout counts for each answer, not for the whole list. With --limit 0 --output plain
the list is a dump, as load reads it: its first line says so, its last how many entries
there were.`,
		Example: `  arakoon range a b
  arakoon range user/ --exclude-first --limit 0 --keys-only
  arakoon range --reverse --limit 1`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			span := client.All()
			for i, arg := range args {
				key, err := a.key(arg)
				if err != nil {
					return err
				}
				if i == 0 {
					span.First = bound(key, l.exFirst)
				} else {
					span.Last = bound(key, l.exLast)
				}
			}
			return a.list(cmd.Context(), span, &l)
		},
	}
	l.register(c)
	c.Flags().BoolVar(&l.exFirst, "exclude-first", false, "FIRST itself doesn't belong to the range")
	c.Flags().BoolVar(&l.exLast, "exclude-last", false, "LAST itself doesn't belong to the range")
	return c
}

func bound(key string, exclude bool) client.Bound {
	if exclude {
		return client.Excluding(key)
	}
	return client.Including(key)
}

func (a *app) prefixVerb() *cobra.Command {
	var l listFlags
	c := &cobra.Command{
		Use:   "prefix PREFIX",
		Short: "print the entries whose keys begin with a prefix",
		Long:  "Print the entries whose keys begin with PREFIX, in ascending order.",
		Example: `  arakoon prefix user/
  arakoon prefix user/ --keys-only --limit 0 --output plain`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix, err := a.key(args[0])
			if err != nil {
				return err
			}
			return a.list(cmd.Context(), client.Prefix(prefix), &l)
		},
	}
	l.register(c)
	return c
}

// list prints the entries of a span as they arrive.
func (a *app) list(ctx context.Context, span client.Span, l *listFlags) error {
	span.Reverse = l.reverse
	if l.limit < 0 {
		return &usageError{fmt.Sprintf("--limit %d: it can't be negative", l.limit)}
	}
	return a.withConnection(func(c *client.Client, _ *config.Config) error {
		entries := scan(ctx, c, span, l)
		print := a.listRows
		switch {
		case a.isJSON():
			print = a.listJSON
		case a.flags.output == outputPlain && l.limit == 0 && !l.keysOnly:
			print = a.listDump
		}
		err := print(entries, l)
		if err == nil && l.limitReached && l.limit == defaultLimit { // the user may not know of the default limit
			fmt.Fprintf(a.stderr, "these are %d, and there may be more: --limit 0 prints all\n", l.limit)
		}
		return err
	})
}

// scan walks through a span, at most to the limit. Entries have no value if only
// keys are wanted.
func scan(ctx context.Context, c *client.Client, span client.Span, l *listFlags) iter.Seq2[client.Entry, error] {
	return func(yield func(client.Entry, error) bool) {
		n := 0
		take := func(e client.Entry, err error) bool {
			n++
			l.limitReached = n == l.limit
			return yield(e, err) && !l.limitReached
		}
		if l.keysOnly {
			for key, err := range c.ScanKeys(ctx, span, l.fresh.options()...) {
				if !take(client.Entry{Key: key}, err) {
					return
				}
			}
			return
		}
		for e, err := range c.Scan(ctx, span, l.fresh.options()...) {
			if !take(e, err) {
				return
			}
		}
	}
}

// listDump prints all entries so that load can tell that they are all.
func (a *app) listDump(entries iter.Seq2[client.Entry, error], _ *listFlags) error {
	d, err := a.newDump(a.stdout)
	if err != nil {
		return err
	}
	for e, err := range entries {
		if err != nil {
			return err
		}
		if err := d.entry([]byte(e.Key), e.Value); err != nil {
			return err
		}
	}
	return d.end("")
}

func (a *app) listRows(entries iter.Seq2[client.Entry, error], l *listFlags) error {
	header := []string{"KEY", "VALUE"}
	if l.keysOnly {
		header = header[:1]
	}
	t := a.table(header...)
	for e, err := range entries {
		if err != nil {
			return errors.Join(t.end(), err)
		}
		cells := []string{a.show([]byte(e.Key))}
		if !l.keysOnly {
			cells = append(cells, a.show(e.Value))
		}
		if err := t.row(cells...); err != nil {
			return err
		}
	}
	return t.end()
}

// listJSON prints one object whose list is written as it arrives, one entry per
// line.
func (a *app) listJSON(entries iter.Seq2[client.Entry, error], l *listFlags) error {
	if a.isJSONL() {
		return a.listJSONL(entries, l)
	}
	if _, err := fmt.Fprintf(a.stdout, "{\"api_version\":%d,\"entries\":[", apiVersion); err != nil {
		return err
	}
	separator := "\n"
	for e, err := range entries {
		if err != nil {
			return err
		}
		text, err := encodeJSON(a.entry(&e, l))
		if err != nil {
			return err
		}
		if _, err := fmt.Fprint(a.stdout, separator, text); err != nil {
			return err
		}
		separator = ",\n"
	}
	_, err := fmt.Fprintln(a.stdout, strings.Repeat("\n", len(separator)-1)+"]}")
	return err
}

// entry is one entry as an object.
func (a *app) entry(e *client.Entry, l *listFlags) object {
	o := object{}
	a.put(o, "key", []byte(e.Key))
	if !l.keysOnly {
		a.put(o, "value", e.Value)
	}
	return o
}

// listJSONL prints one object per entry, as it arrives.
func (a *app) listJSONL(entries iter.Seq2[client.Entry, error], l *listFlags) error {
	for e, err := range entries {
		if err != nil {
			return err
		}
		if err := a.json(a.entry(&e, l)); err != nil {
			return err
		}
	}
	return nil
}
