package offlinecmd

import (
	"bufio"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// inspectStore opens the store file in args or of o.node read-only, and prints the report that o selects.
func inspectStore(a *term.App, args []string, o inspectOptions) error {
	f, err := datafile.OpenStore(a, args, o.node)
	if err != nil {
		return err
	}
	defer f.Close()
	switch {
	case o.verify:
		err = checkStore(a, f)
	case o.dump:
		w := bufio.NewWriter(a.Stdout)
		err = errors.Join(tree.Dump(w, f, f.Name, o.values), w.Flush())
	default:
		err = statStore(a, f)
	}
	return datafile.StoreError(err)
}

func checkStore(a *term.App, f datafile.Store) error {
	report := a.CountProgress("page")
	r, err := tree.Check(f, f.Name, func(done, total uint64) { report(int(done), int(total)) })
	if err != nil {
		return err
	}
	var failed error
	if !r.Clean() {
		failed = term.Silent(term.ErrIntegrity)
	}
	if a.IsJSON() {
		findings := []term.Object{}
		for _, x := range r.Findings {
			findings = append(findings, term.Object{"page": x.Page, "text": x.Text})
		}
		return errors.Join(a.PrintJSON(term.Object{"clean": r.Clean(), "instance": r.Meta.Applied, "keys": r.Keys,
			"content_digest": r.Sum.String(), "revised_entries": r.Second.Keys,
			"pages": r.Pages, "free_pages": r.FreePages, "findings": findings, "more_findings": r.More,
			"notes": term.OrEmpty(r.Notes)}), failed)
	}
	w := bufio.NewWriter(a.Stdout)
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

func statStore(a *term.App, f datafile.Store) error {
	s, err := tree.Stat(f, f.Name)
	if err != nil {
		return err
	}
	if a.IsJSON() {
		return a.PrintJSON(statObject(&s))
	}
	t := a.NewTable("FIELD", "VALUE")
	row := func(what, format string, args ...any) {
		t.Row(what, fmt.Sprintf(format, args...))
	}
	row("keys", "%d", s.Keys)
	row("content digest", "%v", s.Sum)
	if s.Second.Keys > 0 {
		row("etcd key space", "%d entries with history and leases, digest %v", s.Second.Keys, s.Second.Sum)
	}
	row("file", "%s, %d pages", term.FormatSize(s.FileBytes), s.Pages)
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
	return t.End()
}

func statObject(s *tree.FileStat) term.Object {
	slots := []term.Object{}
	for _, m := range s.Slots {
		slots = append(slots, term.Object{"checkpoint": m.Checkpoint, "instance": m.Meta.Applied,
			"installed": m.Meta.Installed, "newest": m.Newest, "bad": m.Bad})
	}
	return term.Object{"keys": s.Keys, "content_digest": s.Sum.String(), "revised_entries": s.Second.Keys,
		"file_bytes": s.FileBytes, "pages": s.Pages, "height": s.Height,
		"leaf_pages": s.LeafPages, "leaf_fill_percent": s.LeafFill, "branch_pages": s.BranchPages, "overflow_pages": s.OverflowPages,
		"free_pages": s.FreePages, "free_list_pages": s.FreeListPages, "subtrees_to_free": s.ToFree, "slots": slots}
}
