package recovercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocamlimport"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// restoreFlags holds the flags of "restore".
type restoreFlags struct {
	target
	point               *backupcmd.PointFlags
	admin               string
	replace, noUsers    bool
	otherNetwork, alone bool
}

// RestoreCommand returns the command "arakoon restore".
func RestoreCommand(a *term.App) *cobra.Command {
	var f restoreFlags
	f.member.Create = true
	c := &cobra.Command{
		Use:   "restore [SOURCE] [-- ETCD_FLAGS]",
		Short: "Create a new cluster from a backup",
		Long: `Create a new cluster from a backup. SOURCE is a backup file, including a store file
from --backup-db, a file from "etcdctl snapshot save", or the directory or
s3:// URL of an archive. The default is the backup_destination in the configuration
file. An archive can be restored to any point that "arakoon backup list" shows, and
the default is the latest.

Run the command on one machine, for a stopped voter whose directories are empty. It
checks the whole input before it creates the node's files. If it is interrupted,
repeat it. Then start all nodes in any order, the others with empty directories.
They copy the data and become voters by themselves. Do not run the command on the
other machines, because each run creates a separate cluster. Members and addresses
come from the configuration file. For a member that is started with etcd's flags,
pass those flags after --, or set its ETCD_* variables. --initial-cluster must then
list every member.

The node serves no client until a majority of the configured voters has copied the data.
If those machines are gone, pass --alone, or run "arakoon node serve-alone" once the
node is waiting.

Both key spaces, leases, users, roles, tokens and features are restored. etcd
revisions jump ahead and their history is compacted. The command lists the users,
roles and tokens that were revoked after the point.

From an etcd snapshot, the command restores the keys with their revisions and
versions, the leases, and etcd's users, roles and passwords. Access control is on if
etcd had authentication enabled. --admin or initial_admin adds an admin beside those
users, and always turns access control on. The command lists what it leaves out.
--replace and the flags that choose a point cannot be used with such a file.

By default the result is an independent copy, which fences no node and never writes
to the original's archive. A copy must not use an address of the original, unless
--other-network states that those addresses lead to other machines here. To configure
a copy, run "arakoon init HOST" on its machine, and install the bundle without flags.

With --replace the result is the successor of the original: it fences the old nodes
that it reaches, and continues the archive. --replace is refused while the original
or a successor has a master, so stop that cluster first. With any SOURCE, it also
reads the configured backup_destination to find successors and revocations.

If access control is off in the backup and the configuration uses TLS, either --admin
or --no-users is required, unless the file sets initial_admin. The command exits with
status 9 if the backup is damaged.`,
		Example: `  arakoon restore /backup/ricky.backup --config copy.ini --node arakoon_0
  arakoon restore --to-time 2026-03-01T14:05:00Z --replace
  arakoon restore /backup/ricky.db --replace --admin admin
  arakoon restore etcd-snapshot.db --admin admin
  arakoon restore /mnt/backups --replace -- --config-file /etc/etcd/etcd.yml`,
		Annotations: map[string]string{term.ForOutage: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			args = f.operands(args)
			if cmd.Flags().Changed("admin") && f.admin == "" || len(args) == 1 && args[0] == "" {
				return term.UsageErrorf("SOURCE and --admin must not be empty")
			}
			if f.replace && f.otherNetwork {
				return term.UsageErrorf("--replace and --other-network cannot be used together")
			}
			return restore(cmd.Context(), a, term.OptionalArgument(args), &f)
		},
	}
	f.addTo(c)
	f.point = backupcmd.AddPointFlags(c)
	c.Flags().StringVar(&f.name, "node", "", "node that gets the data (default: the node of this machine)")
	c.Flags().BoolVar(&f.replace, "replace", false, "make the new cluster the successor of the original, and fence its nodes")
	c.Flags().BoolVar(&f.otherNetwork, "other-network", false,
		"allow a copy at the original's addresses, in a network that cannot reach the original")
	c.Flags().BoolVar(&f.alone, "alone", false, aloneUsage)
	c.Flags().StringVar(&f.admin, "admin", "",
		"make this certificate name an admin and turn access control on, or unpin its keys")
	c.Flags().BoolVar(&f.noUsers, "no-users", false,
		"if access control is off in the backup, give every client full access")
	return c
}

