package datacmd

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// defaultLimit is the default of --limit.
const defaultLimit = 100

// listFlags holds the flags of the list command.
type listFlags struct {
	consistency  readFlags
	limit        int
	keysOnly     bool
	reverse      bool
	isRange      bool
	excludeFirst bool
	excludeLast  bool
}

// ListCommand returns the command "arakoon list".
func ListCommand(a *term.App) *cobra.Command {
	var l listFlags
	c := &cobra.Command{
		Use:   "list [PREFIX] | list --range [FIRST [LAST]]",
		Short: "List the entries with a prefix or in a range",
		Long: `List the entries whose keys begin with PREFIX, or all entries, in ascending order.
With --range, list the entries from FIRST to LAST, inclusive. An omitted bound is
unlimited. FIRST is always the lower bound, even with --reverse.

--timeout applies to each response, not to the whole listing. With --limit 0
--output plain, the output is a dump that "arakoon load" can read, with a header
line and a trailer line that gives the number of entries.

With --etcd, all entries are read at one revision, and JSON output includes their
revisions, versions and leases.`,
		Example: `  arakoon list user/ --keys-only --limit 0
  arakoon list --range a b --exclude-last
  arakoon list --etcd --reverse --limit 1`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			span, err := l.span(a, args)
			if err != nil {
				return err
			}
			return list(cmd.Context(), a, span, &l)
		},
	}
	l.consistency.register(c)
	addEtcdFlag(a, c)
	c.Flags().IntVar(&l.limit, "limit", defaultLimit, "maximum number of entries, or 0 for all")
	c.Flags().BoolVar(&l.keysOnly, "keys-only", false, "print keys without values")
	c.Flags().BoolVar(&l.reverse, "reverse", false, "list in descending order")
	c.Flags().BoolVar(&l.isRange, "range", false, "treat the arguments as the bounds of a range")
	c.Flags().BoolVar(&l.excludeFirst, "exclude-first", false, "exclude FIRST from the range")
	c.Flags().BoolVar(&l.excludeLast, "exclude-last", false, "exclude LAST from the range")
	return c
}

// span returns the keys that the command's arguments select.
func (l *listFlags) span(a *term.App, args []string) (client.Span, error) {
	span := client.All()
	if !l.isRange && (len(args) > 1 || l.excludeFirst || l.excludeLast) {
		return span, term.UsageErrorf("a second key, --exclude-first and --exclude-last require --range")
	}
	for i, arg := range args {
		key, err := a.DecodeKey(arg)
		switch {
		case err != nil:
			return span, err
		case !l.isRange:
			span = client.Prefix(key)
		case i == 0:
			span.First = bound(key, l.excludeFirst)
		default:
			span.Last = bound(key, l.excludeLast)
			if key < span.First.Key {
				a.PrintWarnings([]string{"the range is empty, because LAST sorts before FIRST"})
			}
		}
	}
	return span, nil
}

func bound(key string, exclude bool) client.Bound {
	if exclude {
		return client.Excluding(key)
	}
	return client.Including(key)
}

// list prints the entries in span as they arrive from the cluster.
func list(ctx context.Context, a *term.App, span client.Span, l *listFlags) error {
	span.Reverse = l.reverse
	if l.limit < 0 {
		return term.UsageErrorf("--limit %d: must not be negative", l.limit)
	}
	return withKeySpace(a, l.consistency.options(), func(s keySpaces) error {
		scan := &keyspace.Scan{Span: span, Limit: l.limit, KeysOnly: l.keysOnly}
		print := listRows
		switch {
		case a.IsJSONL():
			print = listJSONL
		case a.IsJSON():
			print = listJSON
		case a.Flags.Output == term.OutputPlain && l.limit == 0 && !l.keysOnly:
			print = listDump
		}
		if err := print(a, s.selected.Scan(ctx, scan), scan); err != nil {
			return err
		}
		switch {
		case scan.Count == 0:
			s.explainEmpty(ctx, span)
		case scan.Count == l.limit && l.limit == defaultLimit: // the user may be unaware of the default limit
			fmt.Fprintf(a.Stderr, "showing the first %d entries; use --limit 0 to list all\n", l.limit)
		}
		return nil
	})
}

// listDump prints entries in dump format, whose trailer lets the load command detect truncation.
func listDump(a *term.App, entries iter.Seq2[keyspace.Entry, error], _ *keyspace.Scan) error {
	d, err := dump.NewWriter(a, a.Stdout)
	if err != nil {
		return err
	}
	for e, err := range entries {
		switch {
		case err != nil:
		case a.Flags.Etcd:
			err = d.EtcdEntry(e)
		default:
			err = d.Entry([]byte(e.Key), e.Value)
		}
		if err != nil {
			return err
		}
	}
	return d.End("")
}

func listRows(a *term.App, entries iter.Seq2[keyspace.Entry, error], scan *keyspace.Scan) error {
	header := []string{"KEY", "VALUE"}
	if scan.KeysOnly {
		header = header[:1]
	}
	t := a.NewTable(header...)
	for e, err := range entries {
		if err != nil {
			return errors.Join(t.End(), err)
		}
		cells := []string{a.Show([]byte(e.Key))}
		if !scan.KeysOnly {
			cells = append(cells, a.Show(e.Value))
		}
		t.Row(cells...)
		if t.Err != nil {
			break
		}
	}
	return t.End()
}

// listJSON prints entries as a single JSON object, streaming one entry per line. It prints nothing
// if the first read fails.
func listJSON(a *term.App, entries iter.Seq2[keyspace.Entry, error], scan *keyspace.Scan) error {
	opening := fmt.Sprintf(`{"api_version":%d,"entries":[`, term.ApiVersion)
	beforeEntry := opening + "\n"
	closing := opening + "]"
	for e, err := range entries {
		if err != nil {
			return err
		}
		text, err := term.EncodeJSON(entry(a, e, !scan.KeysOnly))
		if err != nil {
			return err
		}
		if _, err := fmt.Fprint(a.Stdout, beforeEntry, text); err != nil {
			return err
		}
		beforeEntry = ",\n"
		closing = "\n]"
	}
	if a.Flags.Etcd {
		closing += fmt.Sprintf(`,"revision":%d`, scan.Revision)
	}
	_, err := fmt.Fprintln(a.Stdout, closing+"}")
	return err
}

// listJSONL prints one JSON object per entry, as the entries arrive.
func listJSONL(a *term.App, entries iter.Seq2[keyspace.Entry, error], scan *keyspace.Scan) error {
	for e, err := range entries {
		if err != nil {
			return err
		}
		if err := a.PrintJSON(withRevision(a, entry(a, e, !scan.KeysOnly), scan.Revision)); err != nil {
			return err
		}
	}
	return nil
}
