package archive

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// Catalog describes the contents of an archive at one moment. It is built from the names and the
// headers of objects, so only Verify finds all damage.
type Catalog struct {
	Timelines []*Timeline // sorted by number
	// Damage lists the damaged objects that were noticed while the catalog was read.
	Damage []*DamageError

	bucket Bucket
}

// Timeline describes the objects of one timeline.
type Timeline struct {
	Number   int
	Start    *Start          // nil if the record is missing or damaged
	Backups  []*Backup       // sorted by instance
	Segments []core.Instance // first instance of each segment, sorted
	LogBytes int64           // total size of the segments
	// End is the end of the last intact segment. If there is none, it is Start.After or zero.
	End Position
	// TailDamage describes the first of the damaged segments after End, or is nil.
	TailDamage *DamageError

	records []core.Instance // instances that have a verification record, even if the backup is gone
	// firstIsDetached is true if the first segment is known to end before the second begins.
	firstIsDetached bool
}

// Genesis describes the cluster that wrote the timeline. It returns nil if no intact object records it.
func (tl *Timeline) Genesis() *core.Genesis {
	if tl.Start != nil {
		return tl.Start.Genesis
	}
	for _, b := range slices.Backward(tl.Backups) {
		if b.Damage == nil {
			return b.Info.Genesis
		}
	}
	return nil
}

// AbandonedBy reports whether tl comes from a cluster other than g, and holds entries that g did not
// inherit.
func (tl *Timeline) AbandonedBy(g *core.Genesis) bool {
	writer := tl.Genesis()
	if writer == nil || writer.Cluster == g.Cluster {
		return false
	}
	ancestor := g.Ancestor(writer.Cluster)
	return ancestor == nil || ancestor.Through < tl.End.Instance
}

// Backup describes one full backup.
type Backup struct {
	Object
	Instance     core.Instance
	Info         *Info         // nil if the beginning of the backup is damaged
	Verification *Verification // nil if the backup has not been verified
	Damage       *DamageError  // known damage, or nil
}

// Verified reports whether the backup was intact when the cluster read it back, and is not known to
// have been damaged since.
func (b *Backup) Verified() bool { return b.Damage == nil && b.Verification != nil }

// Range is a sequence of points of one timeline, all of which can be restored.
type Range struct {
	Timeline int
	From, To Point // inclusive
}

// String formats the range for a message.
func (r Range) String() string {
	if r.From == r.To {
		return r.From.String()
	}
	return fmt.Sprintf("%v to %v", r.From, r.To)
}

