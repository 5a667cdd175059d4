package recovery

import (
	"fmt"
	"io"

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
	archive.Point
	kvstore.Access
	setting []byte
}

// follow returns the outline at the end of the history that contains the restored state, and at the end
// of each later history. A later history alone would not be enough, because it may itself have been
// restored from a point before a revocation. unknown lists the parts that could not be read.
func (b *Backup) follow(restored outline, progress Progress) (ends []outline, unknown []string, err error) {
	if b.IsSingle() {
		return nil, []string{"a single backup file does not show what happened after it was taken"}, nil
	}
	for _, h := range b.histories() {
		own := h == b.route.History
		info := newestBackup(h)
		o := restored
		switch {
		case h.Number < b.route.History.Number:
			continue
		case info == nil:
			unknown = append(unknown, fmt.Sprintf("history %d has no usable full backup", h.Number))
			continue
		case !own || info.Instance > restored.Instance:
			o = outline{Point: info.Point(), Access: info.Access, setting: info.Setting}
		}
		problem, err := o.follow(b.catalog.Log(h, o.Point), progress)
		if err != nil {
			return nil, nil, err
		}
		if problem != nil {
			unknown = append(unknown, fmt.Sprintf("history %d cannot be read after %v: %v", h.Number, o.Point, problem))
		}
		ends = append(ends, o)
	}
	return ends, unknown, nil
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
			o.Clock = o.Clock.After(v)
			o.Access = o.Access.After(v)
			if v.ChangesSetting() {
				o.setting = core.SettingAfter(o.setting, o.Instance, v)
			}
		}
		if err := progress(StepFollowing, int64(o.Instance), 0); err != nil {
			return nil, err
		}
	}
}

// revocations compares the restored state with the results of Backup.follow.
func revocations(restored outline, ends []outline, unknown []string) Revocations {
	r := Revocations{Through: restored.Point, Unknown: unknown}
	var later []*auth.Policy
	for _, end := range ends {
		later = append(later, end.Policy)
		r.Through = end.Point
	}
	r.Changes = restored.Policy.Revoked(later...)
	return r
}
