package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

var putA = mvcc.Put{Key: "a"}

// twoPuts is a key space in which instance 2 puts a twice: revisions 2 and 3.
func twoPuts() *Revised {
	enable, put := command.Encode(command.EnableFeature{Name: command.FeatureRevisions}), command.Encode(Enveloped(putA))
	return NewRevised(ChosenValues(core.EncodeBatch([][]byte{enable}), core.EncodeBatch([][]byte{put, put})))
}

func versionOfA(n int64) mvcc.Entry {
	return mvcc.Entry{Key: "a", CreateRevision: 2, ModRevision: 1 + n, Version: n}
}

func watcherOfA(cursor int64) *revisions.Told {
	return &revisions.Told{Watcher: mvcc.Watcher{Span: mvcc.Span{Key: "a"}, Cursor: cursor}}
}

// Cases of revised-answers.
var revisedAnswerCases = []Case{
	{Flaw: "two updates of an instance share a revision", Play: func(flawed bool) *Violation {
		r := twoPuts()
		return FirstOf(r.Executed(2, putA, mvcc.Result{Revision: 2}), r.Executed(2, putA, mvcc.Result{Revision: Pick[int64](flawed, 2, 3)}))
	}},
	{Flaw: "an old read sees a newer version", Play: func(flawed bool) *Violation {
		got := mvcc.Result{Revision: 3, Count: 1, Entries: []mvcc.Entry{versionOfA(Pick[int64](flawed, 2, 1))}}
		return twoPuts().Answered(2, mvcc.Range{Span: mvcc.Span{Key: "a"}, Revision: 2}, got)
	}},
}

// Cases of revised-events.
var revisedEventCases = []Case{
	{Flaw: "progress overtakes an event", Play: func(flawed bool) *Violation {
		return twoPuts().Hears(watcherOfA(1), mvcc.Batch{Events: []mvcc.Event{{Entry: versionOfA(1)}}, Revision: 3, Progress: Pick[int64](flawed, 3, 2)})
	}},
	{Flaw: "progress lies before the start", Play: func(flawed bool) *Violation {
		return twoPuts().Hears(watcherOfA(7), mvcc.Batch{Revision: 3, Progress: Pick[int64](flawed, 3, 0)})
	}},
	{Flaw: "a watch ends though nothing is compacted", Play: func(flawed bool) *Violation {
		return twoPuts().Hears(watcherOfA(0), mvcc.Batch{Revision: 3, Compacted: Pick[int64](flawed, 2, 0)})
	}},
	{Flaw: "a watcher isn't woken", Play: func(flawed bool) *Violation {
		return twoPuts().Sleeps(2, *watcherOfA(Pick[int64](flawed, 2, 3)))
	}},
}

// Cases of fence-holds.
var fenceCases = []Case{
	{Flaw: "an earlier holder writes late", Play: func(flawed bool) *Violation {
		var f Fence
		return FirstOf(f.Wrote(2, 5, 7), f.Wrote(1, 3, Pick[int64](flawed, 8, 4)))
	}},
	{Flaw: "two holders have one token", Play: func(flawed bool) *Violation {
		var f Fence
		return FirstOf(f.Wrote(1, 3, 4), f.Wrote(Pick[int64](flawed, 2, 1), 3, 5))
	}},
}
