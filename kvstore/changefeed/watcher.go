package changefeed

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// maxScanBytes is after how many bytes of history a message ends, however few of them concern the watcher.
const maxScanBytes = 1 << 20

// Watcher is the node's side of one watch.
type Watcher struct {
	prefix  string
	cluster core.Incarnation
	told    core.Instance // the client has all changes up to here
	next    position      // within the instance after told
	content content
}

// position says how far an instance has been sent that didn't fit into one message.
type position struct {
	begun  bool
	passed int // bytes of its changes that are sent, or don't concern the watcher
	sent   int // bytes of the change behind those
}

// NewWatcher returns a watcher for a client that has been told everything up to from, on a node of the given
// cluster. If the node is behind that place, the watcher waits.
func NewWatcher(prefix string, from watch.ResumeToken, cluster core.Incarnation) *Watcher {
	w := &Watcher{prefix: prefix, cluster: cluster}
	if from.Cluster == cluster {
		w.told = core.Instance(from.Instance)
	}
	if from.Cluster != cluster || from.Partial {
		w.content.phase = contentDue
	}
	return w
}

// Told returns the instance up to which the messages so far have all changes.
func (w *Watcher) Told() core.Instance { return w.told }

// Next returns the next message, which may be empty, and whether to call it again without waiting for the
// Index. Changes take about maxBytes of it, and so does content, but for an entry that is larger.
//
// p is the watcher's newest Progress. Next gets what else it needs from store, and keeps nothing of it.
func (w *Watcher) Next(store Store, p Progress, maxBytes int) (message []byte, more bool, err error) {
	if p.QuietAfter <= w.told {
		w.told = max(w.told, p.QuietThrough)
	}
	if h := store.History(); w.content.phase == contentSent && !w.lost(h, p.Through) {
		message = w.appendChanges(nil, h, p.Through, maxBytes)
		return message, w.told < min(p.Through, h.Through), nil
	}
	return w.nextWithContent(store, maxBytes)
}

// lost reports whether h lacks changes that the watcher needs to get to through.
func (w *Watcher) lost(h *History, through core.Instance) bool { return w.told < min(h.Base, through) }

// AppendPlace appends a batch without changes, unless the client is in the middle of another one or has
// no place yet.
func (w *Watcher) AppendPlace(b []byte) []byte {
	if w.next.begun || w.content.phase == contentDue {
		return b
	}
	return watch.AppendPart(b, watch.Part{Place: w.placeAt(w.told)})
}

func (w *Watcher) placeAt(i core.Instance) watch.ResumeToken {
	return watch.ResumeToken{Cluster: w.cluster, Instance: uint64(i), Partial: w.content.phase != contentSent}
}

// appendChanges appends a part for each instance up to through that concerns the watcher, until b has
// maxBytes.
func (w *Watcher) appendChanges(b []byte, h *History, through core.Instance, maxBytes int) []byte {
	var changes []byte
	for runs, scanned := h.between(w.told, through), 0; len(runs) > 0; {
		if len(b) >= maxBytes || scanned >= maxScanBytes {
			return b
		}
		i := runs[0].instance
		whole := false
		n := firstAbove(runs, i)
		changes, whole = w.filter(changes[:0], runs[:n], maxBytes-len(b))
		if len(changes) > 0 || w.next.begun {
			b = watch.AppendPart(b, watch.Part{Place: w.placeAt(i), More: !whole, Changes: changes})
		}
		if !whole {
			w.told = i - 1
			w.next.begun = true
			return b
		}
		runs = runs[n:]
		scanned += w.next.passed
		w.told = i
		w.next = position{}
	}
	w.told = max(w.told, min(through, h.Through))
	return b
}

// filter appends those changes of one instance that concern the watcher, from w.next on, until b has
// maxBytes. It reports whether it came to their end.
func (w *Watcher) filter(b []byte, runs []run, maxBytes int) (_ []byte, whole bool) {
	skip := w.next.passed
	for _, r := range runs {
		rest := r.changes[min(skip, len(r.changes)):]
		skip -= len(r.changes) - len(rest)
		for len(rest) > 0 {
			change, size := w.cut(rest)
			change = change[w.next.sent:]
			if room := maxBytes - len(b); len(change) > room {
				w.next.sent += room
				return append(b, change[:room]...), false
			}
			b = append(b, change...)
			rest = rest[size:]
			w.next.passed += size
			w.next.sent = 0
		}
	}
	return b, true
}

// cut returns the size of the first of the encoded changes, and what the watcher is told of it. Of a
// delete-prefix that covers more than its prefix it learns no more than it may read.
func (w *Watcher) cut(changes []byte) (told []byte, size int) {
	kind, key, _, size := watch.CutChange(changes)
	switch {
	case w.content.phase == contentBegun && string(key) > w.content.lastKey:
		return nil, size // a later piece has the outcome
	case len(key) >= len(w.prefix) && string(key[:len(w.prefix)]) == w.prefix:
		return changes[:size], size
	case kind == watch.DeletePrefix && strings.HasPrefix(w.prefix, string(key)):
		return watch.AppendChange(nil, kind, w.prefix, nil), size
	default:
		return nil, size
	}
}
