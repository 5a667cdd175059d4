package transfercmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// loader performs one load. It reads the input three times: to check it, to compare it with the
// cluster, and to write it. This file contains the first two passes, which change nothing.
type loader struct {
	app      *term.App
	client   *client.Client
	input    *LoadInput
	prune    bool
	progress *term.ProgressMeter
	warnings []string

	// These fields describe the input.
	dump         *dump.Reader
	native, etcd loadSpace
	leased       int // number of keys that are skipped because they had a lease

	// These fields describe the cluster.
	members     *clusterinfo.Membership
	users       []clusterinfo.User // the users that the caller can see
	enablesEtcd bool               // the load must enable the etcd key space, which is then empty

	// These fields are the result of the comparison.
	unchanged     []bool    // for each key to load, whether it need not be written
	writes        int       // number of keys to write
	bytes         uint64    // total size of these keys and their values
	surplus       int       // number of keys that --prune deletes
	firstSurplus  string    // the lowest of these keys
	surplusKeys   spoolFile // these keys, as a dump without values
	surplusLeased int       // number of keys that --prune keeps because they have a lease
}

// loadSpace describes the keys to load into one key space.
type loadSpace struct {
	keys      int
	last      string
	unordered bool // the keys are not strictly ascending, so a key may occur twice
	different int  // number of keys that have another value in the cluster
	example   string
}

func (l *loader) space(e dump.Entry) *loadSpace {
	if e.Etcd {
		return &l.etcd
	}
	return &l.native
}

func (l *loader) warn(format string, args ...any) {
	l.warnings = append(l.warnings, fmt.Sprintf(format, args...))
}

