package locks

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Action is the kind of a Step.
type Action uint8

// Values of Action.
const (
	// Update executes Step.Request through the log. The host must wait for the outcome even if the
	// caller leaves meanwhile.
	Update Action = iota
	// Read executes Step.Request as a linearizable read.
	Read
	// Wait executes Step.Request on the local state, which must include the result of the last Read.
	// The host does so at once, and then whenever one of Step.Keys changes.
	Wait
	// Won means that the caller holds the lock. The host either reports that, or calls Leave.
	Won
	// Lost means that the caller's key was deleted, or that its lease ended.
	Lost
	// Left means that nothing remains to be done after Leave.
	Left
)

// Step is the next thing that the host of a Waiter must do.
type Step struct {
	Action  Action
	Request mvcc.Request // a Grant or a Txn whose conditions and updates name single keys
	Keys    [2]string
}

// phase is the state of a Waiter.
//
//	granting -> creating -> inspecting <-> waiting
//	             |   ^       ^  |  |  \
//	             v   |       |  |  |   won, lost
//	            finding -----+  adopting -> inspecting
//
// Leave continues with withdrawing if the call wrote the key, with finding if it may have done so,
// and with left otherwise.
type phase uint8

const (
	granting    phase = iota // the call has no lease
	creating                 // the key may not exist
	finding                  // the key exists, and its create revision is unknown
	inspecting               // the predecessor is unknown
	adopting                 // another call wrote the key last
	waiting                  // the key has a predecessor
	withdrawing              // the caller has left, and the key must be deleted
	won
	lost
	left
)

// Waiter is the state machine of one Lock or Campaign call. Its host executes the Step that Next
// returns, and passes the result to Apply. After a failure, the host may execute Next again, or give
// up by calling Leave. A Waiter is not safe for concurrent use.
//
// Calls with the same name and lease share one key. A client repeats its call on another node if a
// connection breaks, and the first node may notice only much later that its caller has left. If
// that node then deleted the key, the client would lose a lock that it believes it holds. Three
// rules prevent this:
//
//   - A call that finds the key writes it again (adopts it) before it waits or wins.
//   - A call deletes only the version of the key that it wrote.
//   - A call never deletes a key that was already first in the queue when the call adopted it.
type Waiter struct {
	name    string
	lease   int64
	value   []byte // nil once it has been written
	settled func(revision int64) bool

	phase   phase
	leaving bool
	// own and predecessor are the last versions that the call has seen, without their values. Their
	// CreateRevision is 0 if there is none.
	own, predecessor mvcc.Entry
	written          int64 // revision of the call's last write, or 0
	removable        bool  // whether no caller can have won before that write
	doubted          int64 // version that a write with an unknown outcome has given the key, or 0
	queued, read     int64 // see Revisions
}

// NewWaiter returns the Waiter for a call. If lease is 0, it grants a lease first.
//
// settled reports whether a revision is known to be the Written revision of a call whose caller has
// been told that it won. No call deletes that version, so a repeated call need not adopt it. It is
// always safe to return false.
func NewWaiter(name string, lease int64, value []byte, settled func(revision int64) bool) *Waiter {
	w := &Waiter{name: name, lease: lease, value: value, settled: settled}
	if lease != 0 {
		w.phase = creating
	}
	return w
}

// Key returns the caller's key.
func (w *Waiter) Key() string { return Key(w.name, w.lease) }

// Lease returns the ID of the caller's lease.
func (w *Waiter) Lease() int64 { return w.lease }

// Created returns the create revision of the caller's key, which is its fencing token.
func (w *Waiter) Created() int64 { return w.own.CreateRevision }

// Written returns the revision at which the call last wrote its key, or 0 if it has not.
func (w *Waiter) Written() int64 { return w.written }

// Revisions returns the revision at which the call joined the queue, and that of its last Read.
func (w *Waiter) Revisions() (queued, read int64) { return w.queued, w.read }

// Access returns a request that needs the same roles as the whole call. The host authorizes it with
// every Read and Wait, so that a caller who has lost a role does not win.
func (w *Waiter) Access() mvcc.Request {
	return mvcc.Txn{Then: []mvcc.Request{mvcc.Range{Span: Queue(w.name)}, mvcc.Put{Key: w.Key()}}}
}

// Next returns the next step. It does not change the Waiter.
func (w *Waiter) Next() Step {
	key := w.Key()
	put := mvcc.Put{Key: key, Value: w.value, Lease: w.lease}
	switch w.phase {
	case granting:
		return Step{Action: Update, Request: mvcc.Grant{TTL: DefaultTTL}}
	case creating:
		return Step{Action: Update, Request: when(put, createdAt(key, 0))}
	case finding:
		return Step{Action: Read, Request: when(mvcc.Range{Span: mvcc.Span{Key: key}, KeysOnly: true})}
	case inspecting:
		// The queue is scanned in a read instead of in the update, where it would delay other updates.
		own := mvcc.Range{Span: mvcc.Span{Key: key}, KeysOnly: w.written != 0}
		before := mvcc.Range{Span: Queue(w.name), SortBy: mvcc.FieldCreateRevision, Descending: true, Limit: 1, KeysOnly: true,
			MaxCreateRevision: w.Created() - 1}
		return Step{Action: Read, Request: mvcc.Txn{Then: []mvcc.Request{own, before}}}
	case adopting:
		put.IgnoreValue = w.written != 0
		return Step{Action: Update, Request: when(put, w.unchanged()...)}
	case waiting:
		both := []mvcc.Compare{createdAt(key, w.Created()), w.predecessorExists()}
		return Step{Action: Wait, Request: mvcc.Txn{If: both}, Keys: [2]string{key, w.predecessor.Key}}
	case withdrawing:
		if w.written == 0 {
			return Step{Action: Update, Request: when(deletion(key), w.unchanged()...)}
		}
		return Step{Action: Update, Request: when(deletion(key), modifiedAt(key, w.written))}
	case won:
		return Step{Action: Won}
	case lost:
		return Step{Action: Lost}
	default:
		return Step{Action: Left}
	}
}

