package cli

import (
	"bufio"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet"
)

func (a *app) storeCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "store COMMAND",
		Short: "Inspect a store file or a backup",
		Long:  "Inspect a store file or a backup on this machine without contacting the node.",
		Example: `  arakoon store check /var/lib/arakoon/arakoon_0.db
  arakoon store stat --config cluster.ini --node arakoon_0`,
	}
	c.AddCommand(a.storeTool("check", "Check the integrity of a store", `Read every page of a store file and verify the checksums, key order, counts and
content digest. Also verify that each page is accounted for exactly once, as either
in use or free. Print all problems found and exit with status 9 if there are any.`, a.checkStore),
		a.dumpStoreCommand(),
		a.storeTool("stat", "Show statistics of a store file", `Show statistics of a store file: the number of keys, the pages by type, the tree
height, the fill factor and both checkpoints.`, a.statStore))
	return c
}

// errFullBackup is returned by commands that were given a full backup but need another format.
var errFullBackup = errors.New("it is a backup from arakoon backup create. Next: inspect it with arakoon backup list or arakoon backup verify, " +
	"found a new cluster from it with arakoon restore, or extract keys for arakoon load with arakoon backup export")

// storeFile identifies a store file on a read-only disk.
type storeFile struct {
	*offline.Disk
	name string
}

// storeTool returns a subcommand of "arakoon store" that opens a store file read-only and calls do.
func (a *app) storeTool(name, short, long string, do func(f storeFile) error) *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   name + " FILE | " + name + " --config FILE --node NAME",
		Short: short,
		Long: long + `

The command does not modify the store file. Stop the node first, because a running
node would change the file while the command reads it.`,
		Example: fmt.Sprintf("  arakoon store %s /var/lib/arakoon/arakoon_0.db\n  arakoon store %[1]s --config cluster.ini --node arakoon_0", name),
		Args:    cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			f, err := a.openStore(args, node)
			if err != nil {
				return err
			}
			defer f.Close()
			return storeError(do(f))
		},
	}
	c.Flags().StringVar(&node, "node", "", "name of the node in --config whose store to read")
	return c
}

func (a *app) openStore(args []string, node string) (storeFile, error) {
	var dir, name string
	switch {
	case len(args) == 1 && node == "":
		if format, _, _ := fileFormatOf(args[0]); format == formatBackup { // any error is reported below
			return storeFile{}, fmt.Errorf("%s is not a store file: %w", args[0], errFullBackup)
		}
		if err := refuseEtcdSnapshot(args[0]); err != nil {
			return storeFile{}, err
		}
		dir, name = filepath.Split(args[0])
		if dir == "" {
			dir = "."
		}
	case len(args) == 1 || node == "" || a.configPath() == "":
		return storeFile{}, &usageError{"no store specified: pass its file, or --config FILE and --node NAME"}
	default:
		n, err := a.configuredNode(node)
		if err != nil {
			return storeFile{}, err
		}
		dir, name = n.StoreDir(), n.StoreFile()
	}
	running, err := offline.Running(dir)
	if err != nil {
		return storeFile{}, err
	}
	d, err := offline.Open(dir, "")
	if err != nil {
		return storeFile{}, err
	}
	if running && !isHeadCopy(dir, name) {
		d.Close()
		return storeFile{}, fmt.Errorf("a running node is using %s and may modify the store: stop the node, or inspect a backup", dir)
	}
	return storeFile{d, name}, nil
}

// isHeadCopy reports whether the named file is a head.db snapshot that is safe to read while its
// node runs. A snapshot is only ever replaced atomically. The head.db of a witness does not
// qualify, because it is modified in place.
func isHeadCopy(dir, name string) bool {
	if name != realnet.HeadFile {
		return false
	}
	s, err := offline.DescribeStore(filepath.Join(dir, name))
	return err == nil && s.Copied
}

// storeError wraps tree.ErrDamaged in errIntegrity, so that a corrupt store results in exit code 9.
func storeError(err error) error {
	if errors.Is(err, tree.ErrDamaged) {
		return fmt.Errorf("%w: %w", errIntegrity, err)
	}
	return err
}

