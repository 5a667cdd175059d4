package keyspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Etcd is the etcd key space. Client and Timeout must be set.
type Etcd struct {
	Client  *client.Client
	Timeout time.Duration // timeout for each request
	Options []client.ReadOption
}

// Query executes a read-only request. A refusal is returned as an mvcc.Error.
func (s Etcd) Query(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return decodeResult(s.Client.Admin().QueryMVCC(ctx, mvcc.Encode(request), s.Options...))
}

func (s Etcd) update(ctx context.Context, operation mvcc.Request) (mvcc.Result, error) {
	if err := mvcc.Check(operation); err != nil {
		return mvcc.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return decodeResult(s.Client.Admin().UpdateMVCC(ctx, mvcc.Encode(mvcc.Txn{Then: []mvcc.Request{operation}})))
}

func decodeResult(encoded []byte, err error) (mvcc.Result, error) {
	if err != nil {
		return mvcc.Result{}, err
	}
	result, err := mvcc.DecodeResult(encoded)
	return result, cmp.Or(err, result.Err())
}

var (
	errDisabled = errors.New("the etcd key space is not enabled on this cluster. To enable it permanently, run: arakoon cluster features --enable revisions")
	errOCaml    = errors.New("the node runs the OCaml Arakoon, which has no etcd key space")
)

// explain converts the error of a request into an error that names the operation and the key as the
// errors of the native key space do. It returns nil if err is nil.
func explain(op, key string, err error) error {
	e, fromClient := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, mvcc.ErrRequestTooLarge):
		cause := fmt.Errorf("an etcd key may have up to %d bytes, and its value up to %d", mvcc.MaxKeyBytes, mvcc.MaxValueBytes)
		return &client.Error{Op: op, Key: key, Err: client.ErrLimit, Cause: cause}
	case errors.Is(err, mvcc.ErrResultTooLarge), errors.Is(err, mvcc.ErrTooMuchWork):
		return &client.Error{Op: op, Key: key, Err: client.ErrLimit, Cause: err}
	case !fromClient && errors.Is(err, context.Canceled):
		return err
	case !fromClient:
		return &client.Error{Op: op, Key: key, Err: client.ErrRefused, Cause: err}
	case e.Code == command.CodeNotFound:
		// The node does not know the command. This must not be reported as a missing key.
		return errOCaml
	case e.Code == command.CodeNotSupported && isDisabled(e):
		return errDisabled
	case strings.HasPrefix(e.Message, mvcc.TooMuchWorkPrefix):
		return explain(op, key, mvcc.ErrTooMuchWork)
	}
	e.Op = op
	e.Key = key
	return e
}

func isDisabled(e *client.Error) bool {
	disabled, _ := errors.AsType[*command.Error](kvstore.ErrRevisionsOff)
	return e.Message == disabled.Message
}

func notFound(op, key string) error {
	return fmt.Errorf("%w in the etcd key space", &client.Error{Op: op, Key: key, Err: client.ErrNotFound})
}

// Get implements Space.
func (s Etcd) Get(ctx context.Context, key string) (Entry, int64, error) {
	result, err := s.Query(ctx, mvcc.Range{Span: mvcc.Span{Key: key}})
	switch {
	case err != nil:
		return Entry{}, 0, explain("GET", key, err)
	case len(result.Entries) == 0:
		return Entry{}, 0, notFound("GET", key)
	}
	return result.Entries[0], result.Revision, nil
}

// Set implements Space.
func (s Etcd) Set(ctx context.Context, key string, value []byte) (int64, error) {
	result, err := s.update(ctx, mvcc.Put{Key: key, Value: value})
	return result.Revision, explain("SET", key, err)
}

// Delete implements Space.
func (s Etcd) Delete(ctx context.Context, key string) (int64, error) {
	result, err := s.update(ctx, mvcc.DeleteRange{Span: mvcc.Span{Key: key}})
	if err == nil && result.Count == 0 {
		return 0, notFound("DELETE", key)
	}
	return result.Revision, explain("DELETE", key, err)
}

// DeletePrefix implements Space.
func (s Etcd) DeletePrefix(ctx context.Context, prefix string) (int64, int64, error) {
	result, err := s.update(ctx, mvcc.DeleteRange{Span: spanOf(client.Prefix(prefix))})
	return result.Count, result.Revision, explain("DELETE_PREFIX", prefix, err)
}

// DeletePrefixInSteps is like DeletePrefix for any number of keys. It deletes one page of keys per update,
// in ascending order, so a key that is written meanwhile may remain.
func (s Etcd) DeletePrefixInSteps(ctx context.Context, prefix string) (deleted, revision int64, err error) {
	return deleteInSteps(ctx, prefix, s.Query, s.update)
}

