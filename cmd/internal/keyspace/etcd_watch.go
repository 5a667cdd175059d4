package keyspace

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// pollPeriod is the pause after a watch has caught up, and before it repeats a failed request.
	pollPeriod = 100 * time.Millisecond
	// progressPeriod is the time after which a watch without changes delivers an empty batch.
	progressPeriod = time.Second
)

var errStopped = errors.New("the caller stopped iterating")

func parseRevision(token string) (int64, error) {
	revision, err := strconv.ParseInt(token, 10, 64)
	if err != nil || revision < 0 {
		return 0, fmt.Errorf("%q is not a revision: pass the last revision that you have seen, such as 42", token)
	}
	return revision, nil
}

// Watch implements Space. A token is the last revision whose changes have been delivered.
//
// The watch polls the master for the events after that revision. The cluster keeps no state for it,
// so repeating a failed request neither skips nor repeats an event.
func (s Etcd) Watch(ctx context.Context, prefix, from string, onOutage func(error)) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		w := &etcdWatch{query: s.Query, span: client.Prefix(prefix), onOutage: onOutage, yield: yield}
		if err := w.run(ctx, from); err != errStopped {
			yield(Batch{}, explain("WATCH", prefix, err))
		}
	}
}

// etcdWatch holds the state of one running watch.
type etcdWatch struct {
	query    requestFunc
	span     client.Span
	onOutage func(error)
	yield    func(Batch, error) bool

	revision    int64     // revision of the last batch
	deliveredAt time.Time // time of the last batch, or zero before the first
}

// run delivers batches until the watch ends, and returns the reason.
func (w *etcdWatch) run(ctx context.Context, from string) (err error) {
	if from == "" {
		err = w.list(ctx, "")
	} else {
		w.revision, err = parseRevision(from)
	}
	for {
		switch {
		case err == nil:
			err = w.poll(ctx)
		case errors.Is(err, mvcc.ErrCompacted):
			err = w.list(ctx, fmt.Sprintf("the changes after revision %d have been compacted", w.revision))
		case errors.Is(err, mvcc.ErrFutureRevision):
			return fmt.Errorf("the cluster has not reached revision %d: restart the watch without --from", w.revision)
		default:
			return err
		}
	}
}

// list delivers a reset and the current entries. Only the last batch has a token, because a watch
// that resumed from an earlier one would miss the remaining entries.
func (w *etcdWatch) list(ctx context.Context, gap string) error {
	scan := &Scan{Span: w.span}
	pages := newPager(scan)
	for b := (Batch{Reset: true, Gap: gap}); ; b = (Batch{}) {
		page, err := pages.next(ctx, w.retry)
		if err != nil {
			return err
		}
		b.Content = true
		b.Position = scan.Revision
		b.Changes = changesOf(page.Entries)
		if !page.More {
			b.Token = fmt.Sprint(scan.Revision)
		}
		if err := w.deliver(ctx, b); err != nil || !page.More {
			return err
		}
	}
}

// poll delivers the next changes, with one batch per revision.
func (w *etcdWatch) poll(ctx context.Context) error {
	result, err := w.retry(ctx, mvcc.Events{Span: spanOf(w.span), After: w.revision})
	if err != nil {
		return err
	}
	for events := result.Entries; len(events) > 0; {
		revision := events[0].ModRevision
		n := 1
		for n < len(events) && events[n].ModRevision == revision {
			n++
		}
		if err := w.deliver(ctx, batchAt(revision, events[:n])); err != nil {
			return err
		}
		events = events[n:]
	}
	w.revision = result.Revision
	if time.Since(w.deliveredAt) >= progressPeriod {
		err = w.deliver(ctx, batchAt(result.Revision, nil))
	}
	if err != nil || result.More {
		return err
	}
	return pause(ctx)
}

func batchAt(revision int64, events []Entry) Batch {
	return Batch{Token: fmt.Sprint(revision), Position: revision, Changes: changesOf(events)}
}

func changesOf(entries []Entry) (changes []Change) {
	for _, e := range entries {
		c := Change{Kind: client.ChangeSet, Entry: e}
		switch {
		case e.Version == 0:
			c.Kind = client.ChangeDelete
		case e.Value == nil:
			c.Value = []byte{} // nil would mean that the change has no value
		}
		changes = append(changes, c)
	}
	return changes
}

func (w *etcdWatch) deliver(ctx context.Context, b Batch) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !w.yield(b, nil) {
		return errStopped
	}
	w.revision = b.Position
	w.deliveredAt = time.Now()
	return nil
}

// retry executes a query. Once the watch has delivered a batch, it waits for as long as the cluster
// is unavailable.
func (w *etcdWatch) retry(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	for {
		result, err := w.query(ctx, request)
		if !client.Retryable(err) || w.deliveredAt.IsZero() || ctx.Err() != nil {
			return result, err
		}
		w.onOutage(explain("WATCH", "", err))
		if err := pause(ctx); err != nil {
			return result, err
		}
	}
}

func pause(ctx context.Context) error {
	select {
	case <-time.After(pollPeriod):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