// ReadCatalog lists an archive and reads the objects that describe it. Damage is recorded in the
// Catalog, and an error means that the storage could not be read.
func ReadCatalog(b Bucket) (*Catalog, error) {
	c := &Catalog{bucket: b}
	// The log is listed first. Retention removes a backup before the segments that it needs, so a
	// backup that is still listed afterwards cannot appear to lack them.
	for _, prefix := range []string{logPrefix, backupPrefix, verifiedPrefix, timelinePrefix} {
		objects, err := b.List(prefix)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			if err := c.add(o); err != nil {
				return nil, err
			}
		}
	}
	for _, tl := range c.Timelines {
		if err := c.describe(tl); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// SingleBackup returns a catalog that holds only the given backup, such as a file. open is called
// each time that the backup is read.
func SingleBackup(o Object, open func() (io.ReadCloser, error)) (*Catalog, error) {
	c := &Catalog{bucket: singleObject{open: open}}
	b := &Backup{Object: o}
	c.timeline(1).Backups = []*Backup{b}
	if err := c.readInfo(b); err != nil {
		return nil, err
	}
	if b.Info != nil {
		b.Instance = b.Info.Instance
	}
	return c, nil
}

// IsSingle reports whether the catalog comes from SingleBackup.
func (c *Catalog) IsSingle() bool {
	_, single := c.bucket.(singleObject)
	return single
}

// singleObject is the Bucket of a catalog without records and segments, which only calls Open.
type singleObject struct {
	Bucket
	open func() (io.ReadCloser, error)
}

func (s singleObject) Open(string) (io.ReadCloser, error) { return s.open() }

// Log returns a reader for the entries of tl that follow the given point.
func (c *Catalog) Log(tl *Timeline, after Point) *LogReader { return NewLogReader(c.bucket, tl, after) }

// timeline returns the timeline with the given number, and adds it if necessary.
func (c *Catalog) timeline(number int) *Timeline {
	k, found := slices.BinarySearchFunc(c.Timelines, number, func(tl *Timeline, n int) int { return cmp.Compare(tl.Number, n) })
	if !found {
		c.Timelines = slices.Insert(c.Timelines, k, &Timeline{Number: number})
	}
	return c.Timelines[k]
}

// backups returns the objects of all full backups.
func (c *Catalog) backups() (all []Object) {
	for _, tl := range c.Timelines {
		for _, b := range tl.Backups {
			all = append(all, b.Object)
		}
	}
	return all
}

// KnownDamage returns c.Damage and the damage to the log that the cluster's verifications have
// recorded. A record is ignored once the backups that need the damaged segment have expired.
func (c *Catalog) KnownDamage() []*DamageError {
	known := Catalog{Damage: slices.Clone(c.Damage)}
	for _, tl := range c.Timelines {
		for _, b := range tl.Backups {
			v := b.Verification
			if v != nil && v.LogProblem != "" && tl.Backups[0].Instance <= v.Intact.Instance {
				_ = known.note(v.logDamage()) // damage is always recorded
			}
		}
	}
	return known.Damage
}

// note records err if it reports damage, and otherwise returns it.
func (c *Catalog) note(err error) error {
	damage := asDamage(err)
	if damage == nil {
		return err
	}
	if !slices.ContainsFunc(c.Damage, func(known *DamageError) bool { return known.Object == damage.Object }) {
		c.Damage = append(c.Damage, damage)
	}
	return nil
}

func (c *Catalog) add(o Object) (err error) {
	prefix, number, i, ok := parseName(o.Name)
	if !ok {
		return nil // other programs may keep files here
	}
	tl := c.timeline(number)
	switch prefix {
	case logPrefix:
		tl.Segments = append(tl.Segments, i)
		tl.LogBytes += o.Size
	case backupPrefix:
		tl.Backups = append(tl.Backups, &Backup{Object: o, Instance: i})
	case verifiedPrefix:
		tl.records = append(tl.records, i)
		if k := slices.IndexFunc(tl.Backups, func(b *Backup) bool { return b.Instance == i }); k >= 0 {
			tl.Backups[k].Verification, err = ReadVerification(c.bucket, number, i)
		}
	}
	return c.note(err)
}

// describe reads the start and the end of a timeline, and the beginnings of its backups.
func (c *Catalog) describe(tl *Timeline) (err error) {
	tl.Start, err = ReadStart(c.bucket, tl.Number)
	if asDamage(err) != nil && c.isRemnant(tl) {
		err = nil
	}
	if err := c.note(err); err != nil {
		return err
	}
	if tl.Start != nil {
		tl.End = tl.Start.After
	}
	for _, b := range tl.Backups {
		if err := c.readInfo(b); err != nil {
			return err
		}
		switch v := b.Verification; {
		case b.Damage != nil:
		case v != nil && v.Problem != "":
			c.markDamaged(b, failedVerification(b))
		case b.Info.Instance != b.Instance || tl.Start != nil && b.Info.Genesis.Cluster != tl.Start.Genesis.Cluster:
			c.markDamaged(b, damaged(b.Name, "is in the wrong place: it holds %v of cluster %v", b.Info.Point(), b.Info.Genesis.Cluster))
		}
	}
	for _, first := range slices.Backward(tl.Segments) {
		s, err := ReadSegment(c.bucket, tl.Number, first)
		if err == nil {
			tl.End = s.End
			break
		}
		tl.TailDamage = asDamage(err)
		if err := c.note(err); err != nil {
			return err
		}
	}
	return c.checkFirstSegment(tl)
}

// checkFirstSegment sets tl.firstIsDetached. It reads the segment only if arrivedLate depends on it.
func (c *Catalog) checkFirstSegment(tl *Timeline) error {
	if len(tl.Segments) < 2 || tl.oldestVerified() < 1 {
		return nil
	}
	s, err := ReadSegment(c.bucket, tl.Number, tl.Segments[0])
	if asDamage(err) != nil {
		return nil // Verify reports it, unless retention has just deleted the segment
	}
	if err == nil {
		tl.firstIsDetached = s.End.Instance+1 < tl.Segments[1]
	}
	return err
}

// oldestVerified returns the index of the first backup that has a verification record, or -1. A damaged record
// counts too, because it shows just as well that the backup has not arrived late.
func (tl *Timeline) oldestVerified() int {
	return slices.IndexFunc(tl.Backups, func(b *Backup) bool {
		return b.Verification != nil || slices.Contains(tl.records, b.Instance)
	})
}

// isRemnant reports whether tl is a former timeline without a verified backup. Its start may be missing,
// because the upload of a segment or a backup can take effect after retention has deleted the timeline.
// Such a backup is never verified, because its uploader did not learn that the upload had succeeded.
func (c *Catalog) isRemnant(tl *Timeline) bool {
	return tl.oldestVerified() < 0 && tl != c.Timelines[len(c.Timelines)-1]
}

func failedVerification(b *Backup) *DamageError {
	return damaged(b.Name, "failed its verification: %s", b.Verification.Problem)
}

func (c *Catalog) markDamaged(b *Backup, damage *DamageError) {
	b.Damage = damage
	_ = c.note(damage) // damage is always recorded
}

func (c *Catalog) readInfo(b *Backup) error {
	return c.readBackup(b, func(d *Decoder) error {
		b.Info = &d.Info
		return nil
	})
}

// readBackup passes a decoder of b to use. If it turns out that b is damaged, readBackup sets b.Damage
// and returns nil.
func (c *Catalog) readBackup(b *Backup, use func(*Decoder) error) error {
	err := decodeBackup(c.bucket, b.Name, use)
	if damage := asDamage(err); damage != nil {
		c.markDamaged(b, damage)
		return nil
	}
	return err
}

func decodeBackup(b opener, name string, use func(*Decoder) error) error {
	from, err := openObject(b, name)
	if err != nil {
		return err
	}
	defer from.Close()
	d, err := NewDecoder(name, from)
	if err != nil {
		return err
	}
	return use(d)
}

// Ranges returns the points that can be restored as far as the catalog shows, ordered by timeline and
// instance. The points between two ranges form a gap.
func (c *Catalog) Ranges() []Range {
	var ranges []Range
	for _, tl := range c.Timelines {
		ranges = append(ranges, tl.Ranges()...)
	}
	return ranges
}

// Ranges returns the points of this timeline that can be restored, in order.
func (tl *Timeline) Ranges() []Range {
	var ranges []Range
	for _, b := range tl.Backups {
		if b.Damage == nil {
			ranges = withRange(ranges, Range{Timeline: tl.Number, From: b.Info.Point(), To: tl.reach(b)})
		}
	}
	return ranges
}

// reach returns the last point that can be restored from the intact backup b.
func (tl *Timeline) reach(b *Backup) Point {
	if len(tl.Segments) == 0 || tl.Segments[0] > b.Instance+1 || tl.End.Instance <= b.Instance || tl.arrivedLate(b) {
		return b.Info.Point()
	}
	end := tl.End.Point
	for _, later := range tl.Backups {
		v := later.Verification
		if v != nil && v.LogProblem != "" && later.Instance > b.Instance && v.Intact.Instance < end.Instance {
			end = v.Intact
		}
	}
	if end.Instance < b.Instance {
		return b.Info.Point()
	}
	return end
}

// arrivedLate reports whether the upload of b took effect after retention had passed it. Retention
// deletes segments only up to a backup that has been verified, together with all older backups.
//
// A segment can arrive just as late. The log would then seem to continue from b, although the segments
// in between are gone. If it is the first segment of the timeline, even the trimming is hidden.
func (tl *Timeline) arrivedLate(b *Backup) bool {
	trimmed := tl.firstIsDetached || tl.Start != nil && tl.Segments[0] > tl.Start.After.Instance+1
	oldestVerified := tl.oldestVerified()
	return trimmed && oldestVerified >= 0 && b.Instance < tl.Backups[oldestVerified].Instance
}

// withRange appends r, or merges it with the last range if they overlap. r must not begin before the
// last range.
func withRange(ranges []Range, r Range) []Range {
	if len(ranges) == 0 {
		return append(ranges, r)
	}
	last := &ranges[len(ranges)-1]
	if last.Timeline != r.Timeline || last.To.Instance < r.From.Instance {
		return append(ranges, r)
	}
	if last.To.Instance < r.To.Instance {
		last.To = r.To
	}
	return ranges
}
