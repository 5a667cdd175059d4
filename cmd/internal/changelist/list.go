// Package changelist finds the changes to a key or prefix in an archive (package archive).
//
// The log holds commands rather than changes. For example, it does not show whether a transaction
// succeeded, or which keys a user function wrote. [List] therefore restores a full backup, replays the
// log after it, and observes the writes of the store (see kvstore.Store.Observe). The package is
// deterministic, and the memory use of List does not depend on the number of changes.
//
// # Reading order
//
//	list.go       choosing the parts of the archive to replay, and reporting gaps
//	collector.go  turning the effects of an update into changes or summaries
//	change.go     the description of a change
//	undo.go       finding the keys that a mistake has changed, and their later changes
package changelist

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Query selects the changes to list.
type Query struct {
	Keys kvstore.Selection
	MVCC bool // whether Keys refers to the MVCC store or to the native key space
	// Since and Until are inclusive bounds on the time of a change. Zero selects the beginning and the
	// end of the archive.
	Since, Until core.WallTime
	Values       bool // whether to set Change.Previous and Change.Value
	EveryKey     bool // whether to list each key even if an update changes more than MaxKeysListed
}

// Replayer provides a replay with storage. An error from any method aborts the replay.
type Replayer interface {
	// Open calls route.Open to create a temporary store. List closes each store before it opens the
	// next one.
	Open(route *archive.Route) (*kvstore.Store, error)
	// Applied is called after each replayed instance.
	Applied(*kvstore.Store) error
}

// Host provides List with storage and receives its output. An error from Change aborts List.
type Host interface {
	Replayer
	// Change is called for each change, in the order of the archive.
	Change(Change) error
}

// Result describes a completed List.
type Result struct {
	Searched []archive.Range // parts of the archive that were replayed
	Gaps     []Gap           // parts of the interval whose changes are unknown
	Warnings []string        // see archive.Route.Warnings

	Updates    int  // number of updates that changed a selected key
	Summarized bool // whether any Change is a summary
	// Last is the last update that changed a selected key, if Updates is not 0.
	Last Update
	// InOtherSpace is the number of changes that the query would find in the other key space.
	InOtherSpace int
}

// Gap is a part of the requested interval that could not be replayed.
type Gap struct {
	// After is the last point that was searched before the gap, and Before is the first one after it.
	// Each is nil if there is none.
	After, Before *archive.Point
	Reason        string               // empty if the interval merely extends beyond the archive
	Damage        *archive.DamageError // the object that caused the gap, or nil
	// KeysDiffer reports whether the selected keys at After differ from those at Before.
	KeysDiffer bool
}

// List passes the selected changes in all timelines of an archive to host. It continues after damage
// and gaps at the next usable full backup, so the list is complete only if Result.Gaps is empty. List
// returns archive.ErrEmpty if there is no full backup.
func List(catalog *archive.Catalog, q Query, host Host) (*Result, error) {
	if !slices.ContainsFunc(catalog.Timelines, func(tl *archive.Timeline) bool { return len(tl.Backups) > 0 }) {
		return nil, archive.ErrEmpty
	}
	s := &search{catalog: catalog, query: q, host: host}
	for _, tl := range catalog.Timelines {
		if err := s.timeline(tl); err != nil {
			return nil, err
		}
	}
	if !s.reachedUntil && (q.Until != 0 || s.gap.Reason != "" || len(s.result.Searched) == 0) {
		s.result.Gaps = append(s.result.Gaps, s.gap)
	}
	return &s.result, nil
}

// search is the state of one call to List.
type search struct {
	catalog *archive.Catalog
	query   Query
	host    Host
	result  Result

	gap          Gap               // the gap that follows the last searched range
	digest       [sha256.Size]byte // of the selected keys at gap.After
	reachedUntil bool              // whether the last searched range extends to query.Until
}