// restoreRun is one run of "restore".
type restoreRun struct {
	app   *term.App
	flags *restoreFlags
	cfg   *config.Config
	node  *config.Node

	source    *backupcmd.Source
	backup    *recovery.Backup
	restore   *recovery.Restore
	responses []recovery.Response
	result    *recovery.Restored
	// destinationWarning describes the result of consultDestination, or is empty.
	destinationWarning string
}

func restore(ctx context.Context, a *term.App, location string, f *restoreFlags) error {
	target, err := f.point.Target()
	if err != nil {
		return err
	}
	r := &restoreRun{app: a, flags: f}
	if r.cfg, err = f.load(a, f.member.Initial); err != nil {
		return err
	}
	if r.node, err = founderOf(r.cfg, f.name); err != nil {
		return err
	}
	if _, layout := offline.DataDirOf(r.node.Home); r.node.EtcdFlags && layout == recovery.Nested {
		// A restore that is refused must not leave an empty "member", which scripts would take for data.
		defer func() { _ = syscall.Rmdir(r.node.Home) }() // fails unless it is empty
	}
	if err := r.checkUserFlags(); err != nil {
		return err
	}
	var dirs offline.Directories
	defer dirs.Close()
	files, err := r.founderFiles(&dirs)
	if err != nil {
		return err
	}
	if serve.CheckRoot(r.node) != nil { // only in a container, where an empty volume does not show who runs the member
		a.PrintWarnings([]string{"the restored files belong to root. If the member runs as another user, make that user their owner with chown -R"})
	}
	if location == "" && r.node.EtcdFlags {
		if location = r.cfg.BackupDestination; location == "" {
			return term.UsageErrorf("no backup specified: pass a backup file, a directory or an s3:// URL")
		}
	}
	if r.source, err = backupcmd.OpenSource(ctx, a, location); err != nil {
		return err
	}
	defer r.source.Close()
	if r.backup, err = r.locate(&dirs, target); err == nil {
		release := r.consultDestination(ctx)
		defer release()
		err = r.run(ctx, files)
	}
	if err != nil {
		return explainRestore(cmp.Or(ctx.Err(), err))
	}
	if r.source.Etcd != nil {
		r.result.Contents.MVCC.Revision = r.source.Etcd.Snapshot.Revision // the store's was slightly higher
	}
	return r.print(time.Now())
}

// founderOf returns the named node, or this machine's node if name is empty.
func founderOf(cfg *config.Config, name string) (n *config.Node, err error) {
	if name == "" {
		if n, err = configfile.LocalNode(cfg); err != nil {
			return nil, term.UsageErrorf("%v", err)
		}
		name = n.Name
	}
	nodes, err := connect.SelectNodes(cfg, []string{name})
	if err != nil {
		return nil, err
	}
	if cfg.Master != "" && cfg.Master != name {
		return nil, term.UsageErrorf(
			"%s allows only %s to be master, so %s could not serve. Next: restore on %[2]s, or remove the option master",
			cfg.File, cfg.Master, name)
	}
	return nodes[0], nil
}

// identifiesClients reports whether clients can present a certificate to the new cluster.
func (r *restoreRun) identifiesClients() bool {
	return r.cfg.TLS.Service && (r.node.TLSCert != "" || r.cfg.TLS.ServicePaths.Cert != "")
}

func (r *restoreRun) checkUserFlags() error {
	switch {
	case r.flags.admin != "" && r.flags.noUsers:
		return term.UsageErrorf("--admin and --no-users cannot be used together")
	case r.flags.admin != "" && !r.identifiesClients():
		return term.UsageErrorf("--admin would lock every client out, because the nodes do not use TLS on the client port. "+
			"Next: enable TLS first (%s), or restore without users", advice.EnableTLS.For(r.node.EtcdFlags).Text)
	}
	return nil
}

func (r *restoreRun) founderFiles(dirs *offline.Directories) (replica.Files, error) {
	if err := serve.CheckDirs(r.node); err != nil {
		return replica.Files{}, err
	}
	if err := ocamlimport.CheckFinished(r.node.Home); err != nil {
		return replica.Files{}, err
	}
	own, err := survivorFiles(dirs, r.node, true)
	return own.Files, err
}

func (r *restoreRun) locate(dirs *offline.Directories, target archive.Target) (*recovery.Backup, error) {
	if r.source.Catalog != nil {
		return recovery.FromCatalog(r.source.Catalog, target)
	}
	if e := r.source.Etcd; e != nil {
		return recovery.FromKeySpace(e), r.flags.checkEtcdSnapshotFlags(r.source.Location)
	}
	file, err := dirs.File(r.source.Location)
	if err != nil {
		return nil, err
	}
	return recovery.FromStoreFile(r.source.Location, file, target)
}

