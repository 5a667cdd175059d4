package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/changelist"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
)

func backupChangesCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "changes KEY",
		Short: "List the changes to a key or prefix, with time, instance and user",
		Long: fmt.Sprintf(`List the changes to KEY, or to all keys with that prefix, that the archive holds.
Each line shows the time, the instance (log index), the user and the operation.
Changes made by prefix deletes, transactions, user functions and the end of a lease
are included. An update that failed has changed nothing and is not listed. If one
update changed more than %d of the keys, they are summarized.

If the archive does not cover the whole interval, the command reports the gaps, and
exits with status 1, or with status 9 if an object is damaged.

The command does not contact the cluster, so the last few seconds may be missing. It
restores a full backup into a temporary store, which needs as much disk space as a
node's store, and replays the log. Use --since to start from a recent backup.`, changelist.MaxKeysListed),
		Example: `  arakoon backup changes user/42 --values
  arakoon backup changes user/ --prefix --since 10m
  arakoon backup changes /registry/ --prefix --etcd --from s3://backups/ricky`,
		Args: cobra.ExactArgs(1),
	}
	l := &changeListing{a: a, command: c, flags: addReplayFlags(c)}
	c.Flags().BoolVar(&l.query.Keys.Prefix, "prefix", false, "list the changes to all keys that start with KEY")
	c.Flags().String("since", "", "list only the changes from this `time` (UTC if no zone) or age, such as 10m")
	c.Flags().String("until", "", "list only the changes up to this `time` or age")
	c.Flags().BoolVar(&l.query.EveryKey, "every-key", false, "list every key instead of summarizing large updates")
	c.Flags().BoolVar(&l.query.Values, "values", false, "show the values before and after each change")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := l.parse(args[0]); err != nil {
			return err
		}
		return l.run(cmd.Context())
	}
	return c
}

// changeListing is one run of "backup changes". It implements changelist.Host.
type changeListing struct {
	*scratch
	a        *term.App
	command  *cobra.Command
	flags    *replayFlags
	argument string // KEY as it was given
	query    changelist.Query

	timelines bool        // whether the archive has several timelines, whose instances may overlap
	newest    int         // number of the newest timeline, the only one that "backup undo" reads
	printed   int         // number of rows or JSON objects
	table     *term.Table // nil before the first row
}

func (l *changeListing) parse(key string) (err error) {
	q := &l.query
	l.argument = key
	q.MVCC = l.flags.etcd
	if q.Keys.Key, err = l.a.DecodeKey(key); err != nil {
		return err
	}
	if q.Since, err = l.timeFlag("since"); err != nil {
		return err
	}
	if q.Until, err = l.timeFlag("until"); err != nil {
		return err
	}
	if q.Until != 0 && q.Until < q.Since {
		return term.UsageErrorf("--until %v is before --since %v", q.Until, q.Since)
	}
	return nil
}

// timeFlag returns the time in a flag, or 0 if the flag was not given.
func (l *changeListing) timeFlag(name string) (core.WallTime, error) {
	flag := l.command.Flags().Lookup(name)
	if !flag.Changed {
		return 0, nil
	}
	if age, err := time.ParseDuration(flag.Value.String()); err == nil && age > 0 {
		return max(core.WallTimeOf(time.Now().Add(-age)), 1), nil
	}
	t, err := parseTimeFlag("--"+name, flag.Value.String())
	return core.WallTimeOf(t), err
}

func (l *changeListing) run(ctx context.Context) (err error) {
	source, err := openArchive(ctx, l.a, l.flags.from)
	if err != nil {
		return err
	}
	defer source.Close()
	l.timelines = len(source.Catalog.Timelines) > 1
	if l.scratch, err = newScratch(ctx, l.a, l.flags.tempDir); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.remove()) }()
	result, err := changelist.List(source.Catalog, l.query, l)
	l.progress.Clear()
	if l.table != nil {
		err = cmp.Or(err, l.table.End())
	}
	if err != nil {
		return l.explain(err)
	}
	l.newest = source.Catalog.Timelines[len(source.Catalog.Timelines)-1].Number
	return l.finish(result, source.Catalog.Ranges())
}