func (w *Waiter) hasPredecessor() bool { return w.predecessor.CreateRevision != 0 }

func (w *Waiter) predecessorExists() mvcc.Compare {
	return createdAt(w.predecessor.Key, w.predecessor.CreateRevision)
}

// unchanged returns the conditions under which the last inspection is still valid.
func (w *Waiter) unchanged() []mvcc.Compare {
	conditions := []mvcc.Compare{modifiedAt(w.Key(), w.own.ModRevision)}
	if w.hasPredecessor() {
		conditions = append(conditions, w.predecessorExists())
	}
	return conditions
}

// Apply advances the Waiter with the result of its current step, which must not be a refusal.
func (w *Waiter) Apply(r mvcc.Result) {
	switch w.phase {
	case granting:
		w.lease = r.Leases[0].ID
		w.phase = creating
	case creating:
		w.queued = r.Revision
		w.phase = finding
		if r.Succeeded {
			w.own.CreateRevision = r.Revision
			w.wrote(r.Revision, true)
		}
	case finding:
		w.found(first(r.Results[0]))
	case inspecting:
		w.read = r.Revision
		w.inspected(first(r.Results[0]), first(r.Results[1]))
	case adopting:
		w.phase = inspecting
		if r.Succeeded {
			w.wrote(r.Revision, w.hasPredecessor())
		}
	case waiting:
		// The local state never decides who wins. On a node that lags, it could show that the
		// predecessor is gone, but not yet that the caller's own lease has ended.
		if !r.Succeeded {
			w.phase = inspecting
		}
	case withdrawing:
		w.phase = left
		if !r.Succeeded && w.written == 0 {
			w.phase = inspecting
		}
	case won, lost, left:
	}
}

func first(r mvcc.Result) mvcc.Entry {
	if len(r.Entries) == 0 {
		return mvcc.Entry{}
	}
	return r.Entries[0]
}

func (w *Waiter) wrote(revision int64, removable bool) {
	w.written = revision
	w.removable = removable
	w.value = nil
	w.phase = inspecting
}

func (w *Waiter) found(own mvcc.Entry) {
	if own.CreateRevision == 0 {
		w.missing()
		return
	}
	w.own = own
	w.phase = inspecting
}

// missing handles the deletion of the key.
func (w *Waiter) missing() {
	switch {
	case w.leaving:
		w.phase = left
	case w.written == 0: // the key was that of an earlier call
		w.phase = creating
	default:
		w.phase = lost
	}
}

func (w *Waiter) inspected(own, predecessor mvcc.Entry) {
	if own.CreateRevision != w.Created() {
		w.missing()
		return
	}
	sameValue := bytes.Equal(own.Value, w.value)
	own.Value = nil
	w.own = own
	w.predecessor = predecessor
	if predecessor.CreateRevision >= own.CreateRevision { // a MaxCreateRevision of 0 is no bound
		w.predecessor = mvcc.Entry{}
	}
	switch {
	case w.leaving && w.hasPredecessor() && own.Version == w.doubted:
		w.phase = withdrawing
	case w.leaving:
		w.phase = left
	case w.hasPredecessor() && w.written != 0:
		w.phase = waiting
	case !w.hasPredecessor() && w.mayWin(sameValue):
		w.phase = won
	default:
		w.phase = adopting
	}
}

// mayWin reports whether no other call can delete the key, which is first in the queue.
func (w *Waiter) mayWin(sameValue bool) bool {
	if w.written == 0 {
		return sameValue && w.settled(w.own.ModRevision)
	}
	return w.own.ModRevision == w.written || !w.removable
}

// OutcomeUnknown records that the current Update may or may not have been executed.
//
// If the caller then leaves, the call cannot distinguish its own write from that of a repeated call.
// It deletes a key with the version that its write would have produced, but only while that key has
// a predecessor. At worst, a repeated call that is still waiting then fails.
func (w *Waiter) OutcomeUnknown() {
	if w.phase == creating {
		w.doubted = 1
	}
	if w.phase == adopting {
		w.doubted = w.own.Version + 1
	}
}

// Leave records that the caller will not be told that it won. It must not be called while an Update
// is in flight. The remaining steps delete the key, and are never a Wait.
func (w *Waiter) Leave() {
	if w.leaving {
		return
	}
	w.leaving = true
	w.value = nil
	switch {
	case w.phase == lost:
		w.phase = left
	case w.removable:
		w.phase = withdrawing
	case w.written == 0 && w.doubted != 0:
		w.phase = finding
	default:
		w.phase = left
	}
}
