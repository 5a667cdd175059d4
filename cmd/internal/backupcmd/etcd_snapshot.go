package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// EtcdSnapshot is a file that "etcdctl snapshot save" has written. It implements recovery.KeySpace.
type EtcdSnapshot struct {
	file *os.File
	bare bool        // the file is the database in a data directory
	Info os.FileInfo // at the time when the file was opened
	// Snapshot is nil until Check has succeeded.
	Snapshot *etcdsnapshot.Snapshot
	// reading is called before each read with its size, and aborts the read by returning an error.
	reading func(bytes int) error
}

func openEtcdSnapshot(path string) (*EtcdSnapshot, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &EtcdSnapshot{file: file, Info: info}, nil
}

// OpenEtcdDatabase opens the database of a stopped etcd, and keeps etcd from opening it until Close.
func OpenEtcdDatabase(path string) (*EtcdSnapshot, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return nil, fmt.Errorf("%s is missing or is not a readable file. Next: check the directory and its permissions", path)
	}
	e, err := openEtcdSnapshot(path)
	if err != nil {
		return nil, err
	}
	e.bare = true
	if err := unix.Flock(int(e.file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		e.Close()
		return nil, fmt.Errorf("%s is in use (%w). Next: stop the process that runs in this directory", path, err)
	}
	return e, nil
}

// Close closes the file.
func (e *EtcdSnapshot) Close() { _ = osdisk.Unlock(e.file) } // only read

// ReadAt implements io.ReaderAt.
func (e *EtcdSnapshot) ReadAt(p []byte, offset int64) (int, error) {
	if err := e.reading(len(p)); err != nil {
		return 0, err
	}
	return e.file.ReadAt(p, offset)
}

// storedEntryOverhead estimates the bytes that a store needs for a key or a lease, beyond the key and
// its value.
const storedEntryOverhead = 32

// snapshotGCPercent applies while a snapshot is read. The heap then consists mostly of large buffers
// without pointers, so frequent collections cost little, and the default would double the memory.
const snapshotGCPercent = 25

// Check implements recovery.KeySpace.
func (e *EtcdSnapshot) Check(progress recovery.Progress) (bytes int64, policy *auth.Policy, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(snapshotGCPercent))
	// The file is read at least twice, and more often if it has millions of keys.
	var done int64
	e.reading = func(bytes int) error {
		done += int64(bytes)
		return progress(recovery.StepChecking, min(done/2, e.Info.Size()), e.Info.Size())
	}
	read := etcdsnapshot.Read
	if e.bare {
		read = etcdsnapshot.ReadDatabase
	}
	if e.Snapshot == nil {
		if e.Snapshot, err = read(e, e.Info.Size()); err != nil {
			return 0, nil, e.explain(err)
		}
	}
	return e.Snapshot.Bytes + (e.Snapshot.Keys+e.Snapshot.Leases)*storedEntryOverhead, e.policy(), nil
}

// policy returns the users and roles that a restore keeps.
func (e *EtcdSnapshot) policy() *auth.Policy { return cmp.Or(e.Snapshot.OwnPolicy, e.Snapshot.Policy) }

// SavedAt implements recovery.KeySpace. It returns the file's modification time if the snapshot records none.
func (e *EtcdSnapshot) SavedAt() core.WallTime {
	return core.WallTimeOf(cmp.Or(e.Snapshot.SavedAt, e.Info.ModTime()))
}

// Save implements recovery.KeySpace.
func (e *EtcdSnapshot) Save(to mvcc.Saver, progress recovery.Progress) error {
	defer debug.SetGCPercent(debug.SetGCPercent(snapshotGCPercent))
	counter := &countingSaver{Saver: to}
	e.reading = func(int) error { return progress(recovery.StepLoading, counter.bytes, e.Snapshot.Bytes) }
	if err := e.Snapshot.Save(counter); err != nil {
		return e.explain(err)
	}
	now, err := e.file.Stat()
	if err == nil && (now.Size() != e.Info.Size() || !now.ModTime().Equal(e.Info.ModTime())) {
		return fmt.Errorf("%s was modified after it had been checked. Nothing was changed. Next: repeat the command", e.file.Name())
	}
	return err
}

