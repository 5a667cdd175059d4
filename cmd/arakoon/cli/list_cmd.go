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

// defaultLimit is the default of --limit.
const defaultLimit = 100

// listFlags holds the flags of the range and prefix commands.
type listFlags struct {
	consistency  readFlags
	limit        int
	limitReached bool // set once limit entries have been printed
	keysOnly     bool
	reverse      bool
	exFirst      bool
	exLast       bool
}

func (l *listFlags) register(c *cobra.Command) {
	l.consistency.register(c)
	c.Flags().IntVar(&l.limit, "limit", defaultLimit, "maximum number of entries, or 0 for all")
	c.Flags().BoolVar(&l.keysOnly, "keys-only", false, "print keys without values")
	c.Flags().BoolVar(&l.reverse, "reverse", false, "list in descending order")
}

func (a *app) rangeCommand() *cobra.Command {
	var l listFlags
	c := &cobra.Command{
		Use:   "range [FIRST [LAST]]",
		Short: "List the entries in a key range",
		Long: `List the entries from FIRST to LAST, inclusive, in ascending order. An omitted bound
is unlimited. FIRST is always the lower bound, even with --reverse.

--timeout applies to each response, not to the whole listing. With --limit 0
--output plain, the output is a dump that "arakoon load" can read, with a header
line and a trailer line that gives the number of entries.`,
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
	c.Flags().BoolVar(&l.exFirst, "exclude-first", false, "exclude FIRST from the range")
	c.Flags().BoolVar(&l.exLast, "exclude-last", false, "exclude LAST from the range")
	return c
}

func bound(key string, exclude bool) client.Bound {
	if exclude {
		return client.Excluding(key)
	}
	return client.Including(key)
}

func (a *app) prefixCommand() *cobra.Command {
	var l listFlags
	c := &cobra.Command{
		Use:   "prefix PREFIX",
		Short: "List the entries with a key prefix",
		Long:  "List the entries whose keys begin with PREFIX, in ascending order.",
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

// list prints the entries in span as they arrive from the cluster.
func (a *app) list(ctx context.Context, span client.Span, l *listFlags) error {
	span.Reverse = l.reverse
	if l.limit < 0 {
		return &usageError{fmt.Sprintf("--limit %d: must not be negative", l.limit)}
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
		if err == nil && l.limitReached && l.limit == defaultLimit { // the user may be unaware of the default limit
			fmt.Fprintf(a.stderr, "showing the first %d entries; use --limit 0 to list all\n", l.limit)
		}
		return err
	})
}

// scan returns an iterator over the entries in span, up to the limit in l. With --keys-only, the
// entries have no values.
func scan(ctx context.Context, c *client.Client, span client.Span, l *listFlags) iter.Seq2[client.Entry, error] {
	return func(yield func(client.Entry, error) bool) {
		n := 0
		take := func(e client.Entry, err error) bool {
			n++
			l.limitReached = n == l.limit
			return yield(e, err) && !l.limitReached
		}
		if l.keysOnly {
			for key, err := range c.ScanKeys(ctx, span, l.consistency.options()...) {
				if !take(client.Entry{Key: key}, err) {
					return
				}
			}
			return
		}
		for e, err := range c.Scan(ctx, span, l.consistency.options()...) {
			if !take(e, err) {
				return
			}
		}
	}
}

// listDump prints entries in dump format, whose trailer lets the load command detect truncation.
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

// listJSON prints entries as a single JSON object, streaming one entry per line. With --output
// jsonl, it prints one object per entry instead.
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

// entry returns the JSON representation of e.
func (a *app) entry(e *client.Entry, l *listFlags) object {
	o := object{}
	a.put(o, "key", []byte(e.Key))
	if !l.keysOnly {
		a.put(o, "value", e.Value)
	}
	return o
}

// listJSONL prints one JSON object per entry, as the entries arrive.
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
