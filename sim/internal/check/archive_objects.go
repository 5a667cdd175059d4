package check

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks every change to the backup destination. It decodes each object once, when the
// object appears, and derives the restorable points from its own records. Using archive.Catalog for
// that was rejected, because the catalog is what advertises the points. archive_restore.go compares
// the two.

// archiveRecord holds a copy of the objects in the backup destination, and the state of the checks on them.
type archiveRecord struct {
	Objects   archive.Memory // must be changed only through Create and Delete
	Retention time.Duration
	Now       func() core.WallTime // returns the latest time that a correct clock can show
	// References returns the expected states of each branch of the cluster, oldest first. These
	// branches are not the same as the numbered timelines of the archive.
	References func() []*oracle.Reference

	Exceptions exception.Uses

	timelines []*archivedTimeline // sorted by number
	// damagedThrough is the last instance that a damaged object can contain, or 0 if no object was damaged.
	damagedThrough core.Instance
}

// instanceSpan is an inclusive range of instances.
type instanceSpan struct{ From, To core.Instance }

// archivedTimeline describes one numbered timeline of the archive, which its object names call a
// timeline.
type archivedTimeline struct {
	Number  int
	Cluster core.Incarnation
	// End is the last instance that was ever archived, or the instance after which the log starts.
	End core.Instance
	// Reference describes a branch of the cluster with which all objects agree.
	Reference *oracle.Reference

	segments []instanceSpan   // sorted
	backups  []archivedBackup // sorted by instance
	// claims holds a function for each object that was ever written. It returns the first instance at
	// which the object differs from a reference, and false if there is none.
	claims []func(*oracle.Reference) (core.Instance, bool)
	ever   []instanceSpan // points that could be restored at some time
}

type archivedBackup struct {
	instance core.Instance
	verified bool
	damaged  bool // the master may not know that, and still count the backup as verified
}

// Timeline returns the timeline with the given number, or nil if no object has ever belonged to it.
func (a *archiveRecord) Timeline(number int) *archivedTimeline {
	k := slices.IndexFunc(a.timelines, func(h *archivedTimeline) bool { return h.Number == number })
	if k < 0 {
		return nil
	}
	return a.timelines[k]
}

// Newest returns the timeline with the highest number, or nil if there is none.
func (a *archiveRecord) Newest() *archivedTimeline {
	if len(a.timelines) == 0 {
		return nil
	}
	return a.timelines[len(a.timelines)-1]
}

// parseObjectName splits the name of an object into its first directory, its timeline and its
// instance. The parts that the name lacks are zero.
func parseObjectName(name string) (kind string, timeline int, i core.Instance) {
	kind, rest, _ := strings.Cut(name, "/")
	directory, file, _ := strings.Cut(rest, "/")
	timeline, _ = strconv.Atoi(directory)
	number, _ := strconv.ParseUint(file, 10, 64)
	return kind, timeline, core.Instance(number)
}

// Create adds an object whose name must be free. Everything in one timeline of the archive must come
// from one branch of the cluster.
func (a *archiveRecord) Create(name string, data []byte) *oracle.Violation {
	a.Objects[name] = data
	kind, number, i := parseObjectName(name)
	if name == archive.MarkerName {
		return nil
	}
	if kind == "histories" {
		return a.start(number)
	}
	h := a.Timeline(number)
	if h == nil {
		return oracle.Violated("archive-restores", "%s was written, but that history was never started", name)
	}
	var err error
	switch kind {
	case "log":
		if a.isAbandonedRemnant(h, i) {
			return nil
		}
		err = h.addSegment(a.Objects, i)
	case "full":
		err = h.addBackup(name, data)
	default:
		err = h.addVerification(a.Objects, i)
		if errors.Is(err, errReportsDamage) && a.excusesDamage() {
			err = nil
		}
	}
	if err != nil {
		return oracle.Violated("archive-restores", "%s was written to an intact archive, but: %v", name, err)
	}
	h.ever = merged(append(h.ever, h.Restorable()...))
	return a.match(h, name)
}

