package recovercmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

// recoverFlags holds the flags of "cluster recover".
type recoverFlags struct {
	target
	yes, dropUnreadable, clone, alone bool
	from, skip                        []string
}

// RecoverCommand returns the command "arakoon cluster recover".
func RecoverCommand(a *term.App) *cobra.Command {
	var f recoverFlags
	c := &cobra.Command{
		Use:   "recover [NODE] [-- ETCD_FLAGS]",
		Short: "Continue from one node's files after a lost majority or damage everywhere",
		Long: `Start a new cluster from the files of NODE, which must be stopped. Use this command
if a majority of the voters is lost, if the same data is damaged on every node, or
if the only node is damaged. It also chooses the history of NODE after the cluster
has stopped with two histories. NODE may be omitted if only one node has files on
this machine.

For a member that is started with etcd's flags, pass --data-dir instead of a
configuration file. Its flags after --, and its ETCD_* variables, also work. They
are required with --wal-dir or --clone, or if the log is unreadable.

Without --yes, nothing is changed. The command prints what would be kept, what may
be lost, and which machines must stay off. It first asks all known members, and
refuses if a working majority or a recovered cluster responds. It also refuses
while a member that holds more than the given files is running.

With --yes, it writes a new store and a new log in the node's directories, which
needs free space for one copy of the store. The old files are renamed and kept.
Both key spaces, users and roles are kept. etcd revisions jump ahead and their
history is compacted. If the command is interrupted, repeat it.

Start NODE afterwards, and the other nodes with empty directories. NODE serves no
client until a majority of the former voters has joined it and copied the data. If
those machines are gone, pass --alone, or run "arakoon node serve-alone" once NODE
is waiting. To replace a cluster that serves, stop all of its nodes first. NODE
otherwise stops when it meets that cluster.

--from adds a copy of another node's directory. Its log entries and the readable
parts of its store are merged in. Data that is unreadable in every copy is given up
only with --skip or --drop-unreadable. Until then the command exits with status 9.

--clone turns a copy of a node's files into an independent cluster. The
configuration file must give every node a new address, and lists the voters for which
the clone waits. The original cluster is not affected.`,
		Example: `  arakoon cluster recover arakoon_0
  arakoon cluster recover arakoon_0 --yes
  arakoon cluster recover --data-dir /var/lib/etcd --yes
  arakoon cluster recover arakoon_0 --from /mnt/arakoon_1 --skip 1207 --yes
  arakoon cluster recover arakoon_0 --config test.ini --clone --yes`,
		Annotations: map[string]string{term.ForOutage: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			return recoverCluster(cmd.Context(), a, f.operands(args), &f)
		},
	}
	f.addTo(c)
	c.Flags().BoolVar(&f.yes, "yes", false, "carry out the recovery")
	c.Flags().StringArrayVar(&f.from, "from", nil, "also read this copy of another node's directory (repeatable)")
	c.Flags().StringSliceVar(&f.skip, "skip", nil, "void the log entry of this instance, or of a range such as 7-9 (repeatable)")
	c.Flags().BoolVar(&f.dropUnreadable, "drop-unreadable", false, "give up the keys that no store can read")
	c.Flags().BoolVar(&f.clone, "clone", false, "create an independent cluster that replaces no other")
	c.Flags().BoolVar(&f.alone, "alone", false, aloneUsage)
	return c
}

const aloneUsage = "serve without waiting for a majority of the voters, whose machines must be gone or stay off"