// Change implements changelist.Host.
func (l *changeListing) Change(c changelist.Change) error {
	l.progress.Clear()
	l.printed++
	switch {
	case l.a.IsJSONL():
		return l.a.PrintJSON(l.changeObject(c))
	case l.a.IsJSON():
		text, err := term.EncodeJSON(l.changeObject(c))
		if err != nil {
			return err
		}
		separator := ",\n"
		if l.printed == 1 {
			separator = jsonChangesBegin + "\n"
		}
		_, err = fmt.Fprint(l.a.Stdout, separator, text)
		return err
	case l.table == nil:
		l.table = l.a.NewTable(l.header()...)
	}
	l.table.Row(l.cells(c)...)
	return l.table.Err
}

// jsonChangesBegin starts the JSON output. The changes are printed as they are found, and the other
// fields follow them.
const jsonChangesBegin = `{"changes":[`

func (l *changeListing) header() []string {
	header := []string{"TIME", "INSTANCE", "USER", "OPERATION", "CHANGE", "KEY"}
	if l.query.Values {
		header = append(header, "BEFORE", "AFTER")
	}
	if l.showsTimeline() {
		header = slices.Insert(header, 1, "HISTORY")
	}
	return header
}

// showsTimeline reports whether there is a column for the timeline. Plain output always has the same
// columns.
func (l *changeListing) showsTimeline() bool {
	return l.timelines || l.a.Flags.Output == term.OutputPlain
}

// changeTimeLayout is RFC 3339 with a fixed width.
const changeTimeLayout = "2006-01-02T15:04:05.000000Z07:00"

func (l *changeListing) cells(c changelist.Change) []string {
	at := "-"
	if c.Time != 0 {
		at = c.Time.Time().Format(changeTimeLayout)
	}
	operation := c.Operation
	if c.Operation == changelist.OperationDeletePrefix {
		operation += " " + l.cell([]byte(c.Operand))
	} else if c.Operation == changelist.OperationFunction {
		operation += " " + strings.Trim(fmt.Sprintf("%q", c.Operand), `"`)
	}
	keys := l.cell([]byte(c.Key))
	if c.Count > 1 {
		keys = fmt.Sprintf("%d keys from %s to %s", c.Count, keys, l.cell([]byte(c.LastKey)))
	}
	cells := []string{at, fmt.Sprint(c.Instance), c.Author(), operation, c.Kind.String(), keys}
	if l.a.Flags.Output == term.OutputTable { // scripts expect an integer in plain output
		cells[1] = c.Label()
	}
	if l.query.Values {
		cells = append(cells, l.valueCell(c.Previous, hasPrevious(c)), l.valueCell(c.Value, hasValue(c)))
	}
	if l.showsTimeline() {
		cells = slices.Insert(cells, 1, fmt.Sprint(c.Timeline))
	}
	return cells
}

func hasPrevious(c changelist.Change) bool { return c.Count == 1 && c.Kind != kvstore.Created }
func hasValue(c changelist.Change) bool    { return c.Count == 1 && c.Kind != kvstore.Deleted }

func (l *changeListing) cell(b []byte) string { return term.QuotePadded(l.a.Show(b)) }

// maxShownValue is the number of bytes of a value that a table shows. The table buffers its rows.
const maxShownValue = 60

// valueCell formats a value. An absent value is an empty cell, whereas an empty value is quoted.
func (l *changeListing) valueCell(value []byte, present bool) string {
	switch {
	case !present:
		return ""
	case len(value) > maxShownValue && l.a.Flags.Output == term.OutputTable:
		return fmt.Sprintf("%s... (%s)", l.cell(value[:maxShownValue]), term.FormatSize(int64(len(value))))
	}
	return l.cell(value)
}