// countingSaver counts the bytes of the keys and values that it forwards.
type countingSaver struct {
	mvcc.Saver
	bytes int64
}

// Entry implements mvcc.Saver.
func (c *countingSaver) Entry(e mvcc.Entry) error {
	c.bytes += int64(len(e.Key) + len(e.Value))
	return c.Saver.Entry(e)
}

// explain adds the file's name, the exit status and the next step to an error of package etcdsnapshot.
func (e *EtcdSnapshot) explain(err error) error {
	name := e.file.Name()
	switch {
	case e.bare && errors.Is(err, etcdsnapshot.ErrOverLimit):
		return fmt.Errorf("%s %w. Next: start etcd, and remove, reduce or replace that data", name, err)
	case e.bare:
		return fmt.Errorf("%s: %w. Next: start etcd again, and replace this member if it fails too", name, err)
	case errors.Is(err, etcdsnapshot.ErrDamaged):
		return term.ExitErrorf(term.ExitIntegrity,
			"%s %w. Nothing was changed. Next: copy the file again, or take a new one with etcdctl snapshot save",
			name, err)
	case errors.Is(err, etcdsnapshot.ErrNoChecksum):
		return term.ExitErrorf(term.ExitIntegrity, "%s %w. A copy of member/snap/db can be inconsistent, "+
			"and can lack updates that are only in etcd's log. Nothing was changed. "+
			"Next: run etcdctl snapshot save. If etcd cannot start any more, first start one member from this file with etcdutl snapshot restore --skip-hash-check", name, err)
	case errors.Is(err, etcdsnapshot.ErrOverLimit):
		return fmt.Errorf("%s %w. Nothing was changed. Next: remove, reduce or replace that data in etcd if it still exists, "+
			"run etcdctl compact --physical with the current revision, and take a new snapshot", name, err)
	}
	return err
}

// reportEtcdSnapshot checks an etcd snapshot and describes it.
func reportEtcdSnapshot(ctx context.Context, a *term.App, e *EtcdSnapshot) error {
	meter := a.NewProgress()
	_, _, err := e.Check(func(_ recovery.Step, done, total int64) error {
		meter.Bytes("verifying", done, total)
		return ctx.Err()
	})
	meter.Clear()
	if err != nil {
		return err
	}
	s := e.Snapshot
	name := e.file.Name()
	a.PrintWarnings(e.Warnings())
	if a.IsJSON() {
		backup := term.Object{"name": name, "format": "etcd", "etcd_keys": s.Keys, "leases": s.Leases,
			"revision": s.Revision, "users": e.policy().Len(), "etcd_snapshot": e.Object()}
		return a.PrintJSON(term.Object{"source": name, "clean": true, "backups": []term.Object{backup},
			"ranges": []term.Object{}, "gaps": []term.Object{}, "damage": []term.Object{},
			"latest": nil, "warnings": term.OrEmpty(e.Warnings())})
	}
	_, err = fmt.Fprintf(a.Stdout,
		"intact: %s: an etcd snapshot with %d keys and %d leases at revision %d, and %d users\nA restore leaves out:\n  %s\n",
		name, s.Keys, s.Leases, s.Revision, e.policy().Len(), strings.Join(e.LeftOutLines(), "\n  "))
	return err
}

// IsFromArakoon reports whether an Arakoon node wrote the snapshot. etcd always records its members.
func (e *EtcdSnapshot) IsFromArakoon() bool { return len(e.Snapshot.Members) == 0 }