// consultDestination lets a successor take into account the archive that it is going to continue. A
// destination that cannot be read is no obstacle, because it may have been lost with the cluster. The
// caller must call release after the restore.
func (r *restoreRun) consultDestination(ctx context.Context) (release func()) {
	const consequence = "so the restore could not check it for later updates, revocations or a running successor. Next: before you start the nodes, make sure that no other restore of this cluster is running"
	location := r.cfg.BackupDestination
	if !r.flags.replace || location == "" || location == r.source.Location {
		return func() {}
	}
	destination, err := backupcmd.OpenSource(ctx, r.app, location)
	if err != nil {
		cause := remedy.Split(err).Problem
		r.destinationWarning = fmt.Sprintf("backup_destination cannot be read (%s), %s", cause, consequence)
		return func() {}
	}
	if destination.IsFile || !r.backup.Consult(destination.Catalog) {
		r.destinationWarning = fmt.Sprintf("backup_destination (%s) holds no archive of this cluster, %s", location, consequence)
	} else if later, found := r.backup.LaterPoint(); found {
		r.destinationWarning = fmt.Sprintf("the archive %s holds a later point than %s: %v. Next: to use that point, move the files of %s away and run arakoon restore --replace without SOURCE",
			location, r.source.Location, later, r.node.Name)
	}
	return destination.Close
}

func (r *restoreRun) run(ctx context.Context, files replica.Files) (err error) {
	meter := r.app.NewProgress()
	defer meter.Clear()
	o := recovery.RestoreOptions{Backup: r.backup, Files: files, ClusterID: r.cfg.ClusterID, Rule: r.cfg.Rule, Founder: r.node.Name,
		Store: datafile.RecoveryOptions(r.app, r.cfg), Replace: r.flags.replace, Admin: r.flags.admin,
		InitialAdmin: r.cfg.InitialAdmin, Voters: configuredVoters(r.cfg), Alone: r.flags.alone, HeldVersion: r.cfg.MaxProtocolVersion,
		NoUsers: r.flags.noUsers, TLS: r.node.TLSCert != "" || r.identifiesClients(),
		Progress: func(step recovery.Step, done, total int64) error {
			reportRestoreStep(meter, step, done, total)
			return ctx.Err()
		}}
	if r.restore, err = recovery.BeginRestore(o); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.restore.Close()) }()
	if err := r.permit(ctx); err != nil {
		return err
	}
	if err := r.restore.Prepare(fillRandom); err != nil {
		return err
	}
	// The original may have come back in the meantime, and the log may have revealed more addresses.
	if err := r.permit(ctx); err != nil {
		return err
	}
	if r.node.EtcdPort != 0 { // etcd may still be installed on this machine
		if _, err := offline.LockOutEtcd(offline.DataDirOf(r.node.Home)); err != nil {
			return err
		}
	}
	r.result, err = r.restore.Commit(time.Now(), fillRandom)
	return err
}

func reportRestoreStep(meter *term.ProgressMeter, step recovery.Step, done, total int64) {
	switch step {
	case recovery.StepChecking:
		meter.Bytes("checking the backup", done, total)
	case recovery.StepLoading:
		meter.Bytes("restoring the full backup", done, total)
	case recovery.StepReplaying:
		meter.Printf("replaying the log: instance %d", done)
	case recovery.StepFollowing:
		meter.Printf("searching for later revocations: instance %d", done)
	}
}

// sharesAddresses reports whether the configuration gives some node an address of the original.
func (r *restoreRun) sharesAddresses() bool {
	return len(members.SharingAddresses(r.cfg, r.restore.Members())) > 0
}

