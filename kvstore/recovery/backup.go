package recovery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Backup is the input of a restore. It is a point in an archive, a full backup in a single file, or a
// store file.
type Backup struct {
	// Info describes the full backup from which the state is built. A store file records no origin.
	// Its Genesis holds only the cluster's incarnation, and even that may be zero.
	Info *archive.Info

	catalog *archive.Catalog // nil for a store file
	route   *archive.Route
	file    replica.File
	name    string // identifies the store file in errors
}

// FromCatalog returns the backup of the given point. The errors are those of Catalog.Locate.
func FromCatalog(c *archive.Catalog, t archive.Target) (*Backup, error) {
	route, err := c.Locate(t)
	if err != nil {
		return nil, err
	}
	return &Backup{Info: route.Base.Info, catalog: c, route: route}, nil
}

// FromStoreFile returns the backup in a store file, which is the format of release 0.1.0 and of
// --backup-db. name identifies the file in errors. It reports damage as an *archive.DamageError, and
// returns tree.ErrForeign for any other kind of file.
func FromStoreFile(name string, file replica.File, t archive.Target) (*Backup, error) {
	b := &Backup{file: file, name: name}
	err := b.withExport(nil, func(store *kvstore.Store, e core.Export) error {
		summary, err := kvstore.Summarize(e.Manifest())
		origin := archive.Origin{Genesis: &core.Genesis{Cluster: store.Cluster()}, Bytes: store.CheckpointBytes()}
		b.Info = &archive.Info{Origin: origin, Summary: summary}
		return err
	})
	if err != nil {
		return nil, err
	}
	if t.Time != 0 || t.Instance != 0 && t.Instance != b.Info.Instance {
		return nil, fmt.Errorf("%v cannot be restored: %s holds only the state after instance %d. Next: omit --to-time and --to-instance, or restore from an archive", t, name, b.Info.Instance)
	}
	return b, nil
}

// withExport opens the store file and passes its checkpoint to use.
func (b *Backup) withExport(cache *tree.Cache, use func(*kvstore.Store, core.Export) error) error {
	store, err := kvstore.OpenReadOnly(kvstore.Options{Disk: b.file.Disk, Path: b.file.Path, Cache: cache}, false)
	if errors.Is(err, tree.ErrDamaged) {
		return b.damaged(err.Error())
	}
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }() // the file was only read
	e := store.Export()
	defer e.Close()
	return use(store, e)
}

func (b *Backup) damaged(problem string) error {
	return &archive.DamageError{Object: b.name, Problem: "is damaged: " + problem}
}

// IsSingle reports whether the backup is one file, which reveals nothing about later events.
func (b *Backup) IsSingle() bool { return b.catalog == nil || b.catalog.IsSingle() }

// Warnings returns facts about the backup that the operator should know.
func (b *Backup) Warnings() (warnings []string) {
	if b.route != nil {
		warnings = slices.Clone(b.route.Warnings)
	}
	if b.Info.Stale {
		warnings = append(warnings, "the backup was taken with --allow-stale, so it may lack updates that were acknowledged before it was started")
	}
	return warnings
}

// open checks the backup while it writes its state to a new store file, and opens that file.
func (b *Backup) open(opts kvstore.Options, owner core.Incarnation, progress Progress) (*kvstore.Store, error) {
	if b.route == nil {
		return b.copyStoreFile(opts, owner, progress)
	}
	store, err := b.route.Open(archive.Replay{Store: opts, Owner: owner,
		Loading: func(bytes int64) error { return progress(StepLoading, bytes, b.route.Base.Size) },
		Applied: func(s *kvstore.Store) error { return progress(StepReplaying, int64(s.Applied()), 0) }})
	if err == nil {
		b.Info = b.route.Base.Info // an older backup may have replaced a damaged one
	}
	return store, err
}

func (b *Backup) copyStoreFile(opts kvstore.Options, owner core.Incarnation, progress Progress) (*kvstore.Store, error) {
	if err := b.checkStoreFile(progress); err != nil {
		return nil, err
	}
	var done int64
	c := kvstore.Copy{Disk: opts.Disk, Path: opts.Path, Owner: owner, BeforeChunk: func(bytes int) error {
		done = min(done+int64(bytes), b.Info.Bytes)
		return progress(StepLoading, done, b.Info.Bytes)
	}}
	if err := b.withExport(opts.Cache, func(_ *kvstore.Store, e core.Export) error { return c.Build(e) }); err != nil {
		return nil, err
	}
	return kvstore.Open(opts)
}

// checkStoreFile verifies every page. It also rejects the anomalies that a power loss can leave in a
// node's own store, because an older checkpoint must not pass for the backup.
func (b *Backup) checkStoreFile(progress Progress) error {
	var stopped error
	report, err := tree.Check(b.file.Disk, b.file.Path, func(done, total uint64) {
		if stopped == nil {
			stopped = progress(StepChecking, int64(done)*tree.PageSize, int64(total)*tree.PageSize)
		}
	})
	switch {
	case err != nil:
		return err
	case !report.Clean():
		return b.damaged(fmt.Sprintf("page %d: %s", report.Findings[0].Page, report.Findings[0].Text))
	case len(report.Notes) > 0:
		return b.damaged(report.Notes[0])
	}
	return stopped
}

// histories returns all histories of the archive, or none for a store file.
func (b *Backup) histories() []*archive.History {
	if b.catalog == nil {
		return nil
	}
	return b.catalog.Histories
}

// newestBackup returns the description of the newest usable full backup of h, or nil if there is none.
func newestBackup(h *archive.History) *archive.Info {
	for _, b := range slices.Backward(h.Backups) {
		if b.Damage == nil {
			return b.Info
		}
	}
	return nil
}

// clusters returns every cluster that has written to the archive, and all their ancestors. They are
// related to each other, because only a successor may continue an archive.
func (b *Backup) clusters() (clusters []core.Incarnation) {
	add := func(g *core.Genesis) {
		for _, a := range g.Ancestors {
			clusters = append(clusters, a.Cluster)
		}
		clusters = append(clusters, g.Cluster)
	}
	for _, h := range b.histories() {
		if h.Start != nil {
			add(h.Start.Genesis)
		} else if info := newestBackup(h); info != nil {
			add(info.Genesis)
		}
	}
	add(b.Info.Genesis)
	return clusters
}
