package recovercmd

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// recoverReport collects the findings of one run of "cluster recover".
type recoverReport struct {
	app   *term.App
	cfg   *config.Config
	node  *config.Node
	flags *recoverFlags

	plan         *recovery.Plan
	responses    []recovery.Response
	ahead        []recovery.Response  // running members that hold more than the sources
	contents     *recovery.Contents   // nil if the log was not replayed
	inapplicable *recovery.ApplyError // nil unless an entry stopped the replay
	result       *recovery.Result     // nil unless the recovery was carried out
}

func (r *recoverReport) print() error {
	r.app.PrintWarnings(holdWarnings(r.cfg, r.contents))
	if r.app.IsJSON() {
		return r.app.PrintJSON(r.object())
	}
	w := bufio.NewWriter(r.app.Stdout)
	printSection(w, "Files", r.fileLines())
	printSection(w, "Other members", r.memberLines())
	printSection(w, "Kept", r.keptLines())
	printSection(w, "Lost", r.lostLines())
	printSection(w, "Must stay off", r.stayOffLines(r.stayOff()))
	switch {
	case r.result != nil:
		r.printResult(w)
	case r.inapplicable != nil || r.plan.Consented() != nil || r.flags.yes: // the error names the next step
	case len(r.ahead) > 0:
		fmt.Fprintf(w, "This was a dry run, and nothing was changed. The recovery is refused while a running member holds more.\nNext: %s.\n", r.aheadAdvice())
	default:
		if len(r.plan.Voters()) > 0 && !r.flags.alone {
			fmt.Fprintln(w, "The new cluster will wait for a majority of its voters. If their machines are gone, add --alone.")
		}
		fmt.Fprintf(w, "This was a dry run, and nothing was changed. The new store needs about %d MiB of free space.\nNext: %s\n", r.plan.SpaceNeeded()>>20+1, r.commandLine())
	}
	return w.Flush()
}

// holdWarnings returns the warnings about a held protocol version after the recovery. c is nil if the
// contents are unknown.
func holdWarnings(cfg *config.Config, c *recovery.Contents) []string {
	if c == nil {
		return nil
	}
	if text := advice.HoldAfterRecovery(cfg.MaxProtocolVersion, c.Version); text != "" {
		return []string{text}
	}
	return nil
}