// permit returns an error unless the configuration and the running nodes permit the restore.
func (r *restoreRun) permit(ctx context.Context) (err error) {
	// A store file does not list the ancestors of its cluster, which the option may name.
	listsAncestors := len(r.backup.Info.Genesis.Voters) > 0
	if pinned := r.cfg.ClusterIncarnation; r.flags.replace && pinned != "" && listsAncestors && !r.restore.Related(pinned) {
		return term.ExitErrorf(term.ExitConfig, "%w with --replace: the backup belongs to cluster_incarnation %v, "+
			"but %s specifies %s. Next: check that this is the right backup, or remove the option",
			recovery.ErrRestoreRefused, r.backup.Info.Genesis.Cluster, r.cfg.File, pinned)
	}
	var recorded []core.Member
	if r.flags.replace || r.sharesAddresses() {
		recorded = r.restore.Members()
	}
	if r.responses, err = askMembers(ctx, r.app, r.cfg, recorded, recovery.ErrRestoreRefused); err != nil {
		return err
	}
	if err := r.restore.Permit(r.responses); err != nil {
		return err
	}
	// The addresses come first. An operator who has only forgotten --replace must not be advised to remove
	// the data of the original's other nodes.
	if err := r.checkAddresses(); err != nil {
		return err
	}
	return r.checkNeighbours()
}

// checkAddresses returns an error if a copy would use an address of the original. A copy fences no node,
// so the original's nodes could start with their old disks, and both clusters would accept writes from
// the same clients. It is not enough that none of those nodes is running now.
func (r *restoreRun) checkAddresses() error {
	shared := members.SharingAddresses(r.cfg, r.restore.Members())
	if r.flags.replace || r.flags.otherNetwork || len(shared) == 0 {
		return nil
	}
	return fmt.Errorf("%w an independent copy: %s gives %s an address of the original cluster, "+
		"so clients could write to both clusters. Next: if the original is gone or must be given up, pass --replace. "+
		"For a copy beside it, give every node a new IP address or new ports (see arakoon restore --help). "+
		"If these addresses lead to other machines here, and the original cannot be reached, pass --other-network",
		recovery.ErrRestoreRefused, r.cfg.File, strings.Join(shared, ", "))
}

// checkNeighbours returns an error if another configured node has a store on this machine that would
// keep it out of the new cluster. Several such nodes could continue their own cluster at its addresses.
func (r *restoreRun) checkNeighbours() error {
	for i := range r.cfg.Nodes {
		n := &r.cfg.Nodes[i]
		running := slices.ContainsFunc(r.responses, func(a recovery.Response) bool { return a.Node == n.Name })
		if n == r.node || running {
			continue
		}
		cluster := offline.ClusterOf(n)
		if cluster.IsZero() || r.flags.replace && r.restore.Related(cluster.String()) {
			continue
		}
		return fmt.Errorf("%w: the directories of %s hold data of cluster_incarnation %v, so that node would not join. Next: move the contents of %s to a safe place, or configure other directories",
			recovery.ErrRestoreRefused, n.Name, cluster, n.Home)
	}
	return nil
}

// explainRestore adds the exit status and the next step to an error of a restore.
func explainRestore(err error) error {
	if missing, ok := errors.AsType[*core.MissingFunctionError](err); ok {
		return fmt.Errorf("%w: instance %d calls user function %q, which this binary lacks. Nothing was changed. Next: restore with a binary that has it, or pass --to-instance %d",
			recovery.ErrRestoreRefused, missing.Instance, missing.Function, missing.Instance-1)
	}
	unreachable, _ := errors.AsType[*archive.UnreachableError](err)
	switch {
	case errors.Is(err, recovery.ErrUsers):
		return term.WithExitCode(term.ExitUsage, err)
	case unreachable != nil && (unreachable.Before != nil || unreachable.After != nil):
		return fmt.Errorf("%w. Nothing was changed. Next: choose a point with --to-instance or --to-time (see arakoon backup list)", err)
	case unreachable != nil, errors.As(err, new(*archive.DamageError)):
		return fmt.Errorf("%w. Nothing was changed. Next: use another backup", err)
	case errors.Is(err, archive.ErrEmpty):
		return fmt.Errorf("%w. Next: check the location, and that its file system is mounted", err)
	}
	return err
}

// checkEtcdSnapshotFlags rejects the flags of "restore" that need a backup of an Arakoon cluster.
func (f *restoreFlags) checkEtcdSnapshotFlags(path string) error {
	for _, flag := range []string{"to-time", "to-instance", "history"} {
		if f.point.Command.Flags().Changed(flag) {
			return term.UsageErrorf("--%s cannot be used with %s, "+
				"because only the latest state of an etcd snapshot can be restored. Next: omit the flag", flag, path)
		}
	}
	if f.replace {
		return term.UsageErrorf("--replace cannot be used with %s, "+
			"because an etcd snapshot does not identify an Arakoon cluster whose nodes could be fenced. "+
			"Next: stop the old cluster, keep it off, and omit the flag", path)
	}
	return nil
}
