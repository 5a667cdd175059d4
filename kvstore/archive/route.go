package archive

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Target selects a point. At most one of Time and Instance is set, and the zero Target selects the
// latest point.
type Target struct {
	// Time selects the state after all entries whose time is at or before it.
	Time     core.WallTime
	Instance core.Instance
	// Timeline restricts the search to one timeline. If it is 0, the newest timeline that contains the
	// point is used.
	Timeline int
	// Now is the present time. If both Now and Time are set, a replay returns ErrImplausibleTime
	// instead of relying on times that show signs of wrong clocks.
	Now core.WallTime
}

// String formats the target for a message.
func (t Target) String() string {
	switch {
	case t.Time != 0:
		return t.Time.String()
	case t.Instance != 0:
		return fmt.Sprintf("instance %d", t.Instance)
	default:
		return "the latest point"
	}
}

func (t Target) latest() bool { return t.Time == 0 && t.Instance == 0 }

// includes reports whether the state at the target includes the instance p.
func (t Target) includes(p Point) bool {
	if t.Time != 0 {
		return p.Clock.Time != 0 && p.Clock.Time <= t.Time
	}
	return t.Instance == 0 || p.Instance <= t.Instance
}

// reachedBy reports whether no entry after p can belong to the state at the target.
func (t Target) reachedBy(p Point) bool {
	if t.Time != 0 {
		return p.Clock.Time >= t.Time
	}
	return t.Instance != 0 && p.Instance >= t.Instance
}

// ErrEmpty is returned for an archive that has no full backup.
var ErrEmpty = errors.New("there is no full backup")

// UnreachableError reports a point that cannot be restored.
type UnreachableError struct {
	Target Target
	// Damage is the object that prevents the restore. It is nil if the archive never held the point, or
	// no longer retains it.
	Damage *DamageError
	// Before is the latest point before the target that can be restored, and After is the first one
	// after it. Each is nil if there is none or none is known.
	Before, After *Point
}

// Error implements the error interface.
func (e *UnreachableError) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%v cannot be restored: ", e.Target)
	switch {
	case e.Damage != nil:
		text.WriteString(e.Damage.Error())
	case e.Before == nil:
		text.WriteString("it is before the oldest full backup")
	case e.After == nil:
		text.WriteString("it is after the end of the archive")
	default:
		text.WriteString("it is in a gap of the archive")
	}
	switch {
	case e.Before != nil && e.After != nil:
		fmt.Fprintf(&text, ". The latest point before it that can be restored is %v, and the first one after it is %v", e.Before, e.After)
	case e.Before != nil:
		fmt.Fprintf(&text, ". The latest point that can be restored is %v", e.Before)
	case e.After != nil:
		fmt.Fprintf(&text, ". The earliest point that can be restored is %v", e.After)
	default:
		text.WriteString(". No point can be restored")
	}
	return text.String()
}

// Unwrap returns the damage, if there is any.
func (e *UnreachableError) Unwrap() error {
	if e.Damage == nil {
		return nil
	}
	return e.Damage
}

// Route is the way to one point: a full backup, and the entries that follow it in its timeline.
type Route struct {
	Timeline *Timeline
	Base     *Backup
	// To is the point at which Open stops. The caller may move it to any later point of the timeline.
	To Target
	// Warnings lists facts that the operator should know, such as a damaged backup that was bypassed.
	Warnings []string

	catalog *Catalog
	asked   Target
}

// Locate returns the route to a point from the newest usable backup. The error is ErrEmpty or an
// *UnreachableError. Locate reads nothing, so Route.Open may still find damage.
//
// The latest point is the end of the newest timeline that has a full backup. Locate refuses it if that
// end is damaged, because an earlier state must not pass for the latest one.
func (c *Catalog) Locate(t Target) (*Route, error) {
	var timelines []*Timeline // newest first
	for _, tl := range slices.Backward(c.Timelines) {
		if len(tl.Backups) > 0 && (t.Timeline == 0 || t.Timeline == tl.Number) {
			timelines = append(timelines, tl)
		}
	}
	if len(timelines) == 0 && t.Timeline != 0 {
		return nil, fmt.Errorf("%w in history %d", ErrEmpty, t.Timeline)
	}
	if len(timelines) == 0 {
		return nil, ErrEmpty
	}
	if t.latest() {
		return c.locateLatest(t, timelines[0])
	}
	for k, tl := range timelines {
		if r := c.route(t, t, tl); r != nil {
			r.noteOtherTimelines(timelines[k+1:])
			return r, nil
		}
		// An older timeline may have abandoned entries with the same instances or times. They must not
		// stand in for a point that this timeline has lost.
		if damage := tl.damageBefore(t); damage != nil {
			return nil, c.unreachable(t, damage)
		}
	}
	return nil, c.unreachable(t, nil)
}

