package locks

import (
	"strconv"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// DefaultTTL is the TTL, in seconds, of the lease that is granted for a call without one. Nothing
// renews that lease.
const DefaultTTL = 60

// Queue returns the span that contains the keys of a lock or an election.
func Queue(name string) mvcc.Span { return mvcc.Span{Key: name + "/", End: name + "0"} }

// Key returns the key of the contender with the given lease.
func Key(name string, lease int64) string { return name + "/" + strconv.FormatInt(lease, 16) }

// Leader returns the query for the first key of a queue.
func Leader(queue mvcc.Span) mvcc.Range {
	return mvcc.Range{Span: queue, SortBy: mvcc.FieldCreateRevision, Limit: 1}
}

// Proclaim returns the update that changes the value of a key, if the key has the given create
// revision.
func Proclaim(key string, created, lease int64, value []byte) mvcc.Txn {
	return when(mvcc.Put{Key: key, Value: value, Lease: lease}, createdAt(key, created))
}

// Resign returns the update that deletes a key, if the key has the given create revision.
func Resign(key string, created int64) mvcc.Txn { return when(deletion(key), createdAt(key, created)) }

func when(operation mvcc.Request, conditions ...mvcc.Compare) mvcc.Txn {
	return mvcc.Txn{If: conditions, Then: []mvcc.Request{operation}}
}

func deletion(key string) mvcc.Request { return mvcc.DeleteRange{Span: mvcc.Span{Key: key}} }

func createdAt(key string, revision int64) mvcc.Compare {
	return mvcc.Compare{Span: mvcc.Span{Key: key}, Field: mvcc.FieldCreateRevision, Number: revision}
}

func modifiedAt(key string, revision int64) mvcc.Compare {
	return mvcc.Compare{Span: mvcc.Span{Key: key}, Field: mvcc.FieldModRevision, Number: revision}
}