func (a *archiveRecord) start(number int) *oracle.Violation {
	start, err := archive.ReadStart(a.Objects, number)
	if err != nil {
		return oracle.Violated("archive-restores", "the start of history %d cannot be read: %v", number, err)
	}
	if a.Timeline(number) != nil {
		return nil // a late write has brought back the record of an expired timeline
	}
	h := &archivedTimeline{Number: number, Cluster: start.Genesis.Cluster, End: start.After.Instance}
	h.claims = append(h.claims, func(r *oracle.Reference) (core.Instance, bool) {
		i := start.After.Instance
		return i, i > r.Log.Prefix || start.After.Clock != r.Clock(i)
	})
	a.timelines = append(a.timelines, h)
	slices.SortFunc(a.timelines, func(x, y *archivedTimeline) int { return x.Number - y.Number })
	return a.match(h, archive.TimelineName(number))
}

func (h *archivedTimeline) addSegment(objects archive.Memory, first core.Instance) error {
	s, err := archive.ReadSegment(objects, h.Number, first)
	if err != nil {
		return err
	}
	h.segments = append(h.segments, instanceSpan{first, s.End.Instance})
	slices.SortFunc(h.segments, bySpanStart)
	h.End = max(h.End, s.End.Instance)
	h.claims = append(h.claims, func(r *oracle.Reference) (core.Instance, bool) { return differsFrom(s, r) })
	return nil
}

// differsFrom returns the first instance at which s is not part of the branch that r describes.
func differsFrom(s *archive.Segment, r *oracle.Reference) (core.Instance, bool) {
	for k, v := range s.Values {
		if i := s.After.Instance + 1 + core.Instance(k); i > r.Log.Prefix || !bytes.Equal(v, r.Log.Value(i)) {
			return i, true
		}
	}
	return s.End.Instance, s.End.Clock != r.Clock(s.End.Instance)
}

// isAbandonedRemnant reports whether a new segment comes from a branch that a rollback has abandoned, and no restore
// reads it because a later segment continues the oldest backup. A late write can take the name of an expired segment.
func (a *archiveRecord) isAbandonedRemnant(h *archivedTimeline, first core.Instance) bool {
	superseded := len(h.backups) > 0 && slices.ContainsFunc(h.segments, func(later instanceSpan) bool {
		return first < later.From && later.From <= h.backups[0].instance+1
	})
	if !superseded {
		return false
	}
	s, err := archive.ReadSegment(a.Objects, h.Number, first)
	if err != nil {
		return false
	}
	contains := func(r *oracle.Reference) bool {
		_, differs := differsFrom(s, r)
		return !differs
	}
	return !contains(h.Reference) && slices.ContainsFunc(a.References(), contains)
}

func (h *archivedTimeline) addBackup(name string, data []byte) error {
	d, err := archive.NewDecoder(name, bytes.NewReader(data))
	if err != nil {
		return err
	}
	info := d.Info
	h.backups = append(h.backups, archivedBackup{instance: info.Instance})
	slices.SortFunc(h.backups, func(x, y archivedBackup) int { return cmp.Compare(x.instance, y.instance) })
	h.claims = append(h.claims, func(r *oracle.Reference) (core.Instance, bool) {
		i := info.Instance
		return i, i > r.Log.Prefix || info.Chain != r.Chain(i) || info.Clock != r.Clock(i)
	})
	return nil
}

func (h *archivedTimeline) addVerification(objects archive.Memory, i core.Instance) error {
	v, err := archive.ReadVerification(objects, h.Number, i)
	if err != nil {
		return err
	}
	for k := range h.backups {
		h.backups[k].verified = h.backups[k].verified || h.backups[k].instance == i && v.Problem == ""
	}
	if v.Problem != "" || v.LogProblem != "" {
		return fmt.Errorf("%w %q", errReportsDamage, v.Problem+v.LogProblem)
	}
	return nil
}

var errReportsDamage = errors.New("it reports the damage")