func (c *Catalog) locateLatest(t Target, tl *Timeline) (*Route, error) {
	last := tl.Backups[len(tl.Backups)-1]
	end := Target{Instance: max(tl.End.Instance, last.Instance)}
	if tl.TailDamage != nil {
		return nil, c.unreachable(t, tl.TailDamage)
	}
	r := c.route(t, end, tl)
	if r == nil {
		return nil, c.unreachable(t, tl.damageBefore(end))
	}
	if newest := c.Timelines[len(c.Timelines)-1]; newest != tl && t.Timeline == 0 {
		r.warn("the archive holds newer entries in history %d, but they cannot be restored, because that history has no full backup", newest.Number)
	}
	for _, older := range c.Timelines {
		if older.Number < tl.Number && older.AbandonedBy(r.Base.Info.Genesis) {
			r.warn("the latest point is taken from history %d, which does not continue the end of history %d (%v) and may lack its updates. Next: if you need those instead, pass --history %[2]d",
				tl.Number, older.Number, older.End.Point)
		}
	}
	return r, nil
}

// route returns the route to the point to within tl, or nil if there is none.
func (c *Catalog) route(asked, to Target, tl *Timeline) *Route {
	r := &Route{Timeline: tl, To: to, catalog: c, asked: asked}
	for _, b := range slices.Backward(tl.Backups) {
		switch {
		case b.Info != nil && !to.includes(b.Info.Point()):
		case b.Damage != nil:
			r.warn("%v, so an older full backup is used", b.Damage)
		case to.latest() || to.reachedBy(tl.reach(b)):
			r.Base = b
			return r
		}
	}
	return nil
}

func (r *Route) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Route) noteOtherTimelines(older []*Timeline) {
	for _, tl := range older {
		if r.catalog.route(r.To, r.To, tl) != nil {
			r.warn("%v is taken from history %d, but history %d also contains it and may have different data", r.To, r.Timeline.Number, tl.Number)
		}
	}
}

// damageBefore returns the known damage that makes the target unreachable. It returns nil if tl would
// not contain the target even if it were intact.
func (tl *Timeline) damageBefore(t Target) *DamageError {
	var damage *DamageError
	for _, b := range tl.Backups {
		included := b.Info != nil && t.includes(b.Info.Point()) || b.Info == nil && tl.mayContain(t, b)
		v := b.Verification
		switch {
		case included && b.Damage != nil:
			damage = b.Damage
		case included && len(tl.Segments) > 0 && tl.Segments[0] > b.Instance+1:
			damage = asDamage(tl.missingBeginning(b.Instance + 1))
		case included:
			damage = tl.TailDamage
		case damage == nil && b != tl.Backups[0] && v != nil && v.LogProblem != "" && t.includes(v.Intact):
			return v.logDamage()
		}
	}
	last := tl.Backups[len(tl.Backups)-1]
	if tl.TailDamage == nil && !t.latest() && !t.reachedBy(tl.End.Point) && (t.Instance == 0 || t.Instance != last.Instance) && tl.Start != nil {
		return nil
	}
	return damage
}

// mayContain reports whether the state at the target may include that of b, whose time is unknown.
func (tl *Timeline) mayContain(t Target, b *Backup) bool {
	if t.Time == 0 {
		return t.includes(Point{Instance: b.Instance})
	}
	return tl.Start == nil || t.includes(tl.Start.After.Point)
}

func (c *Catalog) unreachable(t Target, damage *DamageError) *UnreachableError {
	return nearest(c.Ranges(), t, damage)
}

// nearest returns the error for a target that is not in the ranges.
func nearest(ranges []Range, t Target, damage *DamageError) *UnreachableError {
	e := &UnreachableError{Target: t, Damage: damage}
	for _, r := range ranges {
		switch {
		case t.Timeline != 0 && r.Timeline != t.Timeline:
		case t.includes(r.To) || r.To.Clock.Time == 0 && t.Time != 0:
			e.Before = &r.To
		case e.After == nil && !t.includes(r.From):
			e.After = &r.From
		}
	}
	return e
}

