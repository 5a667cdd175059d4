package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// RestoreOptions specifies the input of BeginRestore.
type RestoreOptions struct {
	Backup *Backup
	// Files locates the empty directories of the founder.
	Files replica.Files

	// These fields come from the configuration. Founder names the voter that gets the data. The other
	// voters start as learners, and the master promotes them as they catch up.
	ClusterID string
	Rule      core.Rule
	Voters    []core.Member
	Learners  []core.Member // remain learners
	Founder   string

	// Store configures the state machine, in particular its user functions. Disk and Path are
	// ignored.
	Store kvstore.Options
	// Replace makes the new cluster the successor of the original. Otherwise it is an independent copy.
	Replace bool
	// Alone lets the founder serve before a majority of Voters has joined it.
	Alone bool
	// HeldVersion keeps the new cluster at an older protocol version (see core.Recovery).
	HeldVersion byte

	// Admin and NoUsers apply to a state in which access control is off. Admin names a user whom the restore adds
	// as an admin on all keys, and the restore then turns access control on. Existing users are kept. NoUsers
	// accepts the state as it is. If TLS is set, such a state requires one of the two.
	//
	// If access control is on, NoUsers is refused. Admin is refused too, unless the backup is a KeySpace or
	// that user's certificates are pinned to certain keys. The restore always removes that user's pin.
	Admin   string
	NoUsers bool
	TLS     bool
	// InitialAdmin is the user that the new cluster's master would add to a state that has never had users. It is the
	// default for Admin in the cases in which Admin would add a user. If InitialAdmin is not empty, NoUsers is
	// refused for a state that has never had users.
	InitialAdmin string

	Progress Progress // may be nil
}

// Progress receives reports on a long operation, and aborts it by returning an error. total is 0 if it
// is unknown.
type Progress func(step Step, done, total int64) error

// Step identifies a long operation of a restore.
type Step uint8

// The steps, with the unit in which each reports its progress.
const (
	StepChecking  Step = iota // bytes of a store file or a key space that have been verified
	StepLoading               // bytes of the full backup that have been read
	StepReplaying             // instance that has been applied
	StepFollowing             // instance after the point that has been searched for revocations
)

// Errors that callers can test for with errors.Is.
var (
	// ErrRestoreRefused is wrapped by the errors that refuse a restore although its backup is usable.
	ErrRestoreRefused = errors.New("refusing to restore")
	// ErrUsers means that Admin and NoUsers do not fit the backup.
	ErrUsers = fmt.Errorf("%w", ErrRestoreRefused)
)

// Restore creates a cluster from a backup. The caller calls Permit, Prepare, Permit again and Commit,
// and must call Close in any case. A Restore is not safe for concurrent use.
type Restore struct {
	opts     RestoreOptions
	lock     disk.Unlocker
	intent   intent
	settings [][]byte       // encoded settings of the original and its successors
	blank    []replica.File // empty files of a node that has never belonged to a cluster
	// prepared is true while the work files exist and must be removed if the restore fails.
	prepared bool
	store    *kvstore.Store // the restored state, between Prepare and Commit
	result   Restored
}

// Restored describes a completed restore.
type Restored struct {
	Result
	Point       archive.Point
	Revocations Revocations
	// FirstAdmin is the user that RestoreOptions.Admin or InitialAdmin has made an admin, or empty.
	FirstAdmin string
	// Unpinned is true if the pin of RestoreOptions.Admin was removed.
	Unpinned bool
	// EnforcedLater is true if access control is on at the end of a history that follows the point.
	EnforcedLater bool
	// PinnedAdmin is the first admin on all keys if the backup has pinned its keys, or empty.
	PinnedAdmin string
}

// BeginRestore locks the founder's directories and makes the checks that need no pass over the backup.
// It does not modify any file.
func BeginRestore(o RestoreOptions) (*Restore, error) {
	if o.Progress == nil {
		o.Progress = func(Step, int64, int64) error { return nil }
	}
	r := &Restore{opts: o, intent: intent{node: o.Founder}}
	if err := r.checkOptions(); err != nil {
		return nil, err
	}
	var err error
	r.lock, err = o.Files.Log.Lock(o.Files.LogDir)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("%w: a node or another restore is running in the directories of %s. Next: stop it", ErrRestoreRefused, o.Founder)
	}
	if err != nil {
		return nil, err
	}
	if err := r.checkEmpty(); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	r.settings = append(r.settings, o.Backup.Info.Setting)
	for _, tl := range o.Backup.timelines() {
		if info := newestBackup(tl); info != nil {
			r.settings = append(r.settings, info.Setting)
		}
	}
	return r, nil
}

func (r *Restore) founder() *core.Member {
	return core.Membership{Voters: r.opts.Voters}.Voter(r.opts.Founder)
}

