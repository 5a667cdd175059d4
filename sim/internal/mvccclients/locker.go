package mvccclients

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// The keys of the lock lie above those that writers change.
var lockKeys = mvcc.Span{Key: "lock/", End: "lock0"}

const (
	guardedKey = "written behind the fence"
	// leasesPerLocker keeps the IDs of leases apart: each locker counts up from a multiple of it.
	leasesPerLocker = 1 << 32
)

// locker takes the lock as etcd's clients do: it puts a key with a lease, and the oldest key holds the
// lock. The create revision of that key is the token.
type locker struct {
	*client
	lease   int64
	granted bool
	token   int64 // 0: it doesn't believe that it holds the lock
	blocker int64 // the lease of the holder, if the locker has lost its patience
}

func (l *locker) key() string { return fmt.Sprint(lockKeys.Key, l.lease) }

func (l *locker) step() {
	switch {
	case !l.granted:
		l.lease++
		l.update(mvcc.Grant{ID: l.lease}, func(r mvcc.Result) { l.granted = r.Refusal == 0 })
	case l.blocker != 0: // to its holder that is the same as an expiry
		l.update(mvcc.Revoke{ID: l.blocker}, func(mvcc.Result) { l.blocker = 0 })
	case l.token == 0:
		l.acquire()
	case l.Below(6) == 0:
		l.update(mvcc.Revoke{ID: l.lease}, func(mvcc.Result) {
			l.granted = false
			l.token = 0
		})
	case l.Below(6) == 0:
		l.sleep(64)
	default:
		l.writeFenced()
	}
}

func (l *locker) createdAt(revision int64) []mvcc.Compare {
	return []mvcc.Compare{{Span: mvcc.Span{Key: l.key()}, Field: mvcc.FieldCreateRevision, Number: revision}}
}

func (l *locker) acquire() {
	oldest := mvcc.Range{Span: lockKeys, SortBy: mvcc.FieldCreateRevision, Limit: 1}
	put := mvcc.Put{Key: l.key(), Lease: l.lease}
	l.update(mvcc.Txn{If: l.createdAt(0), Then: []mvcc.Request{put, oldest}, Else: []mvcc.Request{oldest}}, func(r mvcc.Result) {
		l.granted = r.Refusal == 0
		if !l.granted {
			return
		}
		for _, holder := range r.Results[len(r.Results)-1].Entries {
			if holder.Key == l.key() {
				l.token = holder.CreateRevision
			} else if l.Below(4) == 0 {
				l.blocker = holder.Lease
			}
		}
	})
}

func (l *locker) writeFenced() {
	put := mvcc.Put{Key: guardedKey, Value: fmt.Append(nil, l.token)}
	l.update(mvcc.Txn{If: l.createdAt(l.token), Then: []mvcc.Request{put}}, func(r mvcc.Result) {
		if !r.Succeeded {
			l.Counts.FencedOut++
			l.granted = false
			l.token = 0
			return
		}
		l.Counts.FencedWrites++
		l.w.Report(l.fence.Wrote(l.lease, l.token, r.Revision))
	})
}
