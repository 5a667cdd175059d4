package client

import (
	"context"
	"errors"
	"iter"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Span is a key range and a direction for [Client.Scan] and [Client.ScanKeys]. The zero Span covers
// every key except the empty key. Use [All] to include the empty key as well.
type Span struct {
	First, Last Bound // lower and upper bound
	Reverse     bool  // iterate in descending key order
}

// All returns a [Span] that covers every key.
func All() Span { return Span{First: Open(), Last: Open()} }

// Between returns a [Span] that covers the keys from first to last, inclusive.
func Between(first, last string) Span { return Span{First: Including(first), Last: Including(last)} }

// Prefix returns a [Span] that covers the keys that start with p.
func Prefix(p string) Span {
	first, last := command.PrefixBounds(p)
	return Span{First: first, Last: last}
}

// Reversed returns a copy of s with the opposite direction.
func (s Span) Reversed() Span {
	s.Reverse = !s.Reverse
	return s
}

// after returns the part of s that remains to be scanned once key has been visited.
func (s Span) after(key string) Span {
	if s.Reverse {
		s.Last = Excluding(key)
	} else {
		s.First = Excluding(key)
	}
	return s
}

// A scan first requests firstPage entries. It sizes each later page to about pageBytes, based on
// the average entry size of the previous page, up to a limit of maxPage entries.
const (
	firstPage = 16
	maxPage   = 10_000
	pageBytes = 1 << 20
)

func nextPage(entries, size int) int32 {
	n := pageBytes / max(size/entries, 1)
	return int32(min(max(n, 1), maxPage, entries*8))
}

// Scan returns an iterator over the entries in span, which it fetches in pages. The iteration ends
// after the first error.
//
// A scan is not a snapshot. Each page is a separate read, so the scan observes concurrent updates
// to keys that it has not fetched yet.
func (c *Client) Scan(ctx context.Context, span Span, opts ...ReadOption) iter.Seq2[Entry, error] {
	fetch := func(ctx context.Context, rest Span, limit int32) ([]Entry, error) {
		if rest.Reverse {
			return c.RevRangeEntries(ctx, rest.Last, rest.First, limit, opts...)
		}
		return c.RangeEntries(ctx, rest.First, rest.Last, limit, opts...)
	}
	return paginate(ctx, c, span, fetch, func(e Entry) Entry { return e })
}

// paginate returns an iterator over the items in span, which fetch reads in pages. entryOf returns the key of an item
// and its value, if it has one.
func paginate[T any](ctx context.Context, c *Client, span Span, fetch func(context.Context, Span, int32) ([]T, error),
	entryOf func(T) Entry) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		rest := span // a copy, so that each iteration starts from the beginning
		limit := int32(firstPage)
		for {
			ctx, cancel := c.pageContext(ctx)
			page, err := fetch(ctx, rest, limit)
			cancel()
			if errors.Is(err, ErrLimit) && limit > 1 { // the page was too large, so retry with fewer entries
				limit = max(limit/8, 1)
				continue
			}
			if err != nil {
				var none T
				yield(none, err)
				return
			}
			size := 0
			for _, item := range page {
				if !yield(item, nil) {
					return
				}
				e := entryOf(item)
				size += len(e.Key) + len(e.Value)
			}
			if len(page) < int(limit) {
				return
			}
			rest = rest.after(entryOf(page[len(page)-1]).Key)
			limit = nextPage(len(page), size)
		}
	}
}

// pageContext returns a context for fetching one page, limited by Config.PageTimeout if that is
// set.
func (c *Client) pageContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.cfg.PageTimeout <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.cfg.PageTimeout)
}

// ScanKeys is like [Client.Scan], but yields only the keys. A reverse scan still transfers the
// values, because the protocol has no command that lists only keys in descending order.
func (c *Client) ScanKeys(ctx context.Context, span Span, opts ...ReadOption) iter.Seq2[string, error] {
	if span.Reverse {
		return func(yield func(string, error) bool) {
			for e, err := range c.Scan(ctx, span, opts...) {
				if !yield(e.Key, err) {
					return
				}
			}
		}
	}
	fetch := func(ctx context.Context, rest Span, limit int32) ([]string, error) {
		return c.Range(ctx, rest.First, rest.Last, limit, opts...)
	}
	return paginate(ctx, c, span, fetch, func(key string) Entry { return Entry{Key: key} })
}
