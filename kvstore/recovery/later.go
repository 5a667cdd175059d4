package recovery

import (
	"fmt"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Revocations describes the access that a restore gives back, because it was revoked after the point.
type Revocations struct {
	// Changes lists the updates that revoke the access again (see auth.Policy.Revoked).
	Changes []command.UserChange
	// Through is the last point that was examined. Nothing is known about later ones.
	Through archive.Point
	// Unknown lists the reasons why Changes may be incomplete even up to the end of the archive.
	Unknown []string
}

// outline is the part of a state that can be followed through the log without the keys.
type outline struct {
	core.LogState
	Instance core.Instance
	Policy   *auth.Policy
}

func (o *outline) point() archive.Point { return archive.Point{Instance: o.Instance, Clock: o.Clock} }

// sequel describes the events after the restored state.
type sequel struct {
	// ends holds the outline at the end of the timeline that contains the restored state, and at the end
	// of each later timeline. A later timeline alone would not be enough, because it may itself have been
	// restored from a point before a revocation.
	ends []outline
	// unknown lists the parts that could not be examined.
	unknown []string
}

// follow reads the source and the consulted archive after the restored state.
func (b *Backup) follow(restored outline, progress Progress) (s sequel, err error) {
	covered := !b.IsSingle()
	if covered {
		if err := b.followSource(&s, restored, progress); err != nil {
			return s, err
		}
	}
	if b.consulted != nil {
		continued, err := b.followConsulted(&s, restored, progress)
		if err != nil {
			return s, err
		}
		covered = covered || continued
	}
	if !covered {
		s.addUnknown("a single backup file does not show what happened after it was taken")
	}
	return s, nil
}

func (b *Backup) followSource(s *sequel, restored outline, progress Progress) error {
	for _, tl := range b.catalog.Timelines {
		if tl.Number < b.route.Timeline.Number {
			s.skip(tl, b.Info.Genesis)
			continue
		}
		o, usable := s.newestOutline(tl)
		if !usable {
			continue
		}
		if tl == b.route.Timeline && o.Instance <= restored.Instance {
			o = restored
		}
		if err := s.advance(&o, b.catalog, tl, progress); err != nil {
			return err
		}
		s.ends = append(s.ends, o)
	}
	return nil
}

// followConsulted reports whether the backup's own cluster has archived the restored state or a later
// one. A state that precedes the restored one is never compared with it, because every user that was
// added in between would appear to be revoked.
func (b *Backup) followConsulted(s *sequel, restored outline, progress Progress) (continued bool, err error) {
	own := b.Info.Genesis
	for _, tl := range b.consulted.Timelines {
		writer := tl.Genesis()
		if writer != nil && own.Ancestor(writer.Cluster) != nil {
			s.skip(tl, own)
			continue
		}
		o, usable := s.newestOutline(tl)
		if !usable {
			continue
		}
		if err := s.advance(&o, b.consulted, tl, progress); err != nil {
			return false, err
		}
		switch {
		case writer.Cluster == own.Cluster && o.Instance >= restored.Instance:
			continued = true
		case writer.Ancestor(own.Cluster) == nil && o.Clock.Time <= restored.Clock.Time:
			s.skip(tl, own)
			continue
		}
		s.ends = append(s.ends, o)
	}
	return continued, nil
}

func (s *sequel) addUnknown(format string, args ...any) {
	if reason := fmt.Sprintf(format, args...); !slices.Contains(s.unknown, reason) {
		s.unknown = append(s.unknown, reason)
	}
}

// skip passes over a timeline that precedes the restored state of cluster g.
func (s *sequel) skip(tl *archive.Timeline, g *core.Genesis) {
	if tl.AbandonedBy(g) {
		s.addUnknown("the restored state does not continue the end of history %d, which may hold revocations", tl.Number)
	}
}

// newestOutline returns the outline in the newest usable full backup of tl.
func (s *sequel) newestOutline(tl *archive.Timeline) (o outline, usable bool) {
	info := newestBackup(tl)
	if info == nil {
		s.addUnknown("history %d has no usable full backup", tl.Number)
		return o, false
	}
	return outline{LogState: info.LogState, Instance: info.Instance, Policy: info.Policy}, true
}

// advance moves o to the end of tl, or as far as tl can be read.
func (s *sequel) advance(o *outline, c *archive.Catalog, tl *archive.Timeline, progress Progress) error {
	problem, err := o.follow(c.Log(tl, o.point()), progress)
	if problem != nil {
		s.addUnknown("history %d cannot be read after %v: %v", tl.Number, o.point(), problem)
	}
	return err
}

// follow advances o as far as the log can be read. A problem with the log does not stop the restore,
// which does not need these entries. The error is that of progress.
func (o *outline) follow(log *archive.LogReader, progress Progress) (problem, err error) {
	for {
		values, problem := log.Next()
		if problem == io.EOF {
			return nil, nil
		}
		if problem != nil {
			return problem, nil
		}
		for _, v := range values {
			o.Instance++
			t := o.Next(o.Instance, v)
			o.LogState = t.After
			o.Policy = kvstore.PolicyAfter(o.Policy, t)
		}
		if err := progress(StepFollowing, int64(o.Instance), 0); err != nil {
			return nil, err
		}
	}
}

// revocations compares the restored state with the results of Backup.follow.
func revocations(restored outline, s sequel) Revocations {
	r := Revocations{Through: restored.point(), Unknown: s.unknown}
	var later []*auth.Policy
	for _, end := range s.ends {
		later = append(later, end.Policy)
		r.Through = end.point()
	}
	r.Changes = restored.Policy.Revoked(later...)
	return r
}
