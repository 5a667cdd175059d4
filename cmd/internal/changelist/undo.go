package changelist

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Position is one update in the log, or all updates of an instance.
type Position struct {
	Instance core.Instance
	Index    int // see Update.Index, or WholeInstance
}

// WholeInstance is the Index of a Position that includes every update of the instance.
const WholeInstance = -1

// compare returns -1 if p precedes the given update, 0 if p includes the update, and +1 otherwise.
func (p Position) compare(i core.Instance, index int) int {
	if p.Instance != i || p.Index == WholeInstance {
		return cmp.Compare(p.Instance, i)
	}
	return cmp.Compare(p.Index, index)
}

// Mistake selects the changes to undo.
type Mistake struct {
	First, Last Position // inclusive, and equal unless Run is true
	Run         bool     // whether several updates may be selected
	Prefix      string
	MVCC        bool // key space of a run; a single update determines its own key space
	MaxBytes    int  // limit on the memory for the changed keys and their values
	// Authors and Operations, unless empty, select only the updates with one of these values of
	// Update.Author and Update.Operation. The other updates are kept like those after Last.
	Authors, Operations []string
}

// Reversal describes one key that a mistake has changed.
type Reversal struct {
	Key string
	// Before and After are the entry before and after the mistake, or nil if the key was absent.
	Before, After *mvcc.Entry
	// Authors lists the authors of the changes between Before and After, in ascending order.
	Authors []string
	// Superseded is the last instance in which a later update wrote or deleted the key, or 0.
	Superseded core.Instance
}

// reversalOverhead is the approximate size of a Reversal without its key and values.
const reversalOverhead = 256

// Undo describes a mistake and the later fate of its keys.
type Undo struct {
	First   Update // first update of the mistake that changed a key
	MVCC    bool
	Keys    []*Reversal   // in ascending order, and never empty
	Through archive.Point // later changes are known up to this point
	// Authors and Operations describe the selected updates that changed a key, in ascending order.
	Authors, Operations []string
}

// Errors of PlanUndo.
var (
	ErrSeveralUpdates = errors.New("the instance holds several updates")
	ErrNoKeys         = errors.New("the archive shows no change of a selected key there")
	ErrTooLarge       = errors.New("the changed keys and values exceed the memory limit")
)

// PlanUndo replays a timeline from a mistake to its end. Unlike List, PlanUndo fails at a gap, because the
// gap may hide a later change. Besides the errors above, it returns those of Catalog.Locate and Route.Open.
func PlanUndo(catalog *archive.Catalog, timeline int, m Mistake, host Replayer) (_ *Undo, err error) {
	// Instance 0 would select the latest point. The first instance of a log holds no update.
	route, err := catalog.Locate(archive.Target{Timeline: timeline, Instance: max(m.First.Instance, 2) - 1})
	if err != nil {
		return nil, err
	}
	store, err := host.Open(route)
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, store.Close()) }()
	p := &planner{mistake: m, deleted: map[deletedSpan]bool{}}
	store.Observe(kvstore.Observer{Keys: kvstore.Selection{Key: m.Prefix, Prefix: true}, Values: true,
		Effect: p.effect, Deletion: p.deletion})
	route.To = archive.Target{}
	err = route.Continue(store, archive.Replay{
		Applying: func(at archive.Point) { p.Through = at },
		Applied:  func(store *kvstore.Store) error { return cmp.Or(p.err, host.Applied(store)) },
	})
	p.Keys = p.keys.Values()
	// A run that ends in the future would grow with each repetition, and include the writes of the undo.
	if err != nil || len(p.Keys) == 0 || p.Through.Instance < m.Last.Instance {
		return nil, cmp.Or(err, ErrNoKeys)
	}
	return &p.Undo, nil
}

// planner is the state of one call to PlanUndo. Through is the instance that is being applied.
type planner struct {
	Undo
	mistake Mistake
	update  Update // the last update that isMistake has described
	keys    btree.Map[string, *Reversal]
	deleted map[deletedSpan]bool // deletions that belong to the mistake
	bytes   int                  // upper bound on the memory of keys
	err     error
}

type deletedSpan struct {
	mvcc.Span
	user string
}

// isMistake reports whether an update of the current instance is selected. If so, p.update describes it.
func (p *planner) isMistake(cause kvstore.Cause, inMVCC bool) bool {
	m, i := &p.mistake, p.Through.Instance
	if m.First.compare(i, cause.Index) > 0 || m.Last.compare(i, cause.Index) < 0 || m.Run && inMVCC != m.MVCC {
		return false
	}
	if p.update.Instance != i || p.update.Index != cause.Index {
		p.update = Update{Instance: i, Time: p.Through.Clock.Time}
		p.update.describe(cause)
	}
	return admits(m.Authors, p.update.Author()) && admits(m.Operations, p.update.Operation)
}