// plan makes all checks, and determines the changes.
func (l *loader) plan(ctx context.Context) error {
	for _, step := range []func(context.Context) error{l.checkInput, l.inspectCluster, l.inspectEtcd, l.compare, l.checkSpace} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) checkInput(ctx context.Context) (err error) {
	l.dump, err = l.input.read(func(e dump.Entry) error {
		if e.Leased {
			l.leased++
			return nil
		}
		if err := bulk.Check(e.Key, e.Value, e.Etcd); err != nil {
			return fmt.Errorf("key %s with a value of %d bytes is outside the limits (%w): %w",
				command.QuoteShort(e.Key), len(e.Value), client.ErrLimit, err)
		}
		s := l.space(e)
		s.unordered = s.unordered || s.keys > 0 && e.Key <= s.last
		s.last = e.Key
		s.keys++
		l.reportProgress("checked", l.native.keys+l.etcd.keys)
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	if l.prune && (l.dump.Dumps != 1 || len(l.dump.Scopes) != 1 || l.dump.Warning != "") {
		return term.UsageErrorf(
			"%s: --prune needs one complete dump that records its prefix, as written by arakoon backup export",
			l.input.Name)
	}
	if l.dump.Warning != "" {
		l.warn("%s: %s", l.input.Name, l.dump.Warning)
	}
	if l.input.isBackup {
		l.warn("%s is a backup, but load copies only keys and values. Users, leases and revisions need arakoon restore",
			l.input.Name)
	}
	if l.leased > 0 {
		l.warn("%d etcd keys are skipped because they were attached to leases, and would never expire without them", l.leased)
	}
	return nil
}

func (l *loader) reportProgress(activity string, keys int) {
	if keys%1024 == 0 {
		l.progress.Printf("%s %d keys", activity, keys)
	}
}

func (l *loader) inspectCluster(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, l.app.Flags.Timeout)
	defer cancel()
	l.members, err = connect.MasterMembership(ctx, l.client)
	if err != nil {
		return err
	}
	if l.isOCaml() {
		l.warn("arakoon status cannot show this load if it is interrupted, because the cluster runs the OCaml Arakoon")
		return nil
	}
	l.users, err = l.client.Admin().Users(ctx)
	return err
}

// isOCaml reports whether the cluster runs the OCaml Arakoon, which has only the native key space,
// no users and no records of loads.
func (l *loader) isOCaml() bool { return l.members.Source == "" }

// require returns an error unless the caller has the role on key. The caller need not know its own
// name, because it can see another user's grant only if it is an admin on that grant's prefix. The permissions
// of etcd's roles are not listed, so only the cluster can check them.
func (l *loader) require(role command.Role, key string) error {
	covers := func(g command.Grant) bool { return g.Role >= role && strings.HasPrefix(key, g.Prefix) }
	mayAllow := func(u clusterinfo.User) bool {
		return u.Unenforced || len(u.Roles) > 0 || slices.ContainsFunc(u.Grants, covers)
	}
	if len(l.users) == 0 || slices.ContainsFunc(l.users, mayAllow) {
		return nil
	}
	return fmt.Errorf("%w: you lack the role %v on %s", client.ErrDenied, role, command.QuoteShort(key))
}

func (l *loader) prunesEtcd() bool { return l.prune && l.dump.Scopes[0].Etcd }

// inspectEtcd determines the steps that are required before etcd keys can be written.
func (l *loader) inspectEtcd(ctx context.Context) error {
	if l.etcd.keys == 0 && !l.prunesEtcd() {
		return nil
	}
	if l.isOCaml() {
		return errors.New("the input has etcd keys, which the OCaml Arakoon cannot store")
	}
	ctx, cancel := context.WithTimeout(ctx, l.app.Flags.Timeout)
	defer cancel()
	features, err := l.client.Admin().Features(ctx)
	if err != nil {
		return err
	}
	l.enablesEtcd = !slices.Contains(features, command.FeatureRevisions)
	if !l.enablesEtcd {
		return nil
	}
	if err := l.require(command.RoleAdmin, ""); err != nil {
		return fmt.Errorf("the etcd key space is disabled, which only an admin can change: %w", err)
	}
	return nil
}

func (l *loader) reader(etcd bool) bulk.Reader {
	return bulk.Reader{Client: l.client, Timeout: l.app.Flags.Timeout, Etcd: etcd}
}

// compare checks the caller's role on each key, and reads the key in the cluster.
func (l *loader) compare(ctx context.Context) error {
	l.unchanged = make([]bool, l.native.keys+l.etcd.keys)
	native := l.newComparer(&l.native, false)
	etcd := l.newComparer(&l.etcd, true)
	var surplus *surplusFinder
	if l.prune {
		var err error
		surplus, err = l.findSurplus(ctx)
		if err != nil {
			return err
		}
		defer surplus.stop()
	}
	err := l.eachKey(surplus.keep, func(index int, e dump.Entry) error {
		l.reportProgress("compared", index+1)
		if err := l.require(command.RoleWrite, e.Key); err != nil {
			return err
		}
		switch {
		case !e.Etcd:
			return native.Add(ctx, index, e.Key, e.Value)
		case l.enablesEtcd:
			etcd.Report(index, e.Key, e.Value, bulk.Absent)
			return nil
		default:
			return etcd.Add(ctx, index, e.Key, e.Value)
		}
	})
	if err != nil {
		return err
	}
	if err := native.Flush(ctx); err != nil {
		return err
	}
	if err := etcd.Flush(ctx); err != nil {
		return err
	}
	return surplus.finish()
}

// eachKey reads the input again. It calls every for each key, and then load for each key that the
// load stores, with the key's index in l.unchanged.
func (l *loader) eachKey(every func(dump.Entry) error, load func(index int, e dump.Entry) error) error {
	next := 0
	_, err := l.input.read(func(e dump.Entry) error {
		if err := every(e); err != nil || e.Leased {
			return err
		}
		if next == len(l.unchanged) {
			return errInputChanged
		}
		next++
		return load(next-1, e)
	})
	return err
}

func (l *loader) newComparer(s *loadSpace, etcd bool) *bulk.Comparer {
	return &bulk.Comparer{Reader: l.reader(etcd), Report: func(index int, key string, value []byte, state bulk.State) {
		// If a key occurs twice, an equal value may have to replace the one that the load wrote earlier.
		if state == bulk.Equal && !s.unordered {
			l.unchanged[index] = true
			return
		}
		l.writes++
		l.bytes += uint64(len(key) + len(value))
		if state == bulk.Different {
			s.different++
			s.example = key
		}
	}}
}

// surplusFinder finds the keys that --prune deletes, by merging the keys of the dump with those of
// the cluster. It saves them, so that a key that is created after the confirmation is not deleted.
// A nil surplusFinder finds nothing.
type surplusFinder struct {
	loader *loader
	scope  dump.Scope
	saved  *bufio.Writer
	next   func() (bulk.Key, error, bool)
	stop   func()
	head   *bulk.Key // key of the cluster that has been read but not merged, or nil
	last   *string   // previous key of the dump, or nil
}

func (l *loader) findSurplus(ctx context.Context) (f *surplusFinder, err error) {
	l.surplusKeys, err = l.input.newSpoolFile()
	if err != nil {
		return nil, err
	}
	f = &surplusFinder{loader: l, scope: l.dump.Scopes[0], saved: bufio.NewWriter(l.surplusKeys)}
	keys := l.reader(f.scope.Etcd).Keys(ctx, f.scope.Prefix, f.scope.Single)
	if f.scope.Etcd && l.enablesEtcd {
		keys = func(func(bulk.Key, error) bool) {}
	}
	f.next, f.stop = iter.Pull2(keys)
	return f, nil
}

// keep processes the next key of the dump.
func (f *surplusFinder) keep(e dump.Entry) error {
	if f == nil {
		return nil
	}
	if !f.scope.Contains(e) || f.last != nil && e.Key <= *f.last {
		return term.UsageErrorf(
			"key %s is out of order or outside the dump's scope, but --prune needs the %v in ascending order",
			command.QuoteShort(e.Key), f.scope)
	}
	f.last = &e.Key
	if err := f.saveWhile(func(key string) bool { return key < e.Key }); err != nil {
		return err
	}
	if f.head != nil && f.head.Name == e.Key {
		f.head = nil
	}
	return nil
}

// finish processes the keys of the cluster that follow the last key of the dump.
func (f *surplusFinder) finish() error {
	if f == nil {
		return nil
	}
	if err := f.saveWhile(func(string) bool { return true }); err != nil {
		return err
	}
	if l := f.loader; l.surplusLeased > 0 {
		l.warn("%d etcd keys that the dump lacks are kept because they are attached to leases, and may be locks that clients hold", l.surplusLeased)
	}
	return f.saved.Flush()
}

func (f *surplusFinder) saveWhile(isSurplus func(key string) bool) error {
	for {
		if f.head == nil {
			key, err, more := f.next()
			if err != nil || !more {
				return err
			}
			f.head = &key
		}
		if !isSurplus(f.head.Name) {
			return nil
		}
		if err := f.save(*f.head); err != nil {
			return err
		}
		f.head = nil
	}
}

func (f *surplusFinder) save(key bulk.Key) error {
	l := f.loader
	if key.Leased {
		l.surplusLeased++
		return nil
	}
	if err := l.require(command.RoleWrite, key.Name); err != nil {
		return err
	}
	if l.surplus == 0 {
		l.firstSurplus = key.Name
	}
	l.surplus++
	_, err := fmt.Fprintf(f.saved, "%s\t\n", command.Quote(key.Name))
	return err
}

// checkSpace compares the size of the changes with the free disk space of each node. It refuses the
// load only because of the master, so that one full disk elsewhere does not prevent an urgent repair.
func (l *loader) checkSpace(ctx context.Context) error {
	if l.writes == 0 {
		return nil
	}
	if err := checkLoadFits(l.members.Source, l.members.Health, l.bytes); err != nil {
		return err
	}
	for _, m := range l.members.Members {
		if m.Witness || m.Name == l.members.Source || m.Voter && !m.Votes {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, connect.PingTimeout)
		other, err := l.client.Admin().Members(ctx, m.Name)
		cancel()
		if err != nil || other.Health == nil {
			continue // the load does not need this node
		}
		if err := checkLoadFits(m.Name, other.Health, l.bytes); err != nil {
			l.warn("%v", err)
		}
	}
	return nil
}

// checkLoadFits returns an error if a node has no space for keys and values of the given size.
func checkLoadFits(node string, h *clusterinfo.Health, bytes uint64) error {
	needed := 2 * bytes // once in the log and once in the store
	if !h.DiskLow && (h.DiskFree == 0 || needed <= h.DiskFree) {
		return nil
	}
	return term.ExitErrorf(term.ExitLimit, "node %s is too low on disk space: the load needs about %s, "+
		"and %s are free. Next: free up disk space, or enlarge the disk",
		node, term.FormatSize(int64(needed)), term.FormatSize(int64(h.DiskFree)))
}

// question describes the effects that need confirmation, or returns "" if there are none.
func (l *loader) question(cluster string) string {
	var lines []string
	if s := &l.native; s.different > 0 {
		lines = append(lines, fmt.Sprintf("%d keys of cluster %s have a different value and will be overwritten, for example %s.", s.different, cluster, command.QuoteShort(s.example)))
	}
	if s := &l.etcd; s.different > 0 {
		lines = append(lines, fmt.Sprintf("%d etcd keys of cluster %s have a different value or a lease and will be overwritten, for example %s.", s.different, cluster, command.QuoteShort(s.example)))
	}
	if l.surplus > 0 {
		lines = append(lines, fmt.Sprintf("%d %v will be deleted from cluster %s, because the dump lacks them, for example %s.",
			l.surplus, l.dump.Scopes[0], cluster, command.QuoteShort(l.firstSurplus)))
	}
	if l.enablesEtcd {
		lines = append(lines, fmt.Sprintf("The input has etcd keys, so the revisions feature of cluster %s will be enabled permanently.", cluster))
	}
	return strings.Join(lines, "\n")
}
