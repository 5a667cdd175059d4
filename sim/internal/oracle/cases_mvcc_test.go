package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

var putA = mvcc.Put{Key: "a"}

// twoPuts is a key space in which instance 2 puts a twice: revisions 2 and 3.
func twoPuts() *MVCC {
	enable, put := command.Encode(command.EnableFeature{Name: command.FeatureRevisions}), command.Encode(WrapMVCC(putA))
	return NewMVCC(ChosenValues(core.EncodeBatch([][]byte{enable}), core.EncodeBatch([][]byte{put, put})))
}

func TestMVCCRebuildsTheStatesThatItHasReleased(t *testing.T) {
	r := twoPuts()
	r.Newest()
	r.Release()
	require.EqualValues(t, 1, r.After(1).Revision())
	require.EqualValues(t, 3, r.After(2).Revision())
	require.Len(t, r.at(2).steps, 2, "the results that await a response must remain")
}

func versionOfA(n int64) mvcc.Entry {
	return mvcc.Entry{Key: "a", CreateRevision: 2, ModRevision: 1 + n, Version: n}
}

func watcherOfA(cursor int64) *revisions.WatchChecker {
	return &revisions.WatchChecker{Watcher: mvcc.Watcher{Span: mvcc.Span{Key: "a"}, Cursor: cursor}}
}

// Cases of mvcc-responses.
var mvccResponseCases = []Case{
	{Flaw: "two updates of an instance share a revision", Run: func(flawed bool) *Violation {
		r := twoPuts()
		return FirstOf(r.CheckUpdate(2, putA, mvcc.Result{Revision: 2}), r.CheckUpdate(2, putA, mvcc.Result{Revision: Pick[int64](flawed, 2, 3)}))
	}},
	{Flaw: "an old read sees a newer version", Run: func(flawed bool) *Violation {
		got := mvcc.Result{Revision: 3, Count: 1, Entries: []mvcc.Entry{versionOfA(Pick[int64](flawed, 2, 1))}}
		return twoPuts().CheckQuery(2, mvcc.Range{Span: mvcc.Span{Key: "a"}, Revision: 2}, got)
	}},
	{Flaw: "a poll skips an event", Run: func(flawed bool) *Violation {
		got := mvcc.Result{Revision: 3, Entries: []mvcc.Entry{versionOfA(1), versionOfA(2)}[Pick(flawed, 1, 0):]}
		return twoPuts().CheckQuery(2, mvcc.Events{Span: mvcc.Span{Key: "a"}, After: 1}, got)
	}},
	{Flaw: "a permitted query is denied", Run: func(flawed bool) *Violation {
		empty := command.QueryResult{Value: mvcc.EncodeResult(mvcc.Result{Revision: 3})}
		got := Pick(flawed, command.Refused(command.CodeDenied, ""), empty)
		return twoPuts().CheckQueryAs(2, command.Anonymous, mvcc.ListLeases{}, got)
	}},
	{Flaw: "a user without leases is listed as an owner", Run: func(flawed bool) *Violation {
		return twoPuts().CheckOwners(2, "u", Pick(flawed, []command.LeaseOwner{{User: "u", Leases: 1}}, nil))
	}},
	{Flaw: "the master compacts recent history", Run: func(flawed bool) *Violation {
		var h HistoryAges
		return FirstOf(h.Observe(0, 1, 0, 100), h.Observe(50, 2, 0, 100), h.Observe(Pick[int64](flawed, 140, 150), 2, 2, 100))
	}},
}

// Cases of mvcc-events.
var mvccEventCases = []Case{
	{Flaw: "progress overtakes an event", Run: func(flawed bool) *Violation {
		return twoPuts().CheckBatch(watcherOfA(1), mvcc.Batch{Events: []mvcc.Event{{Entry: versionOfA(1)}}, Revision: 3, Progress: Pick[int64](flawed, 3, 2)})
	}},
	{Flaw: "progress lies before the start", Run: func(flawed bool) *Violation {
		return twoPuts().CheckBatch(watcherOfA(7), mvcc.Batch{Revision: 3, Progress: Pick[int64](flawed, 3, 0)})
	}},
	{Flaw: "a watch ends though nothing is compacted", Run: func(flawed bool) *Violation {
		return twoPuts().CheckBatch(watcherOfA(0), mvcc.Batch{Revision: 3, Compacted: Pick[int64](flawed, 2, 0)})
	}},
	{Flaw: "a watcher isn't woken", Run: func(flawed bool) *Violation {
		return twoPuts().CheckIdle(2, *watcherOfA(Pick[int64](flawed, 2, 3)))
	}},
}

// Cases of fence-holds.
var fencingTokenCases = []Case{
	{Flaw: "an earlier holder writes late", Run: func(flawed bool) *Violation {
		var f FencingTokens
		return FirstOf(f.Wrote(2, 5, 7), f.Wrote(1, 3, Pick[int64](flawed, 8, 4)))
	}},
	{Flaw: "two holders have one token", Run: func(flawed bool) *Violation {
		var f FencingTokens
		return FirstOf(f.Wrote(1, 3, 4), f.Wrote(Pick[int64](flawed, 2, 1), 3, 5))
	}},
}