func (a *app) checkStore(f storeFile) error {
	report := a.progress("page")
	r, err := tree.Check(f, f.name, func(done, total uint64) { report(int(done), int(total)) })
	if err != nil {
		return err
	}
	var failed error
	if !r.Clean() {
		failed = &silentError{errIntegrity}
	}
	if a.isJSON() {
		findings := []object{}
		for _, x := range r.Findings {
			findings = append(findings, object{"page": x.Page, "text": x.Text})
		}
		return errors.Join(a.json(object{"clean": r.Clean(), "instance": r.Meta.Applied, "keys": r.Keys, "content_digest": r.Sum.String(), "revised_entries": r.Second.Keys,
			"pages": r.Pages, "free_pages": r.FreePages, "findings": findings, "more_findings": r.More, "notes": orEmpty(r.Notes)}), failed)
	}
	w := bufio.NewWriter(a.stdout)
	for _, x := range r.Findings {
		fmt.Fprintf(w, "DAMAGED page %d: %s\n", x.Page, x.Text)
	}
	if r.More > 0 {
		fmt.Fprintf(w, "... and %d more findings\n", r.More)
	}
	for _, n := range r.Notes {
		fmt.Fprintf(w, "note: %s\n", n)
	}
	if r.Meta.TwoTrees {
		fmt.Fprintf(w, "etcd key space: %d entries with history and leases, digest %v\n", r.Second.Keys, r.Second.Sum)
	}
	word := "clean"
	if failed != nil {
		word = "damaged"
	}
	fmt.Fprintf(w, "%s: %d keys at instance %d, content digest %v, %d pages of which %d are free\n",
		word, r.Keys, r.Meta.Applied, r.Sum, r.Pages, r.FreePages)
	if failed != nil {
		fmt.Fprintln(w, offlineDamageAdvice+". If this file is a backup or a head.db, write a new one from a healthy node instead")
	}
	return errors.Join(w.Flush(), failed)
}

func (a *app) dumpStoreCommand() *cobra.Command {
	var values bool
	c := a.storeTool("dump", "Print the contents of a store", `Print the checkpoints, pages and keys of a store. With --values, also print values.`,
		func(f storeFile) error {
			w := bufio.NewWriter(a.stdout)
			return errors.Join(tree.Dump(w, f, f.name, values), w.Flush())
		})
	c.Flags().BoolVar(&values, "values", false, "also print values")
	return c
}

func (a *app) statStore(f storeFile) error {
	s, err := tree.Stat(f, f.name)
	if err != nil {
		return err
	}
	if a.isJSON() {
		return a.json(statObject(&s))
	}
	t := a.table("FIELD", "VALUE")
	row := func(what, format string, args ...any) {
		t.row(what, fmt.Sprintf(format, args...))
	}
	row("keys", "%d", s.Keys)
	row("content digest", "%v", s.Sum)
	if s.Second.Keys > 0 {
		row("etcd key space", "%d entries with history and leases, digest %v", s.Second.Keys, s.Second.Sum)
	}
	row("file", "%s, %d pages", size(s.FileBytes), s.Pages)
	row("height", "%d", s.Height)
	row("leaf pages", "%d, filled %d %%", s.LeafPages, s.LeafFill)
	row("branch pages", "%d", s.BranchPages)
	row("pages of large values", "%d", s.OverflowPages)
	row("free pages", "%d, plus %d free list pages", s.FreePages, s.FreeListPages)
	row("subtrees to be freed", "%d", s.ToFree)
	for i, m := range s.Slots {
		switch {
		case m.Bad != "":
			row(fmt.Sprintf("slot %d", i), "unusable: %s", m.Bad)
		default:
			note := ""
			if m.Newest {
				note = ", the newest"
			}
			row(fmt.Sprintf("slot %d", i), "checkpoint %d of instance %d%s", m.Checkpoint, m.Meta.Applied, note)
		}
	}
	return t.end()
}

func statObject(s *tree.FileStat) object {
	slots := []object{}
	for _, m := range s.Slots {
		slots = append(slots, object{"checkpoint": m.Checkpoint, "instance": m.Meta.Applied, "installed": m.Meta.Installed, "newest": m.Newest, "bad": m.Bad})
	}
	return object{"keys": s.Keys, "content_digest": s.Sum.String(), "revised_entries": s.Second.Keys, "file_bytes": s.FileBytes, "pages": s.Pages, "height": s.Height,
		"leaf_pages": s.LeafPages, "leaf_fill_percent": s.LeafFill, "branch_pages": s.BranchPages, "overflow_pages": s.OverflowPages,
		"free_pages": s.FreePages, "free_list_pages": s.FreeListPages, "subtrees_to_free": s.ToFree, "slots": slots}
}
