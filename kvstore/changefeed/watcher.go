package changefeed

import (
	"math"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// maxScanBytes limits the bytes of the feed that are scanned for one message, even if few of the
// changes match the watched prefix. The limit is checked only between instances.
const maxScanBytes = 1 << 20

// Watcher holds the server-side state of one watch. It is not safe for concurrent use. A copy of a
// Watcher is independent of the original, so a caller can undo a call to Next.
type Watcher struct {
	// Charge, if not nil, is called for each change that Next examines, with the number of its bytes
	// that will be added to the message. If it returns false, Next returns a shorter message.
	Charge func(bytes int) bool
	// WholeInstances makes Next exceed maxBytes instead of splitting the changes of an instance.
	WholeInstances bool

	prefix      string
	cluster     core.Incarnation
	sentThrough core.Instance // all changes up to and including this instance have been sent
	next        position      // how much of the next instance has already been sent
	content     content
}

// position records how much of an instance has been sent when its changes do not fit in one
// message.
type position struct {
	begun  bool
	passed int // bytes of the instance's changes that were fully sent or filtered out
	sent   int // bytes of the next change that were already sent
}

// NewWatcher returns a Watcher that resumes at the given token, on a node of the given cluster. The
// watch starts with the full contents of the prefix if the token has Partial set or belongs to
// another cluster. If the node is behind the token, the Watcher waits for the node to catch up.
func NewWatcher(prefix string, from watch.ResumeToken, cluster core.Incarnation) *Watcher {
	w := &Watcher{prefix: prefix, cluster: cluster}
	if from.Cluster == cluster {
		w.sentThrough = core.Instance(from.Instance)
	}
	if from.Cluster != cluster || from.Partial {
		w.content.phase = contentDue
	}
	return w
}

// SentThrough returns the last instance whose changes are fully covered by the messages returned so
// far.
func (w *Watcher) SentThrough() core.Instance { return w.sentThrough }

// Next returns the next message for the client, which may be empty. If more is true, the caller
// should call Next again without waiting to be woken by the Index. The message is limited to
// approximately maxBytes, but can be longer if it carries a single large entry of the prefix's
// contents.
//
// p must be the result of the watcher's latest Poll. Next does not retain any view or feed from
// store.
func (w *Watcher) Next(store Store, p Progress, maxBytes int) (message []byte, more bool, err error) {
	if p.QuietAfter <= w.sentThrough {
		w.sentThrough = max(w.sentThrough, p.QuietThrough)
	}
	if f := store.ChangeFeed(); w.content.phase == contentSent && !w.missesChanges(f, p.Through) {
		message = w.appendChanges(nil, f, p.Through, maxBytes)
		return message, w.sentThrough < min(p.Through, f.Through), nil
	}
	return w.nextWithContent(store, maxBytes)
}

// missesChanges reports whether f has discarded any unsent changes up to the given instance.
func (w *Watcher) missesChanges(f *Feed, through core.Instance) bool {
	return w.sentThrough < min(f.Base, through)
}

// AppendResumeToken appends a batch that carries only the current resume token. It appends nothing
// if another batch is partially sent, or if the client is still waiting for the first page of the
// contents.
func (w *Watcher) AppendResumeToken(b []byte) []byte {
	if w.next.begun || w.content.phase == contentDue {
		return b
	}
	return watch.AppendPart(b, watch.Part{Token: w.tokenAt(w.sentThrough)})
}

func (w *Watcher) tokenAt(i core.Instance) watch.ResumeToken {
	return watch.ResumeToken{Cluster: w.cluster, Instance: uint64(i), Partial: w.content.phase != contentSent}
}

// appendChanges appends the unsent changes to the watched prefix, up to the given instance. It
// encodes one watch.Part per instance, and stops once b reaches maxBytes.
func (w *Watcher) appendChanges(b []byte, f *Feed, through core.Instance, maxBytes int) []byte {
	var changes []byte
	for runs, scanned := f.between(w.sentThrough, through), 0; len(runs) > 0; {
		if len(b) >= maxBytes || scanned >= maxScanBytes {
			return b
		}
		i := runs[0].instance
		whole := false
		n := firstAbove(runs, i)
		changes, whole = w.filter(changes[:0], runs[:n], maxBytes-len(b))
		if len(changes) > 0 || w.next.begun || !whole {
			b = watch.AppendPart(b, watch.Part{Token: w.tokenAt(i), More: !whole, Changes: changes})
		}
		if !whole {
			w.sentThrough = i - 1
			w.next.begun = true
			return b
		}
		runs = runs[n:]
		scanned += w.next.passed
		w.sentThrough = i
		w.next = position{}
	}
	w.sentThrough = max(w.sentThrough, min(through, f.Through))
	return b
}

// filter appends the changes of one instance that affect the watched prefix, starting at w.next,
// until b reaches maxBytes. It reports whether it reached the end of the instance.
func (w *Watcher) filter(b []byte, runs []run, maxBytes int) (_ []byte, whole bool) {
	if w.WholeInstances {
		maxBytes = math.MaxInt
	}
	skip := w.next.passed
	for _, r := range runs {
		rest := r.changes[min(skip, len(r.changes)):]
		skip -= len(r.changes) - len(rest)
		for len(rest) > 0 {
			change, size := w.cut(rest)
			change = change[w.next.sent:]
			free := maxBytes - len(b)
			if w.Charge != nil && !w.Charge(min(len(change), free)) {
				return b, false
			}
			if len(change) > free {
				w.next.sent += free
				return append(b, change[:free]...), false
			}
			b = append(b, change...)
			rest = rest[size:]
			w.next.passed += size
			w.next.sent = 0
		}
	}
	return b, true
}

// cut examines the first encoded change in changes. It returns the bytes to send to the client,
// which are nil if the change is irrelevant, and the size of the original change. A prefix deletion
// that is wider than the watched prefix is narrowed to it, so that the client learns nothing about
// keys that it may not read.
func (w *Watcher) cut(changes []byte) (visible []byte, size int) {
	kind, key, _, size := watch.CutChange(changes)
	switch {
	case w.content.phase == contentBegun && string(key) > w.content.lastKey:
		return nil, size // a later page of the contents will reflect this change
	case len(key) >= len(w.prefix) && string(key[:len(w.prefix)]) == w.prefix:
		return changes[:size], size
	case kind == watch.DeletePrefix && strings.HasPrefix(w.prefix, string(key)):
		return watch.AppendChange(nil, kind, w.prefix, nil), size
	default:
		return nil, size
	}
}