func recoverCluster(ctx context.Context, a *term.App, args []string, f *recoverFlags) error {
	skip, err := parseSpans(f.skip)
	if err != nil {
		return err
	}
	f.name = term.OptionalArgument(args)
	if strings.Contains(f.name, "/") && f.member.DataDir == "" { // no node has such a name
		f.member.DataDir = f.name
		f.name = ""
	}
	translate := f.member.Current
	if f.clone {
		translate = f.member.Initial
	}
	cfg, err := f.load(a, translate)
	if err != nil {
		return err
	}
	if f.name != "" {
		args = []string{f.name}
	}
	n, err := survivorOf(cfg, args)
	if err != nil {
		return err
	}
	var dirs offline.Directories
	defer dirs.Close()
	own, err := survivorFiles(&dirs, n, f.yes)
	if err != nil {
		return err
	}
	if err := serve.CheckRootForRecovery(n); err != nil { // only a dry run gets here
		a.PrintWarnings([]string{"--yes will be refused, because " + err.Error()})
	}
	report := &recoverReport{app: a, cfg: cfg, node: n, flags: f}
	if report.result, err = recovery.Pending(own.Files); err != nil {
		return err
	}
	if report.result != nil {
		return report.resume(ctx, own.Files)
	}
	if _, err := recovery.Resume(own.Files, fillRandom); err != nil { // discards an attempt that replaced no file
		return err
	}
	if _, err := replica.CompleteSetAside(own.Files); err != nil {
		return err
	}
	lock, err := own.Files.Log.Lock(own.Files.LogDir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Unlock() }() // a failure to unlock cannot lose data
	o := recovery.Options{ClusterID: cfg.ClusterID, Sources: []recovery.Source{own}, Rule: cfg.Rule,
		Store:    datafile.RecoveryOptions(a, cfg),
		Survivor: configuredMember(cfg, n), Skip: skip, DropUnreadable: f.dropUnreadable,
		Clone: f.clone, Alone: f.alone, HeldVersion: cfg.MaxProtocolVersion}
	if f.clone {
		o.Voters = configuredVoters(cfg)
	}
	for _, dir := range f.from {
		files, err := dirs.Find(dir, cfg.Names())
		if errors.Is(err, fs.ErrNotExist) { // the usual advice, to create the directory, would be wrong
			return fmt.Errorf("--from %s: %v. Next: check the path, and that its file system is mounted", dir, err)
		} else if err != nil {
			return fmt.Errorf("--from %s: %w", dir, err)
		}
		o.Sources = append(o.Sources, recovery.Source{Label: dir, Files: files})
	}
	if report.plan, err = recovery.Examine(o); err != nil {
		return err
	}
	defer report.plan.Close()
	if n.EtcdFlags && n.TLogDir == n.Home && report.plan.Findings[0].Node == "" {
		a.PrintWarnings([]string{n.Home + " has no readable log. If the member runs with --wal-dir, pass that flag after --. " +
			"A recovery without it omits the updates in that log, and the member then refuses to start"})
	}
	return report.run(ctx)
}

// configuredMember describes n as the log records it.
func configuredMember(cfg *config.Config, n *config.Node) core.Member {
	return core.Member{Name: n.Name, Datacentre: n.Datacentre, Witness: n.Witness,
		Address: server.NodesOf(cfg).Find(n.Name).LogAddress()}
}

// configuredVoters describes the voters in the configuration file.
func configuredVoters(cfg *config.Config) (voters []core.Member) {
	for i := range cfg.Nodes {
		if n := &cfg.Nodes[i]; n.Voter() {
			voters = append(voters, configuredMember(cfg, n))
		}
	}
	return voters
}

// resume continues a recovery that was interrupted after it had renamed some of the old files.
func (r *recoverReport) resume(ctx context.Context, files replica.Files) error {
	if r.flags.clone && r.result.Parent() != nil {
		return fmt.Errorf("%w as a clone: these files belong to an interrupted recovery that replaces the original cluster. "+
			"Next: copy the old files to empty directories, remove the suffix %s where they have it, and clone that copy", recovery.ErrRefused, r.result.Suffix)
	}
	if err := r.permitEarlier(ctx); err != nil {
		return err
	}
	if r.flags.yes {
		if _, err := recovery.Resume(files, fillRandom); err != nil {
			return err
		}
	}
	return r.printResumed()
}

// permitEarlier asks the members again about r.result, which an earlier run has decided.
func (r *recoverReport) permitEarlier(ctx context.Context) error {
	if r.result.Parent() == nil {
		return nil
	}
	if err := r.askMembers(ctx, r.result.Others); err != nil {
		return err
	}
	return r.result.Permit(r.responses)
}

