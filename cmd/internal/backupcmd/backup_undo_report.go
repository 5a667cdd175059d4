package backupcmd

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/internal/changelist"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// maxExamples is the number of keys that the report of an undo names for each undoGroup.
const maxExamples = 3

// undoGroup holds keys that were changed by the same users, and that the undo treats in the same way.
type undoGroup struct {
	action  bulk.Action
	authors []string
	keys    []string
}

// groupWrites returns the groups of the keys that an undo writes, in the order of their lowest keys.
func groupWrites(keys []*changelist.Reversal, outcomes []bulk.Outcome) (groups []*undoGroup) {
	byName := map[string]*undoGroup{}
	for i, o := range outcomes {
		if o.Action == bulk.Keep || o.Action == bulk.Skip {
			continue
		}
		name := fmt.Sprintf("%s %q", o.Action, keys[i].Authors)
		if byName[name] == nil {
			byName[name] = &undoGroup{action: o.Action, authors: keys[i].Authors}
			groups = append(groups, byName[name])
		}
		byName[name].keys = append(byName[name].keys, keys[i].Key)
	}
	return groups
}

// describe returns g as a line of text and as JSON.
func (g *undoGroup) describe(a *term.App) (string, term.Object) {
	var shown []string
	var examples []term.Object
	for _, key := range g.keys[:min(len(g.keys), maxExamples)] {
		shown = append(shown, a.Show([]byte(key)))
		example := term.Object{}
		a.Put(example, "key", []byte(key))
		examples = append(examples, example)
	}
	line := fmt.Sprintf("  %s %d of the keys changed by %s, such as %s",
		g.action, len(g.keys), strings.Join(g.authors, " and "), strings.Join(shown, ", "))
	return line, term.Object{"action": g.action, "users": g.authors, "count": len(g.keys), "examples": examples}
}

// report prints the result of an undo, and returns the error that determines the exit status.
func (u *undo) report(plan *changelist.Undo, outcomes []bulk.Outcome) (err error) {
	a := u.a
	space, _ := term.OtherKeySpace(!plan.MVCC)
	lines := []string{
		fmt.Sprintf("The mistake begins with instance %s at %v: %s by %s.",
			plan.First.Label(), plan.First.Time, plan.First.Operation, plan.First.Author()),
		fmt.Sprintf("The mistake changed %d %s keys from %s to %s. Its operations are: %s.",
			len(plan.Keys), space, a.Show([]byte(plan.Keys[0].Key)), a.Show([]byte(plan.Keys[len(plan.Keys)-1].Key)),
			strings.Join(plan.Operations, ", ")),
		fmt.Sprintf("A change that was made and reverted after %v cannot be seen.", plan.Through),
	}
	count := map[bulk.Action]int{}
	skipped := []term.Object{}
	for i, outcome := range outcomes {
		count[outcome.Action]++
		if key := []byte(plan.Keys[i].Key); outcome.Action == bulk.Skip {
			o := term.Object{"reason": outcome.Reason}
			a.Put(o, "key", key)
			skipped = append(skipped, o)
			lines = append(lines, fmt.Sprintf("  skip %s: %s", a.Show(key), outcome.Reason))
		}
	}
	writes := []term.Object{}
	for _, g := range groupWrites(plan.Keys, outcomes) {
		line, o := g.describe(a)
		lines = append(lines, line)
		writes = append(writes, o)
	}
	format := "Created %d, overwrote %d and deleted %d of %d keys. Skipped %d, and %d had their old value already."
	var next []string
	if !u.reverter.Write {
		format = "Would create %d, overwrite %d and delete %d of %d keys. Would skip %d, and %d have their old value " +
			"already. Nothing was changed."
		if !u.needsChoice(plan) {
			next = []string{"repeat the command with --yes"}
		}
	}
	if a.IsJSON() {
		err = a.PrintJSON(term.Object{"dry_run": !u.reverter.Write, "etcd": plan.MVCC, "users": plan.Authors,
			"created": count[bulk.Create], "overwritten": count[bulk.Overwrite], "deleted": count[bulk.Delete],
			"restored": len(plan.Keys) - len(skipped), "skipped": skipped, "writes": writes,
			"through": pointFields(plan.Through)})
	} else {
		total := fmt.Sprintf(format, count[bulk.Create], count[bulk.Overwrite], count[bulk.Delete], len(plan.Keys),
			len(skipped), count[bulk.Keep])
		err = a.PrintSteps(append(lines, total), next)
	}
	switch {
	case err != nil:
	case u.needsChoice(plan):
		err = term.UsageErrorf("the range holds updates of several users: %s. Nothing was changed. "+
			"Next: repeat the command with --by USER for each user whose updates are to be reverted",
			strings.Join(plan.Authors, ", "))
	case len(skipped) > 0 && u.reverter.Write:
		err = term.ExitErrorf(term.ExitAssertion, "the undo has finished, but skipped %d of the keys. "+
			"Next: to see their old values, run arakoon backup changes KEY --values --etcd=%t", len(skipped), plan.MVCC)
	}
	return err
}