// Replay configures Route.Open.
type Replay struct {
	// Store configures the state machine and names the file to create.
	Store kvstore.Options
	Owner core.Incarnation // log directory to which the file is bound, which must not be zero
	// Loading, if not nil, is called for each chunk of the full backup with the number of bytes that
	// have been read, out of Route.Base.Size. An error aborts Open.
	Loading func(bytes int64) error
	// Applying, if not nil, is called before each entry with the point to which the entry leads.
	Applying func(Point)
	// Applied, if not nil, is called after each entry. An error aborts Open.
	Applied func(*kvstore.Store) error
}

// Open builds a store file from the full backup and applies the entries up to r.To. If the backup
// turns out to be damaged, Open uses an older one if possible, and updates r.Base and r.Warnings.
//
// Damage that cannot be bypassed is returned as an *UnreachableError. An entry that calls a missing
// user function yields an error that wraps *core.MissingFunctionError. See also Target.Now. The caller
// must close the store, and must remove the file even if Open fails.
func (r *Route) Open(o Replay) (*kvstore.Store, error) {
	if err := r.buildBase(&o); err != nil {
		return nil, err
	}
	store, err := kvstore.Open(o.Store)
	if err != nil {
		return nil, err
	}
	err = store.Bind(o.Owner)
	if err == nil {
		err = r.Continue(store, o)
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}

func (r *Route) buildBase(o *Replay) error {
	start := Target{Instance: r.Base.Instance}
	for {
		err := r.catalog.readBackup(r.Base, func(d *Decoder) error {
			return d.Build(o.Store.Disk, o.Store.Path, o.Owner, func() error {
				if o.Loading == nil {
					return nil
				}
				return o.Loading(d.Offset())
			})
		})
		damage := r.Base.Damage
		if err != nil || damage == nil {
			return err
		}
		older := r.catalog.route(r.asked, start, r.Timeline)
		if older == nil {
			return r.refuse(damage)
		}
		r.Base = older.Base
		r.warn("%v, so an older full backup is used", damage)
	}
}

// refuse returns the error for a route without a usable backup. It reads the rest of the archive, so
// that the points which the error offers are really intact.
func (r *Route) refuse(damage *DamageError) error {
	report, err := r.catalog.Verify(nil)
	if err != nil {
		return errors.Join(damage, err)
	}
	return nearest(report.Ranges, r.asked, damage)
}

// Continue applies the entries up to r.To to a store that Open has returned. It returns the same errors
// as Open. After an *UnreachableError, the store holds the last point that could be reached.
func (r *Route) Continue(store *kvstore.Store, o Replay) error {
	at := Point{Instance: store.Applied(), Clock: store.LogState().Clock}
	log := r.catalog.Log(r.Timeline, at)
	times := timeCheck{target: r.To, elected: true} // a barrier may precede the first entry
	for r.To.Time != 0 || !r.To.reachedBy(at) {     // several entries may have the same time
		values, err := log.Next()
		damage := asDamage(err)
		switch {
		case err == io.EOF && r.To.latest(), (err == io.EOF || damage != nil) && r.To.reachedBy(at):
			return nil
		case err == io.EOF || damage != nil:
			return &UnreachableError{Target: r.asked, Damage: damage, Before: &at}
		case err != nil:
			return err
		}
		for _, v := range values {
			next := Point{Instance: at.Instance + 1, Clock: at.Clock.After(v)}
			if err := times.step(at, next, v); err != nil {
				return err
			}
			if !r.To.includes(next) {
				return nil
			}
			if o.Applying != nil {
				o.Applying(next)
			}
			if err := apply(store, next.Instance, v, &o); err != nil {
				return err
			}
			at = next
		}
	}
	return nil
}

func apply(store *kvstore.Store, i core.Instance, v core.Value, o *Replay) error {
	if _, err := core.ApplyValue(store, i, v, false); err != nil {
		return fmt.Errorf("instance %d cannot be applied: %w", i, err)
	}
	if err := store.FinishCheckpoint(); err != nil || o.Applied == nil {
		return err
	}
	return o.Applied(store)
}
