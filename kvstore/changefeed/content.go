package changefeed

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// Store is the interface through which a Watcher reads the node's store.
type Store interface {
	// ChangeFeed returns the store's most recent changes.
	ChangeFeed() *Feed
	// View returns the most recently published view. The Watcher releases it.
	View() (View, error)
	// Reserve is called with the size of each entry before the entry is read, and with
	// kvstore.ReserveLongScan while many deleted entries are skipped. Returning false aborts the
	// read.
	Reserve(bytes int) bool
}

// View is an immutable snapshot of the store after one instance. It is implemented by
// *kvstore.View.
type View interface {
	Applied() core.Instance
	AscendWhile(first, last command.Bound, reserve func(bytes int) bool, fn func(key string, value []byte) bool) error
	Release()
}

// content tracks the progress of sending the current contents of the watched prefix to the client.
type content struct {
	phase contentPhase
	// lastKey is the last key sent so far while the contents of the prefix are being transferred.
	// The client's copy is up to date for all keys up to and including it.
	lastKey string
}

type contentPhase uint8

const (
	contentSent contentPhase = iota
	contentDue
	contentBegun
)

// nextWithContent implements Next for a client that still needs the contents of the watched prefix.
// Each page of the contents is read from the newest view, because holding one view throughout would
// let a slow client pin disk pages. Before each page, the client receives any new changes to the
// keys that it already has.
func (w *Watcher) nextWithContent(store Store, maxBytes int) (message []byte, more bool, err error) {
	view, err := store.View()
	if err != nil {
		return nil, false, err
	}
	defer view.Release()
	// Load the feed after the view, so that it includes every instance in the view.
	f := store.ChangeFeed()
	at := view.Applied()
	if w.missesChanges(f, at) {
		w.content = content{phase: contentDue}
		w.next = position{}
	}
	if at < w.sentThrough || at > f.Through || w.content.phase == contentSent {
		// Send nothing for now. The view is older than the client's position, the store is being
		// replaced, or the client does not need the contents after all.
		return nil, false, nil
	}
	if w.content.phase == contentBegun {
		message = w.appendChanges(nil, f, at, maxBytes)
		if w.sentThrough < at {
			return message, true, nil
		}
	}
	message, err = w.appendPiece(message, view, store.Reserve, maxBytes)
	return message, true, err
}

// appendPiece appends the next page of the prefix's contents to b. The page holds at least one
// entry if any remain.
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
	w.content = after
	w.sentThrough = view.Applied()
	part.Token = w.tokenAt(w.sentThrough)
	return watch.AppendPart(b, part), nil
}