// timeline searches as much of tl as possible.
func (s *search) timeline(tl *archive.Timeline) error {
	if s.isOutside(tl) {
		return nil
	}
	if len(s.result.Searched) > 0 {
		s.gap.Reason = cmp.Or(s.gap.Reason, newTimelineReason(tl))
	}
	for _, b := range tl.Backups[s.firstBackup(tl):] {
		var err error
		switch {
		case s.hasSearched(tl, b.Instance):
		case b.Info != nil && s.query.Until != 0 && b.Info.Clock.Time > s.query.Until:
			return nil
		case b.Damage != nil:
			s.noteDamage(b.Damage)
		default:
			err = s.replayFrom(tl, b)
		}
		if unreachable, ok := errors.AsType[*archive.UnreachableError](err); ok {
			s.noteDamage(unreachable.Damage)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// isOutside reports whether tl is known to have no entry in the interval.
func (s *search) isOutside(tl *archive.Timeline) bool {
	if tl.Start != nil && s.query.Until != 0 && tl.Start.After.Clock.Time > s.query.Until {
		return true
	}
	endsLater := func(b *archive.Backup) bool { return b.Info == nil || b.Info.Clock.Time >= s.query.Since }
	return tl.End.Clock.Time < s.query.Since && tl.TailDamage == nil && !slices.ContainsFunc(tl.Backups, endsLater)
}

func newTimelineReason(tl *archive.Timeline) string {
	reason := fmt.Sprintf("the archive continues with history %d", tl.Number)
	if len(tl.Backups) == 0 {
		reason += ", which has no full backup"
	}
	if tl.Start != nil && tl.Start.Reason != "" {
		reason += " (" + tl.Start.Reason + ")"
	}
	return reason
}

// firstBackup returns the index of the newest intact backup that precedes the interval, or 0.
func (s *search) firstBackup(tl *archive.Timeline) int {
	for k, b := range slices.Backward(tl.Backups) {
		if b.Damage == nil && b.Info.Clock.Time < s.query.Since {
			return k
		}
	}
	return 0
}

func (s *search) hasSearched(tl *archive.Timeline, i core.Instance) bool {
	if len(s.result.Searched) == 0 {
		return false
	}
	last := s.result.Searched[len(s.result.Searched)-1]
	return last.Timeline == tl.Number && (last.To.Instance >= i || s.reachedUntil)
}

// noteDamage records the first damage in the current gap. damage may be nil.
func (s *search) noteDamage(damage *archive.DamageError) {
	if damage != nil && s.gap.Damage == nil {
		s.gap.Damage = damage
		s.gap.Reason = damage.Error()
	}
}

// replayFrom searches the entries that follow b. It returns an *archive.UnreachableError if it ends
// before the end of the interval or of tl.
func (s *search) replayFrom(tl *archive.Timeline, b *archive.Backup) (err error) {
	route, err := s.catalog.Locate(archive.Target{Timeline: tl.Number, Instance: b.Instance})
	if err != nil {
		return err
	}
	store, err := s.host.Open(route)
	if err != nil {
		return err
	}
	defer func() {
		if closeErr := store.Close(); closeErr != nil {
			err = closeErr
		}
	}()
	s.result.Warnings = append(s.result.Warnings, route.Warnings...)
	from := pointOf(store)
	if err := s.endGap(store); err != nil {
		return err
	}
	c := &collector{query: s.query, emit: s.host.Change, result: &s.result}
	store.Observe(c.observer())
	route.To = archive.Target{Time: s.query.Until}
	stopped := route.Continue(store, archive.Replay{
		Applying: func(p archive.Point) { c.beginInstance(tl.Number, p.Instance, p.Clock.Time) },
		Applied: func(store *kvstore.Store) error {
			c.flush()
			return cmp.Or(c.err, s.host.Applied(store))
		},
	})
	if stopped != nil && !errors.As(stopped, new(*archive.UnreachableError)) {
		return stopped
	}
	to := pointOf(store)
	s.result.Searched = append(s.result.Searched, archive.Range{Timeline: tl.Number, From: from, To: to})
	s.reachedUntil = stopped == nil && s.query.Until != 0
	s.gap = Gap{After: &to}
	if s.mayResume(tl, to) {
		s.digest, err = s.digestOf(store)
	}
	return cmp.Or(err, stopped)
}

// mayResume reports whether the archive has a full backup after the point p of tl.
func (s *search) mayResume(tl *archive.Timeline, p archive.Point) bool {
	return tl != s.catalog.Timelines[len(s.catalog.Timelines)-1] || tl.Backups[len(tl.Backups)-1].Instance > p.Instance
}

// endGap records the gap that ends with the state of store, unless it is outside the interval.
func (s *search) endGap(store *kvstore.Store) error {
	gap := s.gap
	gap.Before = new(pointOf(store))
	if gap.After != nil {
		digest, err := s.digestOf(store)
		if err != nil {
			return err
		}
		gap.KeysDiffer = digest != s.digest
	}
	startsArchive := gap.After == nil && gap.Reason == ""
	if gap.Before.Clock.Time < s.query.Since || startsArchive && s.query.Since == 0 {
		return nil
	}
	if startsArchive && isOfNewCluster(*gap.Before) {
		if digest, err := s.digestOf(store); err != nil || digest == sha256.Sum256(nil) {
			return err
		}
	}
	s.result.Gaps = append(s.result.Gaps, gap)
	return nil
}

// isOfNewCluster reports whether p lies in the first moments of a cluster. The first full backup always follows
// a few instances. If it has no selected key, the history of those keys is taken to begin with it.
func isOfNewCluster(p archive.Point) bool { return p.Instance < 1000 && p.Clock.Elapsed < time.Minute }

func pointOf(store *kvstore.Store) archive.Point {
	return archive.Point{Instance: store.Applied(), Clock: store.LogState().Clock}
}

// digestOf returns a hash of the selected keys and their values.
func (s *search) digestOf(store *kvstore.Store) (digest [sha256.Size]byte, err error) {
	v := store.View().(*kvstore.View)
	defer v.Release()
	hash := sha256.New()
	var head []byte
	err = v.EachSelected(s.query.Keys, s.query.MVCC, func(e mvcc.Entry) bool {
		head = binary.AppendUvarint(head[:0], uint64(len(e.Key)))
		head = binary.AppendUvarint(head, uint64(len(e.Value)))
		head = append(head, e.Key...)
		hash.Write(head)
		hash.Write(e.Value)
		return true
	})
	if errors.Is(err, mvcc.ErrRestoring) {
		return digest, nil // clients see no keys in this state
	}
	hash.Sum(digest[:0])
	return digest, err
}