// repeated returns the earlier run that this run would merely repeat, or nil.
//
// Cloning files that have never been started is not a repetition, unless they already are a clone at these
// addresses. Adding or omitting --alone is not a repetition either, so an operator can use that flag to
// release a waiting node that has no admin port.
func (r *recoverReport) repeated() *recovery.Result {
	earlier := r.plan.Unstarted()
	if earlier != nil && len(earlier.Genesis.Returning) > 0 && r.flags.alone != (earlier.Genesis.Awaited == 0) {
		return nil
	}
	if earlier != nil && r.flags.clone && (earlier.Parent() != nil || members.CheckCloneAddresses(r.cfg, r.plan.Members) == nil) {
		return nil
	}
	return earlier
}

// permit returns an error unless the addresses and the responses of the members permit the plan.
func (r *recoverReport) permit(ctx context.Context) error {
	logged := r.plan.Members
	if r.flags.clone {
		if err := members.CheckCloneAddresses(r.cfg, logged); err != nil {
			return err
		}
		logged = nil // the original may keep running at its own addresses
	}
	if err := r.askMembers(ctx, logged); err != nil {
		return err
	}
	return r.plan.Permit(r.responses)
}

// run asks the members, rehearses or executes the plan, and prints the report.
func (r *recoverReport) run(ctx context.Context) error {
	p := r.plan
	if r.result = r.repeated(); r.result != nil {
		if err := r.permitEarlier(ctx); err != nil {
			return err
		}
		return r.printRepeated()
	}
	if pinned := r.cfg.ClusterIncarnation; pinned != "" && !r.flags.clone && !p.Matches(pinned) {
		return term.ExitErrorf(term.ExitConfig, "the files belong to cluster_incarnation %v, but %s specifies %s. "+
			"Next: check that the correct disk is mounted, or correct the option", p.Cluster, r.cfg.File, pinned)
	}
	if err := r.permit(ctx); err != nil {
		return err
	}
	if r.ahead = p.Ahead(r.responses); len(r.ahead) > 0 && r.flags.yes {
		return errors.Join(r.print(), fmt.Errorf("%w while a running member holds more than these files. Nothing was changed. Next: %s", recovery.ErrRefused, r.aheadAdvice()))
	}
	r.app.PrintWarnings(r.archiveWarnings(ctx))
	now := time.Now()
	err := p.Consented()
	switch {
	case err != nil:
	case r.flags.yes:
		if r.result, err = p.Execute(now, fillRandom); err == nil {
			r.contents = &r.result.Contents
		}
	case !p.Merged:
		err = r.rehearse(now)
	}
	if errors.As(err, &r.inapplicable) || errors.Is(err, recovery.ErrConsent) {
		return errors.Join(r.print(), term.ExitErrorf(term.ExitIntegrity, "%w. Nothing was changed. Next: %s",
			err, r.consentAdvice()))
	}
	if err != nil {
		return term.WithFileAdvice(err)
	}
	return r.print()
}

// archiveWarnings reports whether the backup archive has updates that the recovery would give up. A destination
// that cannot be read is no obstacle, because it may have been lost with the other nodes.
func (r *recoverReport) archiveWarnings(ctx context.Context) []string {
	location := r.cfg.BackupDestination
	if location == "" || r.flags.clone {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.app.Flags.Timeout)
	defer cancel()
	destination, err := backupcmd.OpenSource(ctx, r.app, location)
	if err != nil {
		return []string{fmt.Sprintf("backup_destination cannot be read (%s), so it may hold later updates than these files. "+
			"Next: check that with arakoon backup list", remedy.Split(err).Problem)}
	}
	defer destination.Close()
	if later, found := r.plan.LaterPoint(destination.Catalog); found {
		return []string{fmt.Sprintf("the archive %s holds a later point than these files: %v. Next: to keep those updates, "+
			"move the files of %s away and run arakoon restore --replace instead", location, later, r.node.Name)}
	}
	return nil
}

func (r *recoverReport) rehearse(now time.Time) error {
	store, err := r.plan.Rehearse(r.plan.Through)
	if err != nil {
		return err
	}
	contents, err := recovery.ContentsOf(store, now)
	r.contents = &contents
	return err
}

