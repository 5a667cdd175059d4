package mvccclients

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// lockKeys is the key range of the lock. It sorts after all keys that writers modify.
var lockKeys = mvcc.Span{Key: "lock/", End: "lock0"}

const (
	guardedKey = "written behind the fence"
	// leasesPerLocker is the size of each locker's range of lease IDs, which keeps the IDs of
	// different lockers distinct.
	leasesPerLocker = 1 << 32
)

// locker acquires a lock in the same way as etcd clients. Each contender creates a key attached to
// a lease, and the owner of the oldest key holds the lock. The create revision of that key is the
// fencing token.
type locker struct {
	*client
	lease   int64
	granted bool
	token   int64 // fencing token, or 0 if the locker does not believe it holds the lock
	blocker int64 // lease of the current holder that this locker will revoke, or 0
}

func (l *locker) key() string { return fmt.Sprint(lockKeys.Key, l.lease) }

func (l *locker) step() {
	switch {
	case !l.granted:
		l.lease++
		l.update(mvcc.Grant{ID: l.lease}, func(r mvcc.Result) { l.granted = r.Refusal == 0 })
	case l.blocker != 0:
		// Revoke the current holder's lease. To the holder, this looks the same as an expiry.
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
		l.w.Report(l.tokens.Wrote(l.lease, l.token, r.Revision))
	})
}