// match finds a branch of the cluster that agrees with all objects of h, of which name is the newest.
func (a *archiveRecord) match(h *archivedTimeline, name string) *oracle.Violation {
	var differs core.Instance
	if h.Reference != nil {
		i, wrong := h.claims[len(h.claims)-1](h.Reference)
		if !wrong {
			return nil
		}
		differs = i
	}
	for _, r := range slices.Backward(a.References()) {
		if h.AgreesWith(r) {
			h.Reference = r
			return nil
		}
	}
	return oracle.Violated("archive-restores", "with %s, history %d of the archive matches no history of the cluster: it differs at instance %d", name, h.Number, differs)
}

// AgreesWith reports whether everything that was written to h is part of the branch that r describes.
func (h *archivedTimeline) AgreesWith(r *oracle.Reference) bool {
	if r.Log.Genesis == nil || r.Log.Genesis.Cluster != h.Cluster {
		return false
	}
	return !slices.ContainsFunc(h.claims, func(claim func(*oracle.Reference) (core.Instance, bool)) bool {
		_, wrong := claim(r)
		return wrong
	})
}

// Restorable returns the points that the present objects can restore, in order.
func (h *archivedTimeline) Restorable() []instanceSpan {
	return h.spansFrom(slices.DeleteFunc(slices.Clone(h.backups), func(b archivedBackup) bool { return b.damaged }))
}

// spansFrom returns the points that the present segments can restore from the given backups, in order.
func (h *archivedTimeline) spansFrom(backups []archivedBackup) (spans []instanceSpan) {
	k := 0
	for _, b := range backups {
		if len(spans) > 0 && b.instance <= spans[len(spans)-1].To {
			continue
		}
		span := instanceSpan{b.instance, b.instance}
		for ; k < len(h.segments) && h.segments[k].From <= span.To+1; k++ {
			span.To = max(span.To, h.segments[k].To)
		}
		spans = append(spans, span)
	}
	return spans
}

// HasVerifiedBackup reports whether h has a full backup of instance i or later that was verified.
func (h *archivedTimeline) HasVerifiedBackup(i core.Instance) bool {
	return slices.ContainsFunc(h.backups,
		func(b archivedBackup) bool { return b.verified && !b.damaged && b.instance >= i })
}

// HasVerifiedBackup is like archivedTimeline.HasVerifiedBackup, but for all timelines.
func (a *archiveRecord) HasVerifiedBackup(i core.Instance) bool {
	return slices.ContainsFunc(a.timelines, func(h *archivedTimeline) bool { return h.HasVerifiedBackup(i) })
}

// Delete removes an object, if it exists. The marker, the two newest verified backups and every point
// within the retention period must remain.
func (a *archiveRecord) Delete(name string) *oracle.Violation {
	if _, found := a.Objects[name]; !found {
		return nil
	}
	delete(a.Objects, name)
	kind, number, i := parseObjectName(name)
	h := a.Timeline(number)
	switch {
	case h == nil:
		return oracle.Violated("archive-retains", "%s was deleted", name)
	case (kind == "full" || kind == "verified") && a.amongTwoNewestVerified(h, i):
		return oracle.Violated("archive-retains", "%s was deleted, but instance %d is one of the two newest verified backups", name, i)
	case kind == "histories" && h == a.Newest():
		return oracle.Violated("archive-retains", "%s was deleted, but it starts the current history", name)
	}
	before := h.spansFrom(h.backups) // the master may not know that a backup is damaged
	if kind == "log" {
		h.removeSegment(i)
	}
	if kind == "full" {
		h.backups = slices.DeleteFunc(h.backups, func(b archivedBackup) bool { return b.instance == i })
	}
	return a.checkExpired(h, name, before)
}

func (h *archivedTimeline) removeSegment(first core.Instance) {
	h.segments = slices.DeleteFunc(h.segments, func(s instanceSpan) bool { return s.From == first })
}

