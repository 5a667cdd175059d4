// Package keyspace gives the command line one interface to both key spaces of a cluster.
//
// Both are reached through the client port, so the etcd key space needs no further address or
// credentials, and package client finds the master and retries for both.
//
// # Reading order
//
//	keyspace.go    the interface
//	native.go      the native key space
//	etcd.go        reads and updates of the etcd key space
//	etcd_watch.go  watches of the etcd key space
package keyspace

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Entry is a key with its value. In the native key space, the other fields are 0.
type Entry = mvcc.Entry

// Space is a key space. Its errors match those of package client. A returned revision is that of the
// key space after the call, or 0 in the native key space.
type Space interface {
	// Get returns client.ErrNotFound if the key does not exist.
	Get(ctx context.Context, key string) (e Entry, revision int64, err error)
	Set(ctx context.Context, key string, value []byte) (revision int64, err error)
	// Delete returns client.ErrNotFound if the key does not exist.
	Delete(ctx context.Context, key string) (revision int64, err error)
	DeletePrefix(ctx context.Context, prefix string) (deleted, revision int64, err error)
	// Scan fetches entries in pages. The iteration ends after the first error.
	Scan(ctx context.Context, s *Scan) iter.Seq2[Entry, error]
	// Watch behaves like client.Client.Watch. from is a Batch.Token, or empty to start with the
	// current entries. onOutage is called while no node serves the watch.
	Watch(ctx context.Context, prefix, from string, onOutage func(error)) iter.Seq2[Batch, error]
}

// New returns the etcd key space or the native one. The timeout applies to each request, and the
// options to Get and Scan. A native Scan uses the client's PageTimeout instead.
func New(c *client.Client, etcd bool, timeout time.Duration, options ...client.ReadOption) Space {
	if etcd {
		return Etcd{Client: c, Timeout: timeout, Options: options}
	}
	return native{client: c, timeout: timeout, options: options}
}

// Scan holds the parameters and the progress of one call to Space.Scan.
type Scan struct {
	Span     client.Span
	Limit    int // maximum number of entries, or 0 for all
	KeysOnly bool
	// Latest reads each page of the etcd key space at the latest revision, so that a compaction
	// cannot fail the scan. By default, all pages are read at the revision of the first.
	Latest bool

	Count    int   // number of entries yielded so far
	Revision int64 // revision of the last page, or 0 in the native key space
}

// take yields an entry, and reports whether the scan continues.
func (s *Scan) take(e Entry, yield func(Entry, error) bool) bool {
	s.Count++
	return yield(e, nil) && s.Count != s.Limit
}

// Batch is the unit of delivery of a watch. See client.Batch for Reset and Content.
type Batch struct {
	Token          string // resumes the watch after this batch
	Position       int64  // instance in the native key space, revision in the etcd key space
	Reset, Content bool
	Changes        []Change
	// Gap describes the changes that were lost to a compaction. It is set only together with Reset.
	Gap string
}

// Change describes a key that was set or deleted, or a prefix that was deleted.
type Change struct {
	Kind watch.Kind
	Entry
}

// CheckToken returns an error unless a watch of the given key space can start from token.
func CheckToken(token string, etcd bool) error {
	_, nativeErr := client.ParseResumeToken(token)
	_, etcdErr := parseRevision(token)
	switch {
	case token == "":
		return nil
	case etcd && nativeErr == nil:
		return fmt.Errorf("%q is a resume token of the native key space: remove --etcd, or pass a revision", token)
	case etcd:
		return etcdErr
	case nativeErr != nil && etcdErr == nil:
		return fmt.Errorf("%w; if it is a revision, add --etcd", nativeErr)
	}
	return nativeErr
}