func admits(chosen []string, name string) bool {
	return len(chosen) == 0 || slices.Contains(chosen, name)
}

// withName adds name to an ascending list, unless the list has it.
func withName(names []string, name string) []string {
	if n, found := slices.BinarySearch(names, name); !found {
		return slices.Insert(names, n, name)
	}
	return names
}

func (p *planner) effect(cause kvstore.Cause, e kvstore.Effect) bool {
	switch {
	case !p.isMistake(cause, e.MVCC):
		p.supersede(e.MVCC, mvcc.Span{Key: e.Key})
	case cause.Shared && !p.mistake.Run && p.mistake.First.Index == WholeInstance:
		p.err = ErrSeveralUpdates
	case p.bytes > p.mistake.MaxBytes:
		p.err = ErrTooLarge
	default:
		p.record(cause, e)
	}
	return p.err == nil
}

// record adds a change that the mistake has made.
func (p *planner) record(cause kvstore.Cause, e kvstore.Effect) {
	if p.keys.Len() == 0 {
		p.MVCC = e.MVCC
		p.First = p.update
	}
	p.Authors = withName(p.Authors, p.update.Author())
	p.Operations = withName(p.Operations, p.update.Operation)
	r, known := p.keys.Get(e.Key)
	// If an update that is kept lies between two changes of the mistake, the key returns to the result of that update.
	if !known || r.Superseded != 0 {
		r = &Reversal{Key: strings.Clone(e.Key), Before: copyIf(e.Kind != kvstore.Created, e.Before)}
		p.keys.Set(r.Key, r)
	}
	r.Authors = withName(r.Authors, p.update.Author())
	r.After = copyIf(e.Kind != kvstore.Deleted, e.After)
	p.bytes += reversalOverhead + len(e.Key) + len(e.Before.Value) + len(e.After.Value)
}

func copyIf(exists bool, e mvcc.Entry) *mvcc.Entry {
	if !exists {
		return nil
	}
	return &mvcc.Entry{Value: bytes.Clone(e.Value), Lease: e.Lease, ModRevision: e.ModRevision}
}

// deletion records a later deletion. It counts as a change even if the key was absent. Otherwise the undo
// would bring back a key that a client has deleted on purpose. A mere repetition of the mistake by the same
// user does not count.
func (p *planner) deletion(cause kvstore.Cause, inMVCC bool, s mvcc.Span) {
	// A user who has changed no key has no part in the mistake, and the operator is not asked about that user.
	if p.isMistake(cause, inMVCC) && slices.Contains(p.Authors, p.update.Author()) {
		span := mvcc.Span{Key: strings.Clone(s.Key), End: strings.Clone(s.End)}
		p.deleted[deletedSpan{span, strings.Clone(cause.User)}] = true
	} else if !p.deleted[deletedSpan{s, cause.User}] {
		p.supersede(inMVCC, s)
	}
}

// supersede marks the recorded keys in a span as changed by the current instance.
func (p *planner) supersede(inMVCC bool, s mvcc.Span) {
	p.keys.Ascend(s.Key, func(key string, r *Reversal) bool {
		covered := inMVCC == p.MVCC && s.Covers(key)
		if covered {
			r.Superseded = p.Through.Instance
		}
		return covered
	})
}

// IsUndone reports whether the current entry of the key, which is nil if the key is absent, has the value
// and the lease from before the mistake.
func (r *Reversal) IsUndone(current *mvcc.Entry) bool { return sameContent(current, r.Before) }

// Conflict describes the later change that forbids restoring the key, or returns "" if there is none.
func (r *Reversal) Conflict(current *mvcc.Entry) string {
	switch {
	case r.Superseded != 0:
		return fmt.Sprintf("written or deleted at instance %d", r.Superseded)
	case !sameContent(current, r.After) || current != nil && current.ModRevision != r.After.ModRevision:
		return RecentConflict
	}
	return ""
}

// RecentConflict describes a change that only the cluster shows.
const RecentConflict = "changed after the end of the archive"

func sameContent(a, b *mvcc.Entry) bool {
	return a == b || a != nil && b != nil && a.Lease == b.Lease && bytes.Equal(a.Value, b.Value)
}
