package cli

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/keyspace"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// defaultLimit is the default of --limit.
const defaultLimit = 100

// listFlags holds the flags of the range and prefix commands.
type listFlags struct {
	consistency readFlags
	limit       int
	keysOnly    bool
	reverse     bool
	exFirst     bool
	exLast      bool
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
line and a trailer line that gives the number of entries.

With --etcd, all entries are read at one revision, and JSON output includes their
revisions, versions and leases.`,
		Example: `  arakoon range a b
  arakoon range user/ --exclude-first --limit 0 --keys-only
  arakoon range --reverse --limit 1
  arakoon range a b --etcd`,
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
	a.addEtcdFlag(c)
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
		Use:     "prefix [PREFIX]",
		Aliases: []string{"list", "ls"},
		Short:   "List the entries with a key prefix",
		Long: `List the entries whose keys begin with PREFIX, or all entries, in ascending order.
The output is the same as that of "arakoon range".`,
		Example: `  arakoon prefix user/
  arakoon prefix user/ --keys-only --limit 0 --output plain
  arakoon list --etcd`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix, err := a.key(optionalArgument(args))
			if err != nil {
				return err
			}
			return a.list(cmd.Context(), client.Prefix(prefix), &l)
		},
	}
	l.register(c)
	a.addEtcdFlag(c)
	return c
}

// list prints the entries in span as they arrive from the cluster.
func (a *app) list(ctx context.Context, span client.Span, l *listFlags) error {
	span.Reverse = l.reverse
	if l.limit < 0 {
		return &usageError{fmt.Sprintf("--limit %d: must not be negative", l.limit)}
	}
	return a.withKeySpace(l.consistency.options(), func(s keySpaces) error {
		scan := &keyspace.Scan{Span: span, Limit: l.limit, KeysOnly: l.keysOnly}
		print := a.listRows
		switch {
		case a.isJSONL():
			print = a.listJSONL
		case a.isJSON():
			print = a.listJSON
		case a.flags.output == outputPlain && l.limit == 0 && !l.keysOnly:
			print = a.listDump
		}
		if err := print(s.selected.Scan(ctx, scan), scan); err != nil {
			return err
		}
		switch {
		case scan.Count == 0:
			s.explainEmpty(ctx, span)
		case scan.Count == l.limit && l.limit == defaultLimit: // the user may be unaware of the default limit
			fmt.Fprintf(a.stderr, "showing the first %d entries; use --limit 0 to list all\n", l.limit)
		}
		return nil
	})
}

// listDump prints entries in dump format, whose trailer lets the load command detect truncation.
func (a *app) listDump(entries iter.Seq2[keyspace.Entry, error], _ *keyspace.Scan) error {
	d, err := a.newDump(a.stdout)
	if err != nil {
		return err
	}
	for e, err := range entries {
		switch {
		case err != nil:
		case a.flags.etcd:
			err = d.etcdEntry(e)
		default:
			err = d.entry([]byte(e.Key), e.Value)
		}
		if err != nil {
			return err
		}
	}
	return d.end("")
}

func (a *app) listRows(entries iter.Seq2[keyspace.Entry, error], scan *keyspace.Scan) error {
	header := []string{"KEY", "VALUE"}
	if scan.KeysOnly {
		header = header[:1]
	}
	t := a.table(header...)
	for e, err := range entries {
		if err != nil {
			return errors.Join(t.end(), err)
		}
		cells := []string{a.show([]byte(e.Key))}
		if !scan.KeysOnly {
			cells = append(cells, a.show(e.Value))
		}
		t.row(cells...)
		if t.err != nil {
			break
		}
	}
	return t.end()
}

// listJSON prints entries as a single JSON object, streaming one entry per line. It prints nothing
// if the first read fails.
func (a *app) listJSON(entries iter.Seq2[keyspace.Entry, error], scan *keyspace.Scan) error {
	opening := fmt.Sprintf(`{"api_version":%d,"entries":[`, apiVersion)
	beforeEntry := opening + "\n"
	closing := opening + "]"
	for e, err := range entries {
		if err != nil {
			return err
		}
		text, err := encodeJSON(a.entry(e, !scan.KeysOnly))
		if err != nil {
			return err
		}
		if _, err := fmt.Fprint(a.stdout, beforeEntry, text); err != nil {
			return err
		}
		beforeEntry = ",\n"
		closing = "\n]"
	}
	if a.flags.etcd {
		closing += fmt.Sprintf(`,"revision":%d`, scan.Revision)
	}
	_, err := fmt.Fprintln(a.stdout, closing+"}")
	return err
}

// listJSONL prints one JSON object per entry, as the entries arrive.
func (a *app) listJSONL(entries iter.Seq2[keyspace.Entry, error], scan *keyspace.Scan) error {
	for e, err := range entries {
		if err != nil {
			return err
		}
		if err := a.json(a.withRevision(a.entry(e, !scan.KeysOnly), scan.Revision)); err != nil {
			return err
		}
	}
	return nil
}