func (l *changeListing) changeObject(c changelist.Change) term.Object {
	o := pointFields(archive.Point{Instance: c.Instance, Clock: core.LogClock{Time: c.Time}})
	o["history"] = c.Timeline
	o["update"] = c.Index
	o["user"] = c.User
	o["operation"] = c.Operation
	o["change"] = c.Kind.String()
	o["count"] = c.Count
	if c.Operation == changelist.OperationDeletePrefix {
		l.a.Put(o, "prefix", []byte(c.Operand))
	} else if c.Operation == changelist.OperationFunction {
		o["function"] = c.Operand
	}
	if c.Count > 1 {
		l.a.Put(o, "first_key", []byte(c.Key))
		l.a.Put(o, "last_key", []byte(c.LastKey))
		return o
	}
	l.a.Put(o, "key", []byte(c.Key))
	if l.query.Values && hasPrevious(c) {
		l.a.Put(o, "previous_value", c.Previous)
	}
	if l.query.Values && hasValue(c) {
		l.a.Put(o, "value", c.Value)
	}
	return o
}

// pointFields returns the JSON representation of p. The time is omitted if it is unknown.
func pointFields(p archive.Point) term.Object {
	o := term.Object{"instance": p.Instance}
	if p.Clock.Time != 0 {
		o["time"] = p.Clock.Time.String()
	}
	return o
}

// finish prints everything that follows the changes. It returns an error if there are gaps.
func (l *changeListing) finish(r *changelist.Result, restorable []archive.Range) error {
	a := l.a
	a.PrintWarnings(r.Warnings)
	var err error
	switch a.Flags.Output {
	case term.OutputJSON:
		err = l.finishJSON(r)
	case term.OutputTable:
		err = l.printSummary(a.Stdout, r)
	default:
		err = l.printSummary(a.Stderr, r)
	}
	if err != nil || len(r.Gaps) == 0 {
		return err
	}
	return gapsError(r.Gaps, restorable)
}

func (l *changeListing) finishJSON(r *changelist.Result) error {
	searched := []term.Object{}
	for _, s := range r.Searched {
		searched = append(searched, term.Object{"history": s.Timeline, "after": pointFields(s.From),
			"through": pointFields(s.To)})
	}
	gaps := []term.Object{}
	for _, g := range r.Gaps {
		o := term.Object{"description": describeGap(g)}
		if g.After != nil {
			o["after"] = pointFields(*g.After)
		}
		if g.Before != nil {
			o["through"] = pointFields(*g.Before)
		}
		gaps = append(gaps, o)
	}
	rest := term.Object{"api_version": term.ApiVersion, "searched": searched, "gaps": gaps,
		"changes_in_other_key_space": r.InOtherSpace}
	if r.Updates > 0 {
		rest["export_command"] = l.exportCommand(r.Last)
	}
	text, err := term.EncodeJSON(rest)
	if err != nil {
		return err
	}
	before := "\n"
	if l.printed == 0 {
		before = jsonChangesBegin
	}
	_, err = fmt.Fprintf(l.a.Stdout, "%s],%s\n", before, strings.TrimPrefix(text, "{"))
	return err
}