// Damage replaces the contents of an object, or removes it if data is nil. chosen is the last chosen instance.
func (a *archiveRecord) Damage(name string, data []byte, chosen core.Instance) {
	a.Objects[name] = data
	if data == nil {
		delete(a.Objects, name)
	}
	kind, number, i := parseObjectName(name)
	h := a.Timeline(number)
	if kind == "log" {
		h.removeSegment(i)
	}
	for k := range h.backups {
		h.backups[k].damaged = h.backups[k].damaged || kind == "full" && h.backups[k].instance == i
	}
	a.damagedThrough = chosen
}

// excusesDamage reports whether an object was damaged, and counts a use of the exception if so.
func (a *archiveRecord) excusesDamage() bool {
	return a.Exceptions.Waive(exception.DamagedArchive, a.damagedThrough > 0)
}

// excusesPoint is like excusesDamage for a point of h. A verified backup that follows all damage makes the later points
// independent of it.
func (a *archiveRecord) excusesPoint(h *archivedTimeline, i core.Instance) bool {
	covers := func(b archivedBackup) bool { return b.verified && a.damagedThrough < b.instance && b.instance <= i }
	return !slices.ContainsFunc(h.backups, covers) && a.excusesDamage()
}

func (a *archiveRecord) amongTwoNewestVerified(of *archivedTimeline, i core.Instance) bool {
	newer := 0
	for _, h := range slices.Backward(a.timelines) {
		for _, b := range slices.Backward(h.backups) {
			if h == of && b.instance == i {
				return b.verified && !b.damaged && newer < 2
			}
			if b.verified {
				newer++
			}
		}
	}
	return false
}

// checkExpired checks the points of h that could be restored before name was deleted, and no longer can.
// The state after an instance is the state at every time until the next instance, so its age counts
// from there. A point has expired if either the time of the log or the true time shows that.
func (a *archiveRecord) checkExpired(h *archivedTimeline, name string, before []instanceSpan) *oracle.Violation {
	after := h.spansFrom(h.backups)
	var now time.Duration
	for _, r := range a.References() {
		now = max(now, r.Clock(r.Log.Prefix).Elapsed)
	}
	for _, span := range slices.Backward(before) {
		lost, found := lastMissing(span, after)
		if !found {
			continue
		}
		clock := h.Reference.Clock(min(lost+1, span.To))
		if age := max(now-clock.Elapsed, a.elapsedAfter(h, clock), a.Now().Sub(clock.Time)); age < a.Retention {
			return oracle.Violated("archive-retains", "without %s, instance %d cannot be restored, but its age is %v and the retention period is %v", name, lost, age, a.Retention)
		}
	}
	return nil
}

// elapsedAfter returns the time of the log that the archive covers after a point of h with the given
// clock. The clocks of two timelines cannot be compared if each has counted a jump of its own.
func (a *archiveRecord) elapsedAfter(h *archivedTimeline, clock core.LogClock) time.Duration {
	elapsed := h.Reference.Clock(h.End).Elapsed - clock.Elapsed
	for _, later := range a.timelines {
		if later.Number > h.Number && len(later.ever) > 0 {
			elapsed += later.Reference.Clock(later.End).Elapsed - later.Reference.Clock(later.ever[0].From).Elapsed
		}
	}
	return elapsed
}

func bySpanStart(a, b instanceSpan) int { return cmp.Compare(a.From, b.From) }

// merged returns the union of spans as sorted, disjoint spans.
func merged(spans []instanceSpan) (union []instanceSpan) {
	slices.SortFunc(spans, bySpanStart)
	for _, s := range spans {
		if k := len(union) - 1; k >= 0 && s.From <= union[k].To+1 {
			union[k].To = max(union[k].To, s.To)
		} else {
			union = append(union, s)
		}
	}
	return union
}

// lastMissing returns the last instance of span that none of the sorted spans in held contains.
func lastMissing(span instanceSpan, held []instanceSpan) (i core.Instance, found bool) {
	i = span.To
	for _, s := range slices.Backward(held) {
		switch {
		case i < s.From || i > s.To:
		case s.From <= span.From:
			return 0, false
		default:
			i = s.From - 1
		}
	}
	return i, true
}
