package kubeload

import (
	"bytes"
	"context"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

const (
	// PageKeys is the size of a page, as in the clients of Kubernetes.
	PageKeys = 500
	// pagesPerList is the number of pages after which StartLists begins another list.
	pagesPerList = 100
)

// List reads all keys of the namespaces from first up to end in pages, and verifies their order,
// counts and values. It returns the number of keys and the measurements of the pages.
//
// It updates a key after the first page, so that the other pages are read at a past revision, as
// they are in a cluster that is in use.
func (d *Data) List(ctx context.Context, kv pb.KVClient, first, end int) (keys int64, pages load.Window, err error) {
	recorder := load.NewRecorder()
	l := d.newList(first, end)
	for !l.done {
		start := time.Now()
		if err := l.next(ctx, kv); err != nil {
			return 0, recorder.Take(), err
		}
		recorder.Ack(0, time.Since(start))
		if l.pages == 1 {
			if err := d.Update(ctx, kv); err != nil {
				return 0, recorder.Take(), err
			}
		}
	}
	return d.countBetween(first, end), recorder.Take(), nil
}

// StartLists starts one client whose requests are the pages of lists. Each list uses the next
// connection, and spans the keys from a random namespace to the last key, all of which the server
// must count for each page. rate limits the pages per second, unless it is zero.
func (d *Data) StartLists(ctx context.Context, conns Conns, rate float64) *load.Run {
	var l *list
	lists := 0
	page := func(ctx context.Context, _ int) error {
		for {
			if l == nil || l.done || l.pages == pagesPerList {
				l = d.newList(rand.IntN(Namespaces), Namespaces)
				lists++
			}
			err := l.next(ctx, conns.of(lists))
			if !isCompacted(err) || l.revision == 0 || uint64(l.revision) >= d.compacted.Load() {
				return err
			}
			// A compaction has overtaken the list. Kubernetes then also starts again.
			l = nil
		}
	}
	return rawload.Calls{Clients: 1, Rate: rate, Request: page}.Start(ctx)
}

// list is a paged list in progress.
type list struct {
	data *Data
	// from is the lower bound of the next key.
	from []byte
	// namespace is that of the last key that was received, and end the first that is not listed.
	namespace, end int
	// remaining is the number of keys that have yet to be received.
	remaining int64
	// revision is that of the first page, or 0 before that page.
	revision int64
	pages    int
	done     bool
}

func (d *Data) newList(first, end int) *list {
	return &list{data: d, from: d.namespaceStart(first), namespace: first, end: end, remaining: d.countBetween(first, end)}
}

// next reads and verifies the next page.
func (l *list) next(ctx context.Context, kv pb.KVClient) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	acknowledged := int64(l.data.revision.Load())
	page, err := kv.Range(ctx, &pb.RangeRequest{Key: l.from, RangeEnd: l.data.namespaceStart(l.end), Limit: PageKeys, Revision: l.revision})
	if err != nil {
		return err
	}
	if l.revision == 0 {
		l.revision = page.Header.Revision
		if l.revision < acknowledged {
			return wrong("a list started at revision %d, although revision %d was acknowledged", l.revision, acknowledged)
		}
	}
	if page.Count != l.remaining || int64(len(page.Kvs)) != min(l.remaining, PageKeys) || page.More != (l.remaining > PageKeys) {
		return wrong("the page from %q at revision %d has %d keys, count %d and more=%t, but %d keys remain",
			l.from, l.revision, len(page.Kvs), page.Count, page.More, l.remaining)
	}
	for _, entry := range page.Kvs {
		if err := l.accept(entry); err != nil {
			return err
		}
	}
	l.pages++
	l.done = !page.More
	return nil
}

// accept verifies the next key of the list.
func (l *list) accept(kv *mvccpb.KeyValue) error {
	i, ok := l.data.index(kv.Key)
	if !ok || namespaceOf(i) >= l.end {
		return wrong("a list returned the unexpected key %q", kv.Key)
	}
	if bytes.Compare(kv.Key, l.from) < 0 {
		return wrong("a list returned key %s out of order, after %q", kv.Key, l.from)
	}
	if namespace := namespaceOf(i); namespace != l.namespace {
		if skipped := l.remaining - l.data.countBetween(namespace, l.end); skipped != 0 {
			return wrong("a list skipped %d keys before %s", skipped, kv.Key)
		}
		l.namespace = namespace
	}
	if kv.ModRevision > l.revision {
		return wrong("a list at revision %d returned key %s of the later revision %d", l.revision, kv.Key, kv.ModRevision)
	}
	known := l.data.state(i)
	if known.revision() > l.revision {
		known = 0 // The state at the revision of the list is no longer known.
	}
	l.from = append(kv.Key, 0)
	l.remaining--
	return l.data.check(i, kv, known)
}
