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

// Backup is the input of a restore. It is a point in an archive, a full backup in a single file, a
// store file, or a bare key space.
type Backup struct {
	// Info describes the full backup from which the state is built. A store file records no origin.
	// Its Genesis holds only the cluster's incarnation, and even that may be zero.
	Info *archive.Info

	catalog *archive.Catalog // nil for a store file and a key space
	route   *archive.Route
	file    replica.File
	name    string // identifies the store file in errors

	keySpace KeySpace // nil unless the backup comes from FromKeySpace

	consulted *archive.Catalog // see Consult, may be nil
}

// FromCatalog returns the backup of the given point. The errors are those of Catalog.Locate.
func FromCatalog(c *archive.Catalog, t archive.Target) (*Backup, error) {
	route, err := c.Locate(t)
	if err != nil {
		return nil, err
	}
	return &Backup{Info: route.Base.Info, catalog: c, route: route}, nil
}

// FromStoreFile returns the backup in a store file, which is the format of --backup-db. name
// identifies the file in errors. It reports damage as an *archive.DamageError, and returns
// tree.ErrForeign for any other kind of file.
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

// Consult makes the restore take a further archive into account, although no data is restored from it.
// That archive reveals the successors of the backup's cluster, their addresses and later revocations.
// Consult returns false and has no effect if the archive belongs to an unrelated cluster or is empty.
// It must be called before BeginRestore.
func (b *Backup) Consult(c *archive.Catalog) bool {
	known := b.clusters()
	for _, tl := range c.Timelines {
		if slices.ContainsFunc(lineageOf(tl.Genesis()), func(cluster core.Incarnation) bool { return slices.Contains(known, cluster) }) {
			b.consulted = c
			return true
		}
	}
	return false
}

// LaterPoint returns the latest point of the consulted archive, if the backup's source ends before it.
func (b *Backup) LaterPoint() (p archive.Point, found bool) {
	if b.consulted == nil {
		return p, false
	}
	ranges := b.consulted.Ranges()
	if len(ranges) == 0 {
		return p, false
	}
	p = ranges[len(ranges)-1].To
	end := b.Info.Point()
	if !b.IsSingle() {
		for _, r := range b.catalog.Ranges() {
			end = r.To
		}
	}
	return p, p.Clock.Time > end.Clock.Time
}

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
	if b.keySpace != nil {
		return b.storeKeySpace(opts, owner, progress)
	}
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

// timelines returns all timelines of the source and of the consulted archive.
func (b *Backup) timelines() (timelines []*archive.Timeline) {
	for _, c := range []*archive.Catalog{b.catalog, b.consulted} {
		if c != nil {
			timelines = append(timelines, c.Timelines...)
		}
	}
	return timelines
}

// newestBackup returns the description of the newest usable full backup of tl, or nil if there is none.
func newestBackup(tl *archive.Timeline) *archive.Info {
	for _, b := range slices.Backward(tl.Backups) {
		if b.Damage == nil {
			return b.Info
		}
	}
	return nil
}

// clusters returns every cluster that has written to the archive, and all their ancestors. They are
// related to each other, because only a successor may continue an archive.
func (b *Backup) clusters() (clusters []core.Incarnation) {
	for _, tl := range b.timelines() {
		clusters = append(clusters, lineageOf(tl.Genesis())...)
	}
	return append(clusters, lineageOf(b.Info.Genesis)...)
}

// lineageOf returns the ancestors of a cluster followed by the cluster itself, or nothing if g is nil.
func lineageOf(g *core.Genesis) (clusters []core.Incarnation) {
	if g == nil {
		return nil
	}
	for _, a := range g.Ancestors {
		clusters = append(clusters, a.Cluster)
	}
	return append(clusters, g.Cluster)
}
