package history

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// A Watch holds the request and the progress of a call that watches keys. Its positions are revisions in
// the etcd key space, and instances in the native key space.
type Watch struct {
	Span            Span
	NoPut, NoDelete bool
	From            int64 // first position that the client has requested, or 0 for the current state
	Independent     bool  // the watch is known not to continue an earlier read or watch

	// The watch has delivered the changes from first through reached. Both are 0 while the start is unknown.
	first, reached int64
	events         int
	ending         Ending
	resets         []reset
}

// reset records that a native watch has received the contents again, instead of the changes between two positions.
type reset struct{ at, after, through int64 }

// Ending is the way in which a watch has ended, or "" if the watch is still open.
type Ending string

// The ways in which a watch ends.
const (
	Closed      Ending = "canceled by the program"
	Canceled    Ending = "canceled by the server"
	Interrupted Ending = "interrupted"
)

// NewWatch returns the record of a watch.
func NewWatch(w Watch) *Call {
	if w.From > 0 {
		w.startAfter(w.From - 1)
	}
	return &Call{Watch: &w, Outcome: Streamed}
}

// NewNativeWatch returns the record of a watch of the native client.
func NewNativeWatch(prefix string, from client.ResumeToken) *Call {
	w := Watch{Span: (&Call{Query: command.PrefixKeys{Prefix: prefix, Max: -1}}).Keys()[0]}
	if from != (client.ResumeToken{}) && !from.Partial {
		w.From = int64(from.Instance) + 1
	}
	return NewWatch(w)
}

func (w *Watch) startAfter(position int64) {
	w.first = position + 1
	w.reached = position
}

// WatchCreated records that a node has accepted an etcd watch while it had the given revision.
func (c *Call) WatchCreated(at, revision int64) {
	if c.Watch.From == 0 {
		c.Watch.startAfter(revision)
	}
	c.addNote(at, "started on %s at revision %d", c.Node, c.Watch.first)
}

// WatchEvent records an event of an etcd watch.
func (c *Call) WatchEvent(at int64, e mvcc.Event) {
	text := fmt.Sprintf("put %+q = %s", e.Entry.Key, quote(e.Entry.Value))
	if e.Deleted {
		text = fmt.Sprintf("delete %+q", e.Entry.Key)
	}
	c.Watch.events++
	c.Watch.reached = e.Entry.ModRevision
	c.addRoutineNote(at, "revision %d: %s", e.Entry.ModRevision, shorten(text))
}

// WatchBatch records a batch of a native watch.
func (c *Call) WatchBatch(at int64, b client.Batch) {
	w := c.Watch
	instance := int64(b.ResumeToken.Instance)
	if b.Reset {
		if w.first == 0 {
			w.startAfter(instance)
		} else {
			w.resets = append(w.resets, reset{at: at, after: w.reached, through: instance})
		}
		c.addNote(at, "reset to the contents at instance %d", instance)
	}
	w.reached = instance
	for _, change := range b.Changes {
		text := argument(change.Key)
		if change.Kind == client.ChangeSet {
			text += " = " + quote(change.Value)
		}
		if b.Content {
			c.addRoutineNote(at, "contents: %s", shorten(text))
			continue
		}
		w.events++
		c.addRoutineNote(at, "instance %d: %v %s", instance, change.Kind, shorten(text))
	}
}

// WatchEnded records the end of a watch. The reason may be empty.
func (c *Call) WatchEnded(at int64, how Ending, reason string) {
	c.End = at
	c.Watch.ending = how
	c.addNote(at, "%s%s", how, optional(": %s", shorten(reason)))
}

// WasCanceled reports whether the call is a watch that the server has canceled.
func (c *Call) WasCanceled() bool { return c.Watch != nil && c.Watch.ending == Canceled }

// unit returns the name of the watch's positions.
func (w *Watch) unit() string {
	if w.Span.Etcd {
		return "revision"
	}
	return "instance"
}

func (w *Watch) request() string {
	text := "Watch(" + etcdSpan(w.Span.Span)
	switch {
	case w.From != 0:
		text += fmt.Sprintf(", from %s %d", w.unit(), w.From)
	case w.Span.Etcd:
		text += ", from now"
	}
	if w.NoPut {
		text += ", no puts"
	}
	if w.NoDelete {
		text += ", no deletes"
	}
	return text + ")"
}

func (w *Watch) result() string {
	text := count(w.events, "event") + optional(" from "+w.unit()+" %d", w.first)
	if w.ending == "" {
		return text + ", still open"
	}
	return text + ", then " + string(w.ending)
}
