package changefeed

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// Store is a node's store as a Watcher sees it.
type Store interface {
	// History returns the store's newest history.
	History() *History
	// View returns the newest published view, which the Watcher releases.
	View() (View, error)
	// Reserve is called with the size of each entry before it is read; false ends the read.
	Reserve(bytes int) bool
}

// View is the state after one instance; a *kvstore.View is one.
type View interface {
	Applied() core.Instance
	AscendWhile(first, last command.Bound, reserve func(bytes int) bool, fn func(key string, value []byte) bool) error
	Release()
}

// content says how much of the content a client has.
type content struct {
	phase   contentPhase
	lastKey string // with contentBegun: the client's copy is exact up to this key
}

type contentPhase uint8

const (
	contentSent contentPhase = iota
	contentDue
	contentBegun
)

// nextWithContent is Next for a client that lacks content. Each piece is read from the newest view: one
// view for all of them would let a slow client pin the store's pages. So what the client has is first
// brought up to that view.
func (w *Watcher) nextWithContent(store Store, maxBytes int) (message []byte, more bool, err error) {
	view, err := store.View()
	if err != nil {
		return nil, false, err
	}
	defer view.Release()
	// taken after the view, the history reaches it
	h := store.History()
	at := view.Applied()
	if w.lost(h, at) {
		w.content = content{phase: contentDue}
		w.next = position{}
	}
	if at < w.told || at > h.Through || w.content.phase == contentSent {
		return nil, false, nil // the content would go back behind the client's place, or the state is being replaced
	}
	if w.content.phase == contentBegun {
		message = w.appendChanges(nil, h, at, maxBytes)
		if w.told < at {
			return message, true, nil
		}
	}
	message, err = w.appendPiece(message, view, store.Reserve, maxBytes)
	return message, true, err
}

// appendPiece appends the next entries, at least one if there is any.
func (w *Watcher) appendPiece(b []byte, view View, reserve func(int) bool, maxBytes int) ([]byte, error) {
	part := watch.Part{Reset: w.content.phase == contentDue, Content: true}
	first, last := command.PrefixBounds(w.prefix)
	if !part.Reset {
		first = command.Excluding(w.content.lastKey)
	}
	after := content{phase: contentSent}
	err := view.AscendWhile(first, last, reserve, func(key string, value []byte) bool {
		part.Changes = watch.AppendChange(part.Changes, watch.Set, key, value)
		if len(b)+len(part.Changes) >= maxBytes {
			after = content{contentBegun, strings.Clone(key)}
		}
		return after.phase == contentSent
	})
	if err != nil {
		return nil, err
	}
	w.content, w.told = after, view.Applied()
	part.Place = w.placeAt(w.told)
	return watch.AppendPart(b, part), nil
}
