package oracle

import "github.com/openvstorage/arakoon-go/kvstore/mvcc"

// Cases of lock-service.
var lockCases = []Case{
	{Flaw: "a call wins after its lease has ended", Run: func(flawed bool) *Violation {
		return new(LockRound).Won(flawed)
	}},
	{Flaw: "two clients hold the lock", Run: func(flawed bool) *Violation {
		r := LockRound{Key: Pick(flawed, "l/2", "l/1")}
		return r.Holds([]mvcc.Entry{{Key: "l/1", Value: []byte("l/1")}, {Key: "l/2"}})
	}},
	{Flaw: "the holder's key is deleted", Run: func(flawed bool) *Violation {
		r := LockRound{Key: "l/1"}
		return r.Holds(Pick(flawed, nil, []mvcc.Entry{{Key: "l/1", Value: []byte("l/1")}}))
	}},
	{Flaw: "the holder has the token of an earlier key", Run: func(flawed bool) *Violation {
		r := LockRound{Key: "l/1", Token: Pick[int64](flawed, 4, 5)}
		return r.Holds([]mvcc.Entry{{Key: "l/1", Value: []byte("l/1"), CreateRevision: 5}})
	}},
	{Flaw: "a call waits for a key that follows its own", Run: func(flawed bool) *Violation {
		r := LockRound{Key: "l/2"}
		return r.Waits([]mvcc.Entry{{Key: "l/1"}, {Key: "l/2"}, {Key: "l/3"}}, []string{"l/2", Pick(flawed, "l/3", "l/1")})
	}},
	{Flaw: "an observer misses a proclamation", Run: func(flawed bool) *Violation {
		return CheckLeader([]mvcc.Entry{{Key: "l/1", ModRevision: 5}}, mvcc.Entry{Key: "l/1", ModRevision: Pick[int64](flawed, 4, 5)})
	}},
	{Flaw: "an earlier call deletes the key of a later one", Run: func(flawed bool) *Violation {
		return new(LockRound).Lost(!flawed)
	}},
	{Flaw: "a call leaves its key behind", Run: func(flawed bool) *Violation {
		r := LockRound{Key: "l/1", Calls: 1, Unsettled: !flawed}
		return r.Abandoned([]mvcc.Entry{{Key: "l/1"}})
	}},
}