func (r *Restore) checkOptions() error {
	o := &r.opts
	info := o.Backup.Info
	original := info.Genesis
	// A founder that the others do not count as a voter could not keep them from bootstrapping an empty
	// cluster, which requires that every voter is empty.
	if founder := r.founder(); founder == nil || founder.Witness {
		return fmt.Errorf("%w on %s, which is a learner or a witness. Next: choose a voter that serves data with --node", ErrRestoreRefused, o.Founder)
	}
	switch {
	case o.Replace && original.Cluster.IsZero():
		return fmt.Errorf("%w with --replace: the backup does not record its cluster, so the original's nodes could not be fenced. Next: omit --replace, and keep those nodes off", ErrRestoreRefused)
	case o.Replace && original.ClusterID != "" && original.ClusterID != o.ClusterID:
		return fmt.Errorf("%w with --replace: the backup belongs to cluster %q, but the configuration specifies %q. Next: check that this is the right backup, and correct cluster_id or omit --replace",
			ErrRestoreRefused, original.ClusterID, o.ClusterID)
	case o.Backup.IsSingle() && o.Backup.keySpace == nil: // otherwise the policy at the point is not known yet
		_, err := r.firstPolicy(info.Policy)
		return err
	}
	return nil
}

// firstPolicy returns the policy that replaces the saved one, or nil if that policy stays.
func (r *Restore) firstPolicy(saved *auth.Policy) (*auth.Policy, error) {
	o := &r.opts
	admin := cmp.Or(o.Admin, o.InitialAdmin)
	unpinned := saved.Unpinned(o.Admin)
	r.result.Unpinned = unpinned != nil
	// The certificates of the new cluster may match none of etcd's users, so a key space can get a further admin.
	complete := !saved.Open() && o.Backup.keySpace == nil
	switch {
	case o.NoUsers && !saved.Open(), complete && o.Admin != "" && unpinned == nil:
		return nil, fmt.Errorf("%w: the backup has users and access control is on, which a restore always keeps. "+
			"Next: omit --admin and --no-users", ErrUsers)
	case complete:
		return unpinned, nil
	case o.NoUsers && o.InitialAdmin != "" && saved == nil:
		return nil, fmt.Errorf("%w: the nodes would add the user %s when they start. Next: omit --no-users, or remove initial_admin from the configuration file of every node", ErrUsers, o.InitialAdmin)
	case admin == "" && !o.NoUsers && o.TLS && saved.Open():
		return nil, fmt.Errorf("%w: the backup has no users or does not enforce them, so every client that can connect "+
			"would have full access, although the configuration uses TLS. "+
			"Next: pass --admin NAME with the name in your certificate and add the other users afterwards, or pass --no-users", ErrUsers)
	case admin == "" || o.NoUsers:
		return nil, nil
	case admin == command.Anonymous:
		return nil, fmt.Errorf("%w: %s represents all unauthenticated clients and cannot be an admin. Next: pass --admin with the name in your certificate", ErrUsers, admin)
	}
	policy, err := cmp.Or(unpinned, saved).WithAdmin(admin)
	if err != nil {
		return nil, fmt.Errorf("%w with the admin %q: %w. Next: pass --admin NAME", ErrUsers, admin, err)
	}
	r.result.FirstAdmin = admin
	return policy, nil
}

// neverJoined reports whether the files are those that a node creates when it starts on an empty disk
// and finds no cluster. An operator usually learns that a restore is needed from such a node.
//
// These files are deleted, so they must be proven empty. A log without a genesis holds no promise
// and no entry, but damage could make any log look like that. Both the log and the store must
// therefore be intact, and there must be no copy of a store.
func (r *Restore) neverJoined(found []replica.File) bool {
	o := &r.opts
	// Inspect describes a missing log as a new one. Its incarnation then differs from the store's owner.
	placeholder := func(id []byte) { copy(id, "no log") }
	log, err := tlog.Inspect(o.Files.Log, tlog.Options{Dir: o.Files.LogDir, ClusterID: o.ClusterID, Node: o.Founder, Rand: placeholder})
	if err != nil || log.Restored.Genesis != nil || log.Last != 0 || log.Restored.Reach != 0 || len(log.Restored.Unknown) > 0 {
		return false
	}
	if slices.ContainsFunc(o.Files.Stores[1:], func(f replica.File) bool { return slices.Contains(found, f) }) {
		return false
	}
	opts := o.Store
	opts.Disk = o.Files.Stores[0].Disk
	opts.Path = o.Files.Stores[0].Path
	store, err := kvstore.OpenReadOnly(opts, false)
	if err != nil {
		return false
	}
	empty := store.Applied() == 0 && store.Cluster().IsZero() && store.Owner() == log.Incarnation
	return store.Close() == nil && empty
}