func deleteInSteps(ctx context.Context, prefix string, query, update requestFunc) (deleted, revision int64, err error) {
	incomplete := func(err error) error {
		return fmt.Errorf("the deletion stopped after at least %d keys, so run the command again: %w",
			deleted, explain("DELETE_PREFIX", prefix, err))
	}
	p := newPager(&Scan{Span: client.Prefix(prefix), KeysOnly: true, Latest: true})
	for {
		step := p.request.Span
		page, err := p.next(ctx, query)
		if err != nil {
			return deleted, 0, incomplete(err)
		}
		if page.More {
			step.End = p.request.Span.Key
		}
		result, err := update(ctx, mvcc.DeleteRange{Span: step})
		if err != nil {
			return deleted, 0, incomplete(err)
		}
		deleted += result.Count
		if !page.More {
			return deleted, result.Revision, nil
		}
	}
}

// lowestKey is the first possible key, because the etcd key space has no empty key.
const lowestKey = "\x00"

// spanOf returns the half-open span that contains the same etcd keys as s.
func spanOf(s client.Span) mvcc.Span {
	span := mvcc.Span{Key: lowestKey, End: mvcc.NoEnd}
	if s.First.Some {
		span.Key = s.First.Key
		if !s.First.Inclusive {
			span.Key += "\x00"
		}
		span.Key = max(span.Key, lowestKey)
	}
	if !s.Last.Some {
		return span
	}
	span.End = s.Last.Key
	if s.Last.Inclusive {
		span.End += "\x00"
	}
	if span.End <= lowestKey {
		// No key is below this end, but mvcc would take it to mean a single key or no end at all.
		return mvcc.Span{Key: span.Key + "\x00", End: span.Key + "\x00"}
	}
	return span
}

// A scan first requests firstPage entries, and sizes each later page to about pageBytes. The pages
// are large, because the cluster counts all remaining keys for each of them.
const (
	firstPage = 256
	maxPage   = 16_000
	pageBytes = 4 << 20
)

// Scan implements Space.
func (s Etcd) Scan(ctx context.Context, scan *Scan) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		p := newPager(scan)
		for more := true; more; {
			page, err := p.next(ctx, s.Query)
			if errors.Is(err, mvcc.ErrCompacted) {
				err = fmt.Errorf("the listing is incomplete, because its revision %d has been compacted: run the command again", scan.Revision)
			}
			if err != nil {
				yield(Entry{}, explain("RANGE", "", err))
				return
			}
			for _, e := range page.Entries {
				if !scan.take(e, yield) {
					return
				}
			}
			more = page.More
		}
	}
}

// requestFunc executes a request, as Etcd.Query does.
type requestFunc func(context.Context, mvcc.Request) (mvcc.Result, error)

// pager reads the pages of a Scan.
type pager struct {
	scan    *Scan
	request mvcc.Range // for the next page
}

func newPager(s *Scan) *pager {
	return &pager{scan: s, request: mvcc.Range{Span: spanOf(s.Span), Limit: firstPage, Descending: s.Span.Reverse, KeysOnly: s.KeysOnly}}
}

// next returns the next page. It must not be called after a page whose More is false.
func (p *pager) next(ctx context.Context, query requestFunc) (mvcc.Result, error) {
	r := &p.request
	if p.scan.Limit > 0 {
		r.Limit = min(r.Limit, int64(p.scan.Limit-p.scan.Count))
	}
	page, err := query(ctx, *r)
	for r.Limit > 1 && (errors.Is(err, mvcc.ErrResultTooLarge) || errors.Is(err, client.ErrLimit)) {
		r.Limit = max(r.Limit/8, 1)
		page, err = query(ctx, *r)
	}
	if err != nil {
		return page, err
	}
	p.scan.Revision = cmp.Or(r.Revision, page.Revision)
	if !p.scan.Latest {
		r.Revision = p.scan.Revision
	}
	if len(page.Entries) == 0 {
		return page, nil
	}
	last := page.Entries[len(page.Entries)-1].Key
	if r.Descending {
		r.Span.End = last
	} else {
		r.Span.Key = last + "\x00"
	}
	var size int64
	for _, e := range page.Entries {
		size += int64(len(e.Key) + len(e.Value))
	}
	fitting := pageBytes * int64(len(page.Entries)) / size
	r.Limit = min(max(fitting, 1), 8*r.Limit, maxPage)
	return page, nil
}
