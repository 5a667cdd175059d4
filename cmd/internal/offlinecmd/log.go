package offlinecmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// inspectLog opens the transaction log in args or of o.node read-only, and prints the report that o selects.
func inspectLog(a *term.App, args []string, o inspectOptions) error {
	dir, archive, err := logDirs(a, args, o.node)
	if err != nil {
		return err
	}
	d, err := offline.Open(dir, archive)
	if err != nil {
		return err
	}
	defer d.Close()
	switch {
	case o.verify:
		return verifyLog(a, d)
	case o.dump:
		return dumpLog(a, d)
	}
	return listLog(a, d)
}

// logDirs returns the directories of the log and of its compressed files, from either a directory
// argument or the configuration of the named node.
func logDirs(a *term.App, args []string, node string) (dir, archive string, err error) {
	if len(args) == 1 && node == "" {
		return args[0], "", datafile.RefuseWrongKind(args[0], "a directory")
	}
	if len(args) == 1 || node == "" || connect.ConfigPath(a) == "" {
		return "", "", term.UsageErrorf("specify one log: pass either its directory, or --config FILE and --node NAME")
	}
	n, err := connect.ConfiguredNode(a, node)
	if err != nil {
		return "", "", err
	}
	return n.TLogDir, n.TLXDir, server.RefuseEtcdDir(n.TLogDir)
}

func dumpLog(a *term.App, d *offline.Disk) error {
	w := bufio.NewWriter(a.Stdout)
	return errors.Join(tlog.Dump(w, d, ".", describeUserChange), w.Flush())
}

// describeUserChange describes an encoded update that changes users, enables a feature or records a
// load. The description includes the caller but no token hash. It returns "" for all other updates,
// so that a log dump does not reveal keys.
func describeUserChange(update []byte) string {
	u, _ := command.Decode(update)
	_, bare := command.Caller(u)
	switch bare.(type) {
	case command.UserChange, command.EnableFeature, command.RecordLoad:
		return command.Describe(u)
	default:
		return ""
	}
}

var errNoLog = errors.New("no log files found; pass the node's tlog_dir")

func listLog(a *term.App, d *offline.Disk) error {
	segments, err := tlog.Ls(d, ".")
	if err != nil || len(segments) == 0 {
		return cmp.Or(err, errNoLog)
	}
	var list []term.Object
	damaged := false
	t := a.NewTable("FILE", "FIRST", "LAST", "ENTRIES", "BATCHES", "SIZE", "UNCOMPRESSED", "NOTE")
	for i := range segments {
		s := &segments[i]
		damaged = damaged || len(s.Damage) > 0
		list = append(list, segmentObject(s))
		t.Row(s.Name, instance(s.First), instance(s.Last), strconv.Itoa(s.Entries), strconv.Itoa(s.Batches),
			term.FormatSize(s.Bytes), term.FormatSize(s.Length), segmentNote(s))
	}
	err = a.EndList(t, "segments", list)
	if err == nil && damaged {
		err = term.Silent(term.ErrIntegrity)
	}
	return err
}

// instance formats i for a table, using "-" for zero.
func instance(i core.Instance) string {
	if i == 0 {
		return "-"
	}
	return strconv.FormatUint(uint64(i), 10)
}

// segmentNote returns the NOTE column for a log file.
func segmentNote(s *tlog.SegmentInfo) string {
	var notes []string
	if !s.Live {
		notes = append(notes, "obsolete: removed at the next startup")
	}
	if s.Replaces != 0 {
		notes = append(notes, fmt.Sprintf("replaces %03d", s.Replaces))
	}
	for _, d := range s.Damage {
		notes = append(notes, "DAMAGED "+d)
	}
	return strings.Join(notes, "; ")
}

func segmentObject(s *tlog.SegmentInfo) term.Object {
	return term.Object{"file": s.Name, "number": s.Number, "kind": s.Kind, "first": s.First, "last": s.Last,
		"entries": s.Entries,
		"batches": s.Batches, "size_bytes": s.Bytes, "uncompressed_bytes": s.Length, "follows": s.Follows, "replaces": s.Replaces,
		"sealed": s.KnownSynced, "counts": s.Live, "damage": term.OrEmpty(s.Damage)}
}

// offlineDamageAdvice is the next step after a check of a stopped node's files has found damage. The
// check cannot know whether a healthy peer exists.
const offlineDamageAdvice = "Next: keep the files and start the node, which repairs them from its own data or from a healthy peer. " +
	"If no intact copy exists, the node reports that. Then stop it and run arakoon cluster recover"

func verifyLog(a *term.App, d *offline.Disk) error {
	if err := tlog.RefuseOldCluster(d, "."); err != nil {
		return err
	}
	var progress io.Writer = io.Discard
	if term.IsTerminal(a.Stderr) {
		progress = a.Stderr
	}
	r, err := tlog.Verify(progress, d, ".")
	if err != nil {
		return err
	}
	if r.Segments == 0 && len(r.Damage) == 0 {
		return errNoLog
	}
	var failed error
	if len(r.Damage) > 0 {
		failed = term.Silent(term.ErrIntegrity)
	}
	if a.IsJSON() {
		return errors.Join(a.PrintJSON(term.Object{"intact": failed == nil, "segments": r.Segments, "batches": r.Batches,
			"entries":    r.Entries,
			"read_bytes": r.Bytes, "damage": term.OrEmpty(r.Damage), "notes": term.OrEmpty(r.Notes)}), failed)
	}
	w := bufio.NewWriter(a.Stdout)
	for _, d := range r.Damage {
		fmt.Fprintln(w, "DAMAGED "+d)
	}
	for _, n := range r.Notes {
		fmt.Fprintln(w, "note: "+n)
	}
	word := "intact"
	if failed != nil {
		word = "damaged"
	}
	fmt.Fprintf(w, "%s: %d files, %d batches, %d entries, %s\n",
		word, r.Segments, r.Batches, r.Entries, term.FormatSize(r.Bytes))
	if failed != nil {
		fmt.Fprintln(w, offlineDamageAdvice)
	}
	return errors.Join(w.Flush(), failed)
}
