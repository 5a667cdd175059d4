package revisedclients

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/revised"
)

// The keys of the lock lie above those that writers change.
var lockKeys = revised.Span{Key: "lock/", End: "lock0"}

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
		l.update(revised.Grant{ID: l.lease}, func(r revised.Result) { l.granted = r.Refusal == 0 })
	case l.blocker != 0: // to its holder that is the same as an expiry
		l.update(revised.Revoke{ID: l.blocker}, func(revised.Result) { l.blocker = 0 })
	case l.token == 0:
		l.acquire()
	case l.Below(6) == 0:
		l.update(revised.Revoke{ID: l.lease}, func(revised.Result) { l.granted, l.token = false, 0 })
	case l.Below(6) == 0:
		l.rest(64)
	default:
		l.writeFenced()
	}
}

func (l *locker) createdAt(revision int64) []revised.Compare {
	return []revised.Compare{{Span: revised.Span{Key: l.key()}, Field: revised.FieldCreateRevision, Number: revision}}
}

func (l *locker) acquire() {
	oldest := revised.Range{Span: lockKeys, SortBy: revised.FieldCreateRevision, Limit: 1}
	put := revised.Put{Key: l.key(), Lease: l.lease}
	l.update(revised.Txn{If: l.createdAt(0), Then: []revised.Request{put, oldest}, Else: []revised.Request{oldest}}, func(r revised.Result) {
		if l.granted = r.Refusal == 0; !l.granted {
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
	put := revised.Put{Key: guardedKey, Value: fmt.Append(nil, l.token)}
	l.update(revised.Txn{If: l.createdAt(l.token), Then: []revised.Request{put}}, func(r revised.Result) {
		if !r.Succeeded {
			l.Counts.FencedOut++
			l.granted, l.token = false, 0
			return
		}
		l.Counts.FencedWrites++
		l.w.Report(l.fence.Wrote(l.lease, l.token, r.Revision))
	})
}