func printSection(w io.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(w, "%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}

func (r *recoverReport) printResult(w io.Writer) {
	g := r.result.Genesis
	fmt.Fprintf(w, "%s is now the only voter of cluster_incarnation %v, which continues after instance %d.\n", r.node.Name, g.Cluster, g.Start)
	if r.result.Suffix != "" {
		fmt.Fprintf(w, "The old files are kept in its directories as *%s.\n", r.result.Suffix)
	}
	printSection(w, "Next", r.nextSteps())
}

// nextSteps returns the steps that follow a completed recovery.
func (r *recoverReport) nextSteps() (steps []string) {
	g := r.result.Genesis
	if contradictsPin(r.cfg, g) {
		steps = append(steps, fmt.Sprintf(
			"Set cluster_incarnation = %v in the configuration file of every node of the new cluster.", g.Cluster))
	}
	steps = append(steps, "Start "+r.node.Name+".")
	if names := r.stoppedNames(); len(names) > 0 {
		steps = append(steps, fmt.Sprintf("Stop %s, and move the files of each to a safe place. "+
			"A node that a conflict has stopped does not give them up by itself.", strings.Join(names, ", ")))
	}
	running := func(name string) bool {
		return slices.ContainsFunc(r.responses, func(a recovery.Response) bool { return a.Node == name && !a.Stopped })
	}
	absent := slices.DeleteFunc(slices.Clone(g.Returning), running)
	if len(absent) > 0 {
		steps = append(steps, fmt.Sprintf(
			"Start %s with %s. Each joins and votes by itself, if it runs this release.",
			strings.Join(absent, ", "), emptyStart(r.node)),
			"Never delete old files for that. A node that starts with them and reaches "+r.node.Name+" reports if it holds more updates.")
	}
	if len(absent) < len(g.Returning) {
		steps = append(steps, "Leave the running voters as they are. They join by themselves, or report that they are fenced.")
	}
	steps = append(steps, awaitedLines(g, r.flags.aloneAdvice(r.node))...)
	if learners := r.standbyLearners(); len(learners) > 0 {
		steps = append(steps, fmt.Sprintf("If the former voters will not return, then run arakoon member promote NODE "+
			"for each of these learners: %s.", strings.Join(learners, ", ")))
	}
	return steps
}

// emptyStart describes how the other nodes must start, so that they join n instead of forming a cluster of their own.
func emptyStart(n *config.Node) string {
	if n.EtcdFlags {
		return "empty directories and --initial-cluster-state existing"
	}
	return "empty directories"
}

// awaitedLines states whether a new cluster waits for its other voters, if it has any.
func awaitedLines(g *core.Genesis, aloneAdvice string) []string {
	survivor := g.Voters[0].Name
	switch {
	case len(g.Returning) == 0:
		return nil
	case g.Awaited == 0:
		return []string{survivor + " serves at once, without waiting for the other voters."}
	case g.Version < core.FormingSince:
		return []string{
			fmt.Sprintf("%s serves once it has been joined by %d of the voters %s. Because the protocol version is held, "+
				"it does not wait for their copies, and new updates are on one disk until they vote.",
				survivor, g.Awaited, strings.Join(g.Returning, ", ")),
			aloneAdvice,
		}
	}
	return []string{
		fmt.Sprintf("%s serves no client until it has been joined by %d of the voters %s, and they have copied the data.",
			survivor, g.Awaited, strings.Join(g.Returning, ", ")),
		aloneAdvice,
	}
}

// stoppedNames returns the running members that a conflict has stopped, whichever history they hold.
func (r *recoverReport) stoppedNames() (names []string) {
	for _, a := range r.responses {
		if a.Stopped && !r.flags.clone {
			names = append(names, a.Node)
		}
	}
	return slices.Compact(names)
}

// standbyLearners returns the running members that the master will not promote by itself, if the recovered
// cluster waits for former voters.
func (r *recoverReport) standbyLearners() (names []string) {
	returning := r.result.Genesis.Returning
	if r.plan == nil || r.flags.clone || len(returning) == 0 {
		return nil
	}
	for _, m := range r.plan.Members {
		running := slices.ContainsFunc(r.responses, func(a recovery.Response) bool { return a.Node == m.Name })
		if running && m.Name != r.node.Name && !slices.Contains(returning, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// contradictsPin reports whether the option cluster_incarnation keeps the nodes of a new cluster from
// starting.
func contradictsPin(cfg *config.Config, g *core.Genesis) bool {
	return cfg.ClusterIncarnation != "" && !g.Matches(cfg.ClusterIncarnation)
}

// printResumed reports on a recovery that an earlier run had decided but not completed.
func (r *recoverReport) printResumed() error {
	if r.app.IsJSON() {
		return r.app.PrintJSON(r.earlierObject("resumed"))
	}
	w := bufio.NewWriter(r.app.Stdout)
	r.printEarlierWarnings(w)
	if r.flags.yes {
		fmt.Fprintln(w, "Completed an earlier recovery that was interrupted.")
		r.printResult(w)
		return w.Flush()
	}
	fmt.Fprintln(w, "An earlier recovery was interrupted after it had renamed old files. This was a dry run, and nothing was changed.")
	if r.result.Parent() != nil {
		fmt.Fprintf(w, "Starting %s would complete it without asking the members, and would fence the old members that have no master.\n", r.node.Name)
	}
	fmt.Fprintln(w, "Next: repeat this command with --yes, which completes it.")
	return w.Flush()
}

// printRepeated reports on a recovery that an earlier run has completed.
func (r *recoverReport) printRepeated() error {
	if r.app.IsJSON() {
		return r.app.PrintJSON(r.earlierObject("already_recovered"))
	}
	w := bufio.NewWriter(r.app.Stdout)
	fmt.Fprintf(w, "%s is already recovered and has not served since. Nothing was changed.\n", r.node.Name)
	r.printEarlierWarnings(w)
	r.printResult(w)
	return w.Flush()
}

func (r *recoverReport) earlierObject(state string) term.Object {
	return r.resultObject(term.Object{"node": r.node.Name, state: true, "through": r.result.Genesis.Start,
		"stay_off": term.OrEmpty(r.earlierStayOff())})
}

// printEarlierWarnings repeats the warnings of an earlier run, as far as its genesis records them. The
// genesis does not record whether the sources were complete, so the warnings assume that they were not.
func (r *recoverReport) printEarlierWarnings(w io.Writer) {
	parent := r.result.Parent()
	if parent == nil {
		return
	}
	var lost []string
	for _, i := range parent.Skipped {
		lost = append(lost, fmt.Sprintf("The updates of instance %d are voided.", i))
	}
	lost = append(lost, fmt.Sprintf("Any update that was acknowledged after instance %d is lost, and so is any data that the first run gave up.", parent.Through))
	printSection(w, "Lost", lost)
	printSection(w, "Must stay off", r.stayOffLines(r.earlierStayOff()))
}

// earlierStayOff returns the other voters of the cluster that an earlier run has replaced.
func (r *recoverReport) earlierStayOff() []string {
	switch {
	case r.result.Parent() == nil:
		return nil
	case len(r.result.Others) > 0:
		return r.result.Genesis.Returning
	}
	return slices.DeleteFunc(r.cfg.Names(), func(name string) bool { return name == r.node.Name })
}

// aheadAdvice returns the next step if running members hold more than the sources.
func (r *recoverReport) aheadAdvice() string {
	best := slices.MaxFunc(r.ahead, func(a, b recovery.Response) int { return cmp.Compare(a.Applied, b.Applied) })
	keep := fmt.Sprintf("stop %s, and add a current copy of its directories here with --from DIR", best.Node)
	if !best.Witness && (r.cfg.Master == "" || r.cfg.Master == best.Node) {
		keep = fmt.Sprintf("stop %s and run arakoon cluster recover %[1]s on its machine, "+
			"or add a current copy of its directories here with --from DIR", best.Node)
	}
	return fmt.Sprintf("%s. To give up the updates after instance %d instead, stop %s and repeat this command",
		keep, r.plan.Through, strings.Join(r.aheadNames(), ", "))
}

func (r *recoverReport) aheadNames() (names []string) {
	for _, a := range r.ahead {
		names = append(names, a.Node)
	}
	return slices.Compact(names)
}

func (r *recoverReport) fileLines() (lines []string) {
	for _, f := range r.plan.Findings {
		log := cmp.Or(f.LogProblem, fmt.Sprintf("log of %s, committed through instance %d, accepted through %d", f.Node, f.Commit, f.Last))
		store := cmp.Or(f.StoreProblem, fmt.Sprintf("store at instance %d", f.Checkpoint))
		lines = append(lines, fmt.Sprintf("%s: %s", f.Label, strings.Join(slices.Concat([]string{log}, f.Gaps, []string{store}), "; ")))
	}
	return lines
}

// otherMembers returns the names of all known members except the survivor.
func (r *recoverReport) otherMembers() []string {
	names := r.cfg.Names()
	for _, m := range r.plan.Members {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == r.node.Name })
}

func (r *recoverReport) memberLines() (lines []string) {
	if r.flags.clone {
		return nil
	}
	for _, name := range r.otherMembers() {
		lines = append(lines, name+": "+r.memberState(name))
	}
	return lines
}

func (r *recoverReport) memberState(name string) string {
	k := slices.IndexFunc(r.responses, func(a recovery.Response) bool { return a.Node == name })
	if k < 0 {
		return "does not respond"
	}
	switch a := r.responses[k]; {
	case slices.Contains(r.aheadNames(), name):
		return fmt.Sprintf("running without a majority, and holds MORE (instance %d)", a.Applied)
	case r.plan.ConflictsWith(a):
		return fmt.Sprintf("stopped with ANOTHER history (instance %d)", a.Applied)
	case a.Applied == 0:
		return "running without data"
	default:
		return fmt.Sprintf("running without a majority, at instance %d", a.Applied)
	}
}

func (r *recoverReport) undecidedUpdates() (updates int) {
	for _, a := range r.plan.Undecided {
		updates += a.Updates
	}
	return updates
}

func (r *recoverReport) keptLines() []string {
	p := r.plan
	lines := []string{fmt.Sprintf("The state through instance %d, with both key spaces, users and roles.", p.Through)}
	if len(p.Undecided) > 0 {
		lines = append(lines, fmt.Sprintf("This includes %d updates after instance %d that may or may not have been acknowledged.", r.undecidedUpdates(), p.Chosen))
	}
	if p.Merged && len(p.Losses) == 0 {
		lines = append(lines, fmt.Sprintf("The store is damaged, but every key range is readable in some copy at instance %d.", p.Base))
	}
	if r.contents == nil {
		return lines
	}
	return append(lines, contentsLines(r.contents)...)
}

func contentsObject(c *recovery.Contents) term.Object {
	return term.Object{"keys": c.Keys, "users": c.Users, "etcd_keys": c.MVCC.Keys, "leases": c.MVCC.Leases,
		"old_revision": c.MVCC.Revision, "revision": c.Revision}
}

func contentsLines(c *recovery.Contents) []string {
	lines := []string{fmt.Sprintf("%d keys, %d users, %d etcd keys, %d leases.", c.Keys, c.Users, c.MVCC.Keys, c.MVCC.Leases)}
	if c.Revision != 0 {
		lines = append(lines, fmt.Sprintf("The etcd revision jumps from %d to %d, and earlier revisions count as compacted.", c.MVCC.Revision, c.Revision))
	}
	if c.Repeatable {
		lines = append(lines, "This machine's clock is behind the data, so a second run from the same data could reuse revisions. Check the clock.")
	}
	return lines
}

func (r *recoverReport) lostLines() []string {
	p := r.plan
	var lines []string
	if len(p.Unreadable) > 0 {
		lines = append(lines, fmt.Sprintf("No copy of the log entry of instance %s is readable.", joinSpans(p.Unreadable, ", ")))
	}
	if len(p.Skipped) > 0 {
		lines = append(lines, fmt.Sprintf("The updates of instance %s are voided.", joinSpans(p.Skipped, ", ")))
	}
	if len(p.SkippedIntact) > 0 {
		lines = append(lines, fmt.Sprintf("The entry of instance %s is readable. Skip it only if it cannot be applied.", joinSpans(p.SkippedIntact, ", ")))
	}
	for _, l := range p.Losses {
		lines = append(lines, "Unreadable: "+describeLoss(l)+".")
	}
	for _, key := range r.orphans() {
		lines = append(lines, fmt.Sprintf("Dropped: etcd key %q, whose lease is unreadable.", key))
	}
	if len(lines) > 0 {
		lines = append(lines, "Later updates are kept, but conditional ones may get other results than their clients saw.")
	}
	switch dc := p.CompleteDatacentre(); {
	case r.flags.clone:
		return lines
	case slices.ContainsFunc(p.Findings, func(f recovery.Finding) bool { return f.Conflict }):
		return append(lines, "The cluster has stopped with two histories. "+
			"Every update that only the other one holds is lost.")
	case p.Unstarted() != nil:
		return append(lines, "These files come from an earlier recovery or restore. Any update that it gave up stays lost.")
	case p.Obsolete():
		return append(lines, "This cluster has been recovered before. Any update that the recovered cluster has acknowledged is lost, and its nodes must stay off.")
	case p.Complete():
		return append(lines, "No acknowledged update is lost, because no majority could acknowledge one without these logs.")
	case dc != "":
		return append(lines, fmt.Sprintf("No acknowledged update is lost, unless datacentre %s was waived after these files were last written.", dc))
	case p.OthersFormMajority():
		return append(lines, fmt.Sprintf("Any update that the other nodes acknowledged after instance %d is lost.", p.Through))
	case len(lines) == 0:
		return append(lines, fmt.Sprintf("The log is missing or damaged, so any update that was acknowledged after instance %d is lost.", p.Through))
	}
	return lines
}

func (r *recoverReport) orphans() []string {
	if r.result == nil {
		return nil
	}
	return r.result.Orphans
}

// describeLoss names the keys in an unreadable range. A page that is unreadable does not reveal the
// names of its keys, so only the bounds are known.
func describeLoss(l kvstore.Loss) string {
	keys := func(kind, from, to string) string {
		switch {
		case to == from+"\x00":
			return fmt.Sprintf("%s %q", kind, from)
		case to == "":
			return fmt.Sprintf("up to %d %ss from %q to the end", l.Keys, kind, from)
		}
		return fmt.Sprintf("up to %d %ss from %q to just before %q", l.Keys, kind, from, to)
	}
	if !l.MVCC {
		return keys("key", l.Lo, l.Hi.Key)
	}
	x := mvcc.ExtentOf(l.Lo, l.Hi.Key)
	var parts []string
	if x.Keys {
		parts = append(parts, keys("etcd key", x.From, x.To))
	}
	if x.Leases {
		parts = append(parts, "some etcd leases, together with their keys")
	}
	return cmp.Or(strings.Join(parts, ", and "), "part of the etcd history or indexes, but no keys")
}

// stayOff returns the voters that must stay off, because they could continue the old branch without the
// survivor. Running nodes are omitted. Such a node has either stopped for good, or has no master and is fenced
// when the survivor starts.
func (r *recoverReport) stayOff() []string {
	voters := r.plan.Voters()
	switch earlier := r.plan.Unstarted(); {
	case r.flags.clone:
		return nil
	case earlier != nil: // the voters for which these files wait may still hold the cluster before it
		voters = slices.Clone(earlier.Genesis.Returning)
	case !r.plan.OthersFormMajority():
		return nil
	case len(voters) == 0:
		voters = r.otherMembers()
	}
	return slices.DeleteFunc(voters, func(name string) bool {
		return slices.ContainsFunc(r.responses, func(a recovery.Response) bool { return a.Node == name })
	})
}

const yieldWarning = "If the old cluster still has a master, the new one stops when they meet, unless it has accepted an update. " +
	"To replace a cluster that serves, stop all of its nodes first."

func (r *recoverReport) stayOffLines(names []string) []string {
	if len(names) == 0 {
		return nil
	}
	return []string{
		fmt.Sprintf("%s, if they still have their old disks, until they can reach the recovered %s.", strings.Join(names, ", "), r.node.Name),
		"An old majority that reaches no member of the new cluster cannot be stopped, and would accept writes.",
		"That includes nodes of an older release, because the new cluster refuses their protocol version.",
		yieldWarning,
	}
}

func joinSpans(spans []recovery.Span, separator string) string {
	var texts []string
	for _, s := range spans {
		texts = append(texts, s.String())
	}
	return strings.Join(texts, separator)
}

// commandLine returns the command that carries out the plan and gives up all unreadable data.
func (r *recoverReport) commandLine() string {
	words := []string{"arakoon cluster recover", r.node.Name}
	if path := r.app.Flags.Config; path != os.Getenv(term.EnvConfig) && path != "" {
		words = append(words, "--config", term.ShellWord(path))
	}
	for _, dir := range r.flags.from {
		words = append(words, "--from", term.ShellWord(dir))
	}
	skip := slices.Concat(r.plan.Skipped, r.plan.Unreadable)
	if e := r.inapplicable; e != nil {
		skip = append(skip, recovery.Span{From: e.Instance, Through: e.Instance})
	}
	if len(skip) > 0 {
		words = append(words, "--skip", joinSpans(skip, " --skip "))
	}
	if len(r.plan.Losses) > 0 {
		words = append(words, "--drop-unreadable")
	}
	if r.flags.clone {
		words = append(words, "--clone")
	}
	if r.flags.alone {
		words = append(words, "--alone")
	}
	return strings.Join(slices.Concat(words, []string{"--yes"}, r.flags.words()), " ")
}

// consentAdvice returns the next step if some data cannot be recovered.
func (r *recoverReport) consentAdvice() string {
	switch {
	case len(r.ahead) > 0:
		return r.aheadAdvice()
	case r.inapplicable != nil:
		return "use a binary that can apply the entry. To give the entry up instead: " + r.commandLine()
	case len(r.otherMembers()) > 0:
		return "add copies of the other nodes' directories with --from DIR. To give the data up instead: " + r.commandLine()
	}
	return "if you have a copy of the node's directory, add it with --from DIR. To give the data up instead: " + r.commandLine()
}

func (r *recoverReport) object() term.Object {
	p := r.plan
	sources := []term.Object{}
	for _, f := range p.Findings {
		sources = append(sources, term.Object{"directory": f.Label, "node": f.Node, "commit": f.Commit,
			"accepted": f.Last, "checkpoint": f.Checkpoint,
			"log_problem": f.LogProblem, "store_problem": f.StoreProblem, "log_gaps": term.OrEmpty(f.Gaps),
			"fenced": f.Obsolete})
	}
	responses := []term.Object{}
	for _, a := range r.responses {
		responses = append(responses, term.Object{"node": a.Node, "cluster_incarnation": a.Cluster, "votes": a.Votes,
			"applied": a.Applied})
	}
	o := term.Object{"node": r.node.Name, "clone": r.flags.clone, "old_cluster_incarnation": p.Cluster.String(),
		"sources": sources, "responses": responses,
		"chosen": p.Chosen, "through": p.Through, "undecided_updates": r.undecidedUpdates(), "complete": p.Complete(), "complete_datacentre": p.CompleteDatacentre(),
		"unreadable_instances": spanObjects(p.Unreadable), "skipped_instances": spanObjects(p.Skipped), "unreadable_ranges": r.lossObjects(),
		"stay_off": term.OrEmpty(r.stayOff()), "members_ahead": term.OrEmpty(r.aheadNames()),
		"stopped_members":    term.OrEmpty(r.stoppedNames()),
		"space_needed_bytes": p.SpaceNeeded()}
	if r.contents != nil {
		o["contents"] = contentsObject(r.contents)
	}
	if e := r.inapplicable; e != nil {
		o["inapplicable_instance"] = e.Instance
	}
	orphans := []term.Object{}
	for _, key := range r.orphans() {
		orphan := term.Object{}
		r.app.Put(orphan, "key", []byte(key))
		orphans = append(orphans, orphan)
	}
	o["dropped_leased_keys"] = orphans
	return r.resultObject(o)
}

// resultObject adds the outcome of the recovery to o.
func (r *recoverReport) resultObject(o term.Object) term.Object {
	done := r.result != nil && r.flags.yes
	o["done"] = done
	if done {
		o["cluster_incarnation"] = r.result.Genesis.Cluster.String()
		o["old_files_suffix"] = r.result.Suffix
		o["joins_needed"] = r.result.Genesis.Awaited
		o["next_steps"] = r.nextSteps()
	}
	return o
}

func spanObjects(spans []recovery.Span) []term.Object {
	list := []term.Object{}
	for _, s := range spans {
		list = append(list, term.Object{"from": s.From, "through": s.Through})
	}
	return list
}

func (r *recoverReport) lossObjects() []term.Object {
	list := []term.Object{}
	for _, l := range r.plan.Losses {
		o := term.Object{"key_space": "native", "max_keys": l.Keys, "description": describeLoss(l)}
		x := mvcc.Extent{Keys: true, From: l.Lo, To: l.Hi.Key}
		if l.MVCC {
			o["key_space"] = "etcd"
			x = mvcc.ExtentOf(l.Lo, l.Hi.Key)
		}
		if x.Keys {
			r.app.Put(o, "from", []byte(x.From))
		}
		if x.To != "" {
			r.app.Put(o, "before", []byte(x.To))
		}
		list = append(list, o)
	}
	return list
}
