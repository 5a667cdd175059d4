package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) logCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "log COMMAND",
		Short: "Inspect a node's transaction log",
		Long:  "Inspect the transaction log files on this machine without contacting the node.",
		Example: `  arakoon log ls /var/lib/arakoon/arakoon_0
  arakoon log verify --config cluster.ini --node arakoon_0`,
	}
	c.AddCommand(a.logTool("ls", "List the files of a transaction log", `List the files of a transaction log, oldest first, with their instance ranges and
sizes and whether they are compressed or corrupt. Only headers are read.`, a.listLog),
		a.logTool("dump", "Print the contents of a transaction log", `Print a transaction log with one line per batch and per record. Corruption is
detected by the same rules as at node startup.`, a.dumpLog),
		a.logTool("verify", "Check the integrity of a transaction log", `Read the whole transaction log, including compressed files, and verify every
checksum and the continuity between files. Print any corruption and exit with status
9. A torn write at the end of the log, as left by a power failure, is not
corruption.`, a.verifyLog))
	return c
}

// logTool returns a subcommand of "arakoon log" that opens a transaction log read-only and calls
// do.
func (a *app) logTool(name, short, long string, do func(d *offline.Disk) error) *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   name + " DIR | " + name + " --config FILE --node NAME",
		Short: short,
		Long: long + `

The command does not modify the log. If the node is running, the command sees the
data written so far. If the node keeps compressed log files in a separate tlx_dir,
pass --config and --node instead of DIR.`,
		Example: fmt.Sprintf("  arakoon log %s /var/lib/arakoon/arakoon_0\n  arakoon log %[1]s --config cluster.ini --node arakoon_0", name),
		Args:    cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			dir, archive, err := a.logDirs(args, node)
			if err != nil {
				return err
			}
			d, err := offline.Open(dir, archive)
			if err != nil {
				return err
			}
			defer d.Close()
			return do(d)
		},
	}
	c.Flags().StringVar(&node, "node", "", "name of the node in --config whose log to read")
	return c
}

// logDirs returns the directories of the log and of its compressed files, from either a directory
// argument or the configuration of the named node.
func (a *app) logDirs(args []string, node string) (dir, archive string, err error) {
	if len(args) == 1 && node == "" {
		return args[0], "", nil
	}
	if len(args) == 1 || node == "" || a.configPath() == "" {
		return "", "", &usageError{"no log specified: pass its directory, or --config FILE and --node NAME"}
	}
	n, err := a.configuredNode(node)
	if err != nil {
		return "", "", err
	}
	return n.TLogDir, n.TLXDir, nil
}

// configuredNode loads the server configuration and returns the named node.
func (a *app) configuredNode(name string) (*config.Node, error) {
	cfg, _, err := config.Load(a.configPath())
	if err != nil {
		return nil, err
	}
	n := cfg.Node(name)
	if n == nil {
		return nil, &usageError{fmt.Sprintf("no node %s in %s", name, cfg.File)}
	}
	return n, nil
}

func (a *app) dumpLog(d *offline.Disk) error {
	w := bufio.NewWriter(a.stdout)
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

func (a *app) listLog(d *offline.Disk) error {
	segments, err := tlog.Ls(d, ".")
	if err != nil {
		return err
	}
	var list []object
	damaged := false
	t := a.table("FILE", "FIRST", "LAST", "ENTRIES", "BATCHES", "SIZE", "UNCOMPRESSED", "NOTE")
	for i := range segments {
		s := &segments[i]
		damaged = damaged || len(s.Damage) > 0
		list = append(list, segmentObject(s))
		t.row(s.Name, instance(s.First), instance(s.Last), strconv.Itoa(s.Entries), strconv.Itoa(s.Batches),
			size(s.Bytes), size(s.Length), segmentNote(s))
	}
	err = a.endList(t, "segments", list)
	if err == nil && damaged {
		err = &silentError{errIntegrity}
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

// size formats a byte count with a binary unit, for example "1.5 MiB".
func size(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	v := float64(n)
	k := 0
	for v >= 1024 && k < len(units)-1 {
		v = v / 1024
		k++
	}
	if k == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", v, units[k])
}

// segmentNote returns the NOTE column of "log ls" for a log file.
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

func segmentObject(s *tlog.SegmentInfo) object {
	return object{"file": s.Name, "number": s.Number, "kind": s.Kind, "first": s.First, "last": s.Last, "entries": s.Entries,
		"batches": s.Batches, "size_bytes": s.Bytes, "uncompressed_bytes": s.Length, "follows": s.Follows, "replaces": s.Replaces,
		"sealed": s.KnownSynced, "counts": s.Live, "damage": orEmpty(s.Damage)}
}

// offlineDamageAdvice is the next step after a check of a stopped node's files has found damage. The
// check cannot know whether a healthy peer exists.
const offlineDamageAdvice = "Next: keep the files and start the node, which repairs them from its own data or from a healthy peer. " +
	"If no intact copy exists, the node reports that. Then stop it and run arakoon cluster recover"

func (a *app) verifyLog(d *offline.Disk) error {
	var progress io.Writer = io.Discard
	if isTerminal(a.stderr) {
		progress = a.stderr
	}
	r, err := tlog.Verify(progress, d, ".")
	if err != nil {
		return err
	}
	if r.Segments == 0 && len(r.Damage) == 0 {
		return errors.New("no log files found; pass the node's tlog_dir")
	}
	var failed error
	if len(r.Damage) > 0 {
		failed = &silentError{errIntegrity}
	}
	if a.isJSON() {
		return errors.Join(a.json(object{"intact": failed == nil, "segments": r.Segments, "batches": r.Batches, "entries": r.Entries,
			"read_bytes": r.Bytes, "damage": orEmpty(r.Damage), "notes": orEmpty(r.Notes)}), failed)
	}
	w := bufio.NewWriter(a.stdout)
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
	fmt.Fprintf(w, "%s: %d files, %d batches, %d entries, %s\n", word, r.Segments, r.Batches, r.Entries, size(r.Bytes))
	if failed != nil {
		fmt.Fprintln(w, offlineDamageAdvice)
	}
	return errors.Join(w.Flush(), failed)
}

// orEmpty replaces a nil slice with an empty slice, so that it is encoded in JSON as [] instead of
// null.
func orEmpty(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}