// checkEmpty returns an error if the directories hold a log or a store, other than those of an
// interrupted restore or of a node that has never belonged to a cluster.
func (r *Restore) checkEmpty() error {
	files := r.opts.Files
	in, name, err := readPendingIntent(files)
	if err != nil || in != nil && in.isRestore() {
		return err
	}
	found, err := stateFiles(files)
	if name != "" {
		found = append(found, replica.File{Path: name})
	}
	if err != nil || len(found) == 0 {
		return err
	}
	if name == "" && r.neverJoined(found) {
		r.blank = found
		return nil
	}
	return fmt.Errorf("%w: the directories of %s hold data (%s). Next: if this is the result of an earlier restore, start the node. "+
		"Otherwise stop all nodes of the configuration, and move the contents of their directories to a safe place", ErrRestoreRefused, r.opts.Founder, found[0].Path)
}

// Members returns the members that the backup records for the original cluster and its successors.
// Prepare may reveal more of them.
func (r *Restore) Members() (members []core.Member) {
	for _, setting := range r.settings {
		m := decoded(setting).Members
		for _, member := range slices.Concat(m.Voters, m.Learners, []core.Member{m.Change.Added}) {
			known := slices.ContainsFunc(members, func(k core.Member) bool { return k.Name == member.Name && k.Address == member.Address })
			if member.Name != "" && !known {
				members = append(members, member)
			}
		}
	}
	return members
}

// Related reports whether the incarnation, in the format of core.Incarnation.String, is that of a
// cluster which RestoreOptions.Replace makes obsolete.
func (r *Restore) Related(incarnation string) bool {
	return slices.ContainsFunc(r.opts.Backup.clusters(), func(c core.Incarnation) bool { return c.String() == incarnation })
}

// joinAdvice is for an operator who repeats a restore on each machine.
const joinAdvice = "If this node is to join that cluster, do not restore here, but start the node with empty directories"

// Permit returns an error if the responses show that the new cluster would disturb a running cluster.
// Empty nodes are no obstacle.
//
// For a successor, the responses must come from the configured addresses and from those of Members. For
// a copy, the addresses of Members matter only if the configuration uses one of them, because the
// original could then take an empty node of the copy for its own.
func (r *Restore) Permit(responses []Response) error {
	original := r.opts.Backup.Info.Genesis.Cluster.String()
	for _, a := range responses {
		nodes := workingMajority(responses, a.Cluster)
		switch {
		case a.Cluster == "":
		case r.opts.Replace && slices.Contains(a.Ancestors, original) && (len(nodes) > 0 || !r.Related(a.Cluster)):
			return fmt.Errorf("%w with --replace: %s is already running in cluster_incarnation %s, which was restored or recovered from the cluster of this backup. "+
				"Next: to give that cluster up, stop its nodes first. %s", ErrRestoreRefused, a.Node, a.Cluster, joinAdvice)
		case !r.opts.Replace:
			return fmt.Errorf("%w: %s is running in cluster_incarnation %s, and the configuration uses an address of that cluster. "+
				"Next: for a copy beside it, give every node a new IP address or new ports. To give that cluster up, "+
				"stop its nodes first, and pass --replace if the backup belongs to it, or else move their files to a safe place. %s",
				ErrRestoreRefused, a.Node, a.Cluster, joinAdvice)
		case !r.Related(a.Cluster):
			return fmt.Errorf("%w with --replace: %s is running in cluster_incarnation %s, which the backup does not know and could not fence. "+
				"Next: check that this is the right backup. To give that cluster up, stop its nodes and move the contents of their directories to a safe place", ErrRestoreRefused, a.Node, a.Cluster)
		}
		if len(nodes) > 0 {
			return fmt.Errorf("%w with --replace: the original has a master or a working majority (cluster_incarnation %s, reported by %s). "+
				"Next: stop its nodes first. For an independent copy instead, omit --replace and give every node a new address. %s", ErrRestoreRefused, a.Cluster, strings.Join(nodes, ", "), joinAdvice)
		}
	}
	return nil
}