// askMembers queries the given members and every node in the configuration file, and sets r.responses.
func (r *recoverReport) askMembers(ctx context.Context, logged []core.Member) (err error) {
	r.responses, err = askMembers(ctx, r.app, r.cfg, logged, recovery.ErrRefused)
	return err
}

// askMembers queries the given members and every node in the configuration file. The error wraps refusal
// if the state of a running node cannot be determined.
func askMembers(
	ctx context.Context, a *term.App, file *config.Config, logged []core.Member, refusal error,
) ([]recovery.Response, error) {
	cfg, err := connect.ForStoppedNode(a, file)
	if err != nil {
		return nil, err
	}
	responses, err := members.AskBeforeRecovery(ctx, cfg, logged)
	if errors.Is(err, survey.ErrUndetermined) {
		err = fmt.Errorf("%w while %w. That node may belong to a majority that serves, so pass --tls-ca-cert, --tls-cert and "+
			"--user if it requires them. Only if arakoon status shows no master, stop all nodes and repeat this command. "+
			"If a node hangs, kill its process or power off its machine", refusal, err)
	}
	return responses, err
}

// fillRandom fills b from the system's random number generator, which cannot fail on Linux.
func fillRandom(b []byte) { _, _ = rand.Read(b) }

// parseSpans parses the values of --skip.
func parseSpans(values []string) (spans []recovery.Span, err error) {
	for _, v := range values {
		first, last, isRange := strings.Cut(v, "-")
		if !isRange {
			last = first
		}
		from, errFrom := strconv.ParseUint(first, 10, 63)
		through, errThrough := strconv.ParseUint(last, 10, 63)
		if errFrom != nil || errThrough != nil || through < from {
			return nil, term.UsageErrorf("--skip %s: expected an instance such as 7, or a range such as 7-9", v)
		}
		spans = append(spans, recovery.Span{From: core.Instance(from), Through: core.Instance(through)})
	}
	return spans, nil
}

// survivorOf returns the node that args names, or else the only node that has files on this machine.
func survivorOf(cfg *config.Config, args []string) (*config.Node, error) {
	nodes, err := connect.SelectNodes(cfg, args)
	if err != nil {
		return nil, err
	}
	if len(args) == 0 {
		nodes = slices.DeleteFunc(nodes, func(n *config.Node) bool { return !offline.HasFiles(n) })
	}
	// If all machines use the same directories, only the name of the store identifies the node.
	if len(nodes) > 1 && slices.ContainsFunc(nodes, offline.HasStore) {
		nodes = slices.DeleteFunc(nodes, func(n *config.Node) bool { return !offline.HasStore(n) })
	}
	if len(nodes) != 1 {
		return nil, term.UsageErrorf(
			"%d nodes of %s have files on this machine: name the survivor, as in arakoon cluster recover NODE",
			len(nodes), cfg.File)
	}
	if n := nodes[0]; n.Witness {
		return nil, term.UsageErrorf("%s is a witness and cannot serve data. Next: "+
			"copy its directories to the machine of another node, whose own directories may be empty, and run there: "+
			"arakoon cluster recover NODE --from DIR", n.Name)
	}
	if name := nodes[0].Name; cfg.Master != "" && cfg.Master != name {
		return nil, term.UsageErrorf("%s allows only %s to be master, so %s could not serve. Next: "+
			"remove the option master, or recover %[2]s with --from and a copy of this node's directory",
			cfg.File, cfg.Master, name)
	}
	return nodes[0], nil
}

// survivorFiles opens the directories of the stopped node n. Unless writable is set, changes to them
// take effect only in memory.
func survivorFiles(dirs *offline.Directories, n *config.Node, writable bool) (recovery.Source, error) {
	files, err := dirs.Node(n)
	if err != nil || !writable {
		return recovery.Source{Label: n.Home, Files: files}, err
	}
	if err := cmp.Or(serve.CheckDirs(n), serve.CheckRootForRecovery(n)); err != nil {
		return recovery.Source{}, err
	}
	serve.UnlinkWitnessStore(n)
	c, err := server.ConfigOf(&config.Config{}, n)
	if err != nil {
		return recovery.Source{}, err
	}
	files, err = c.Files()
	return recovery.Source{Label: n.Home, Files: files}, err
}