func (l *changeListing) printSummary(w io.Writer, r *changelist.Result) error {
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	scope := dump.Scope{Etcd: l.query.MVCC, Prefix: l.query.Keys.Key, Single: !l.query.Keys.Prefix}
	switch {
	case r.Updates > 0 && l.a.Flags.Output == term.OutputTable:
		add("")
	case r.Updates == 0 && scope.Single:
		add("Found no changes to %v. To include longer keys, add --prefix.", scope)
	case r.Updates == 0:
		add("Found no changes to %v.", scope)
	}
	if r.Updates == 0 && l.query.Until == 0 {
		add("The changes of the last few seconds may not be archived yet.")
	}
	for _, s := range r.Searched {
		add("Replayed history %d from %v to %v.", s.Timeline, s.From, s.To)
	}
	if r.Summarized {
		add("To list the keys of the summarized updates, add --every-key.")
	}
	if r.InOtherSpace > 0 {
		space, advice := term.OtherKeySpace(l.flags.etcd)
		add("Matching keys were changed in the %s key space. To list these changes, %s.", space, advice)
	}
	damageFollows := func(g changelist.Gap) bool {
		return g.Damage != nil && g.After != nil && g.After.Instance >= r.Last.Instance
	}
	switch {
	case r.Updates == 0:
	case r.Last.Timeline != l.newest || slices.ContainsFunc(r.Gaps, damageFollows):
		add("These updates cannot be undone, because the archive has a gap after them. To return the keys to their "+
			"state before the last one, which discards later writes:\n  %s\n  arakoon load --prune %s",
			l.exportCommand(r.Last), strings.Join(append(l.givenFlags("config"), "undo.dump"), " "))
	default:
		if l.timelines {
			add("Only the updates of history %d can be undone. In another history, an INSTANCE may name another update.",
				l.newest)
		}
		add("To revert an update and keep later writes, start with this dry run:\n  arakoon backup undo %s",
			strings.Join(append([]string{"INSTANCE"}, l.givenFlags("config", "from", "temp-dir")...), " "))
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

// givenFlags returns the shell words that repeat the named flags of this command.
func (l *changeListing) givenFlags(names ...string) (options []string) {
	for _, name := range names {
		switch flag := l.command.Flags().Lookup(name); {
		case !flag.Changed || flag.Value.String() == "false" && flag.Value.Type() == "bool":
		case flag.Value.Type() == "bool":
			options = append(options, "--"+name)
		default:
			options = append(options, "--"+name, term.ShellWord(flag.Value.String()))
		}
	}
	return options
}

// exportCommand returns the command that exports the selected keys as they were before u.
func (l *changeListing) exportCommand(u changelist.Update) string {
	options := l.givenFlags("etcd", "hex", "base64", "config", "from", "temp-dir")
	if !l.query.Keys.Prefix {
		options = slices.Insert(options, 0, "--key")
	}
	if l.timelines {
		options = append(options, "--history", fmt.Sprint(u.Timeline))
	}
	options = append(options, "--to-instance", fmt.Sprint(u.Instance-1), "--file", "undo.dump")
	key := term.ShellWord(l.argument)
	if strings.HasPrefix(l.argument, "-") {
		return fmt.Sprintf("arakoon backup export %s -- %s", strings.Join(options, " "), key)
	}
	return fmt.Sprintf("arakoon backup export %s %s", key, strings.Join(options, " "))
}

func describeGap(g changelist.Gap) string {
	var text string
	switch {
	case g.After != nil && g.Before != nil:
		text = fmt.Sprintf("the changes between %v and %v are unknown", g.After, g.Before)
	case g.After != nil:
		text = fmt.Sprintf("the changes after %v are unknown", g.After)
	case g.Before != nil:
		text = fmt.Sprintf("the changes up to %v are unknown", g.Before)
	default:
		text = "no part of the interval can be replayed"
	}
	if g.Reason != "" {
		text += ": " + g.Reason
	}
	switch {
	case g.KeysDiffer:
		text += ". The selected keys differ between these two points"
	case g.After != nil && g.Before != nil:
		text += ". The selected keys are the same at both points"
	}
	return text
}

// gapsError returns the error for a list with gaps.
func gapsError(gaps []changelist.Gap, restorable []archive.Range) error {
	var text strings.Builder
	text.WriteString("the list is incomplete, because the archive does not cover the whole interval")
	code := term.ExitFailure
	for _, g := range gaps {
		fmt.Fprintf(&text, "\n  %s", describeGap(g))
		if g.Damage != nil {
			code = term.ExitIntegrity
		}
	}
	text.WriteString("\n  next: ")
	switch {
	case code == term.ExitIntegrity || len(restorable) == 0:
		text.WriteString("run arakoon backup verify")
	default:
		text.WriteString("choose times for --since and --until within one range of the archive:")
		for _, r := range restorable {
			fmt.Fprintf(&text, "\n    %v", r)
		}
	}
	return term.WithExitCode(code, errors.New(text.String()))
}