// LeftOutLines describes the contents of the snapshot that a restore does not keep.
func (e *EtcdSnapshot) LeftOutLines() []string {
	const leaseTime = "The time that leases have already run. Each lease starts again with its full TTL."
	s := e.Snapshot
	if e.IsFromArakoon() {
		return []string{
			"Arakoon's native keys, the history and the owners of leases. Only arakoon backup create saves everything.",
			fmt.Sprintf("Credentials and rights that are lost if etcd runs on the snapshot: %s.", describeNames(s.Omitted)),
			leaseTime,
		}
	}
	return []string{
		fmt.Sprintf("The history: %d earlier versions and deletions.", s.History),
		leaseTime,
		fmt.Sprintf("etcd's members: %d.", len(s.Members)),
		fmt.Sprintf("etcd's alarms: %s.", describeNames(s.Alarms)),
	}
}

// describeNames returns the length of a list and its names. They are quoted, because they come from a
// file and could contain control characters.
func describeNames(names etcdsnapshot.Names) string {
	if names.Count == 0 {
		return "0"
	}
	var quoted []string
	for _, name := range names.First {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	if more := names.Count - int64(len(names.First)); more > 0 {
		quoted = append(quoted, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("%d (%s)", names.Count, strings.Join(quoted, ", "))
}

// Warnings returns the findings about a snapshot that do not prevent a restore.
func (e *EtcdSnapshot) Warnings() (warnings []string) {
	s := e.Snapshot
	if s.Keys == 0 {
		warnings = append(warnings, "the snapshot has no keys. Next: check that it was taken from the right cluster")
	}
	if s.Orphans.Count > 0 {
		warnings = append(warnings, fmt.Sprintf("the snapshot lacks the lease of some keys: %s. A restore keeps them without a lease, so they never expire, as in etcd. "+
			"Next: delete those that are no longer needed", describeNames(s.Orphans)))
	}
	if s.Oversized.Count > 0 {
		warnings = append(warnings, fmt.Sprintf("some values exceed the default limit of %d bytes per request: %s. "+
			"With that limit, etcd clients can read them, but cannot write them again. "+
			"Next: check that the option etcd_max_request_bytes is at least %d MiB on every node",
			mvcc.DefaultRequestBytes, describeNames(s.Oversized), s.OversizedBytes>>20+1))
	}
	if slices.Contains(s.Alarms.First, etcdsnapshot.AlarmCorrupt) {
		warnings = append(warnings, "etcd had raised the alarm CORRUPT, so the data of its members differed. Next: check that the snapshot was taken from a healthy member")
	}
	if s.OwnPolicy == nil && s.Omitted.Count > 0 {
		warnings = append(warnings, fmt.Sprintf("some credentials and rights of Arakoon's users are omitted: %s. "+
			"etcd's users or roles have changed since Arakoon saved the snapshot, or another release has saved it. "+
			"Next: set them again with arakoon user. If no admin can log in, restore the snapshot with arakoon restore --admin NAME",
			describeNames(s.Omitted)))
	}
	if e.IsFromArakoon() && !e.policy().Open() && !slices.ContainsFunc(s.Policy.EtcdUsers(), isUsableRoot) {
		warnings = append(warnings, "the snapshot requires authentication, but lacks the user root, its role or its password. "+
			"Unlike Arakoon, etcd needs that user for its health checks and to expire leases, and other admins may be unable "+
			"to log in. Next, before a move to etcd: run etcdctl user add root (or user passwd root) and "+
			"etcdctl user grant-role root root, and take a new snapshot")
	}
	return warnings
}

// isUsableRoot reports whether u is etcd's root, and has a password unless it was deliberately added without one.
func isUsableRoot(u auth.EtcdUser) bool {
	return u.Name == auth.Root && slices.Contains(u.Roles, auth.Root) && (u.Bcrypt != "" || u.NoPassword)
}

// Object returns the JSON description of the snapshot.
func (e *EtcdSnapshot) Object() term.Object {
	s := e.Snapshot
	names := func(n etcdsnapshot.Names) term.Object {
		return term.Object{"count": n.Count, "names": term.OrEmpty(n.First)}
	}
	return term.Object{"auth_enabled": !e.policy().Open(), "keys_without_lease": names(s.Orphans),
		"left_out": term.Object{"history": s.History, "access": names(s.Omitted),
			"members": len(s.Members), "alarms": names(s.Alarms)}}
}