// Prepare checks the whole input while it builds the state under a temporary name. From now until Commit
// or Close has completed, the founder refuses to start.
//
// Damage yields an *archive.UnreachableError or an *archive.DamageError. An entry that calls a missing
// user function yields an error that wraps *core.MissingFunctionError.
func (r *Restore) Prepare(random func([]byte)) (err error) {
	o := &r.opts
	if err := r.checkKeySpace(); err != nil {
		return err
	}
	if err := removeDurably(r.blank...); err != nil {
		return err
	}
	if err := beginRestore(o.Files); err != nil {
		return err
	}
	r.prepared = true
	if err := checkSpace(o.Files, o.Backup.Info.Bytes); err != nil {
		return err
	}
	work := workFile(o.Files)
	opts := o.Store
	opts.Disk = work.Disk
	opts.Path = work.Path
	random(r.intent.seed.Incarnation[:])
	if r.store, err = o.Backup.open(opts, r.intent.seed.Incarnation, o.Progress); err != nil {
		return explainFull(err)
	}
	if r.store.Applied() == 0 {
		return fmt.Errorf("%w: the backup is empty, because its node had applied nothing. Next: use another backup", ErrRestoreRefused)
	}
	if _, err := r.firstPolicy(r.store.Policy()); err != nil {
		return err
	}
	return r.examineLater()
}

// examineLater reads the archive after the point, for revocations and for the addresses of the original.
func (r *Restore) examineLater() error {
	restored := outline{LogState: r.store.LogState(), Instance: r.store.Applied(), Policy: r.store.Policy()}
	r.result.Point = restored.point()
	if admin := restored.Policy.Admin(); restored.Policy.Unpinned(admin) != nil {
		r.result.PinnedAdmin = admin
	}
	r.settings = append(r.settings, restored.Setting)
	later, err := r.opts.Backup.follow(restored, r.opts.Progress)
	for _, end := range later.ends {
		r.settings = append(r.settings, end.Setting)
		r.result.EnforcedLater = r.result.EnforcedLater || !end.Policy.Open()
	}
	if restored.Policy != nil {
		r.result.Revocations = revocations(restored, later)
	}
	return err
}

// checkSpace returns an error if the disk is known to lack the space for a store of the given size.
func checkSpace(files replica.Files, bytes int64) error {
	free, err := workFile(files).Disk.Free()
	if err != nil || free >= uint64(bytes) {
		return nil // if the free space is unknown, a full disk is reported later
	}
	return explainFull(fmt.Errorf("%w: the store needs about %d MiB, but only %d MiB are free", disk.ErrFull, bytes>>20+1, free>>20))
}

func explainFull(err error) error {
	if !errors.Is(err, disk.ErrFull) {
		return err
	}
	return remedy.Wrap(fmt.Errorf("the restored store does not fit: %w", err),
		remedy.Do("free some space, or configure directories on a larger disk"))
}

// Commit creates the new cluster and puts its files in place. now is the wall-clock time. If Commit is
// interrupted, the restore can be repeated. Until then the founder either refuses to start, or completes
// the restore when it starts.
func (r *Restore) Commit(now time.Time, random func([]byte)) (*Restored, error) {
	f, err := r.founding(now)
	if err != nil {
		return nil, err
	}
	contents, err := r.intent.found(r.store, f, now, random)
	if err := errors.Join(err, r.closeStore()); err != nil {
		return nil, explainFull(err)
	}
	if err := r.intent.prepare(r.opts.Files); err != nil {
		return nil, explainFull(err)
	}
	r.prepared = false
	if err := r.intent.commit(r.opts.Files, random); err != nil {
		return nil, err
	}
	r.result.Result = *r.intent.result()
	r.result.Contents = contents
	return &r.result, nil
}

func (r *Restore) founding(now time.Time) (f founding, err error) {
	o := &r.opts
	original := *o.Backup.Info.Genesis
	original.ClusterID = o.ClusterID
	original.Rule = o.Rule
	f.Recovery = core.Recovery{Genesis: &original, Setting: r.store.LogState().Setting, Through: r.store.Applied(),
		Survivor: *r.founder(), HeldVersion: o.HeldVersion,
		Voters: o.Voters, Learners: o.Learners, Clone: !o.Replace, Alone: o.Alone, Abandoned: o.Backup.clusters()}
	// A later state is ahead of the clock if a machine's clock was wrong, or if it uses another scale.
	for _, tl := range o.Backup.timelines() {
		if info := newestBackup(tl); info != nil && info.Revision >= revisionAt(now) {
			revision, _ := nextRevision(info.Revision, reachedAt(info.Revision, false, info.Clock.Time, now), now)
			f.revision = max(f.revision, revision)
		}
	}
	f.fromKeySpace = o.Backup.keySpace != nil
	f.policy, err = r.firstPolicy(r.store.Policy())
	return f, err
}

func (r *Restore) closeStore() error {
	store := r.store
	if store == nil {
		return nil
	}
	r.store = nil
	return store.Close()
}

// Close removes the temporary files of a restore that was not committed, and unlocks the directories.
func (r *Restore) Close() (err error) {
	_ = r.closeStore() // the file is removed
	if r.prepared {
		r.prepared = false
		err = abandonRestore(r.opts.Files)
	}
	if r.lock != nil {
		err = errors.Join(err, r.lock.Unlock())
		r.lock = nil
	}
	return err
}
