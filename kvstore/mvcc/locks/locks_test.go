package locks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

// space is an mvcc.Space in memory, and an mvcc.Meter without limits.
type space struct {
	t *testing.T
	mvcctest.Space
}

func (s *space) Work(int64) bool    { return true }
func (s *space) Hold(int, int) bool { return true }
func (s *space) Drop(int, int)      {}

// newSpace returns a key space with the leases 1 to 3.
func newSpace(t *testing.T) *space {
	s := &space{t: t}
	for id := range int64(3) {
		s.execute(mvcc.Grant{ID: id + 1})
	}
	return s
}

func (s *space) execute(request mvcc.Request) mvcc.Result {
	result := mvcc.Execute(s, mvcc.Encode(request))
	require.NoError(s.t, result.Err())
	return result
}

func (s *space) queue() (keys []string) {
	for _, e := range s.execute(mvcc.Range{Span: Queue("l"), SortBy: mvcc.FieldCreateRevision}).Entries {
		keys = append(keys, e.Key)
	}
	return keys
}

func newCall(lease int64) *Waiter {
	return NewWaiter("l", lease, nil, func(int64) bool { return false })
}

// run executes steps until the call ends or has to wait.
func (s *space) run(w *Waiter) Action {
	for {
		step := w.Next()
		if step.Request == nil {
			return step.Action
		}
		result := s.execute(step.Request)
		w.Apply(result)
		if step.Action == Wait && result.Succeeded {
			return Wait
		}
	}
}

func (s *space) leave(w *Waiter) {
	w.Leave()
	require.Equal(s.t, Left, s.run(w))
}

func TestWaiter_WaitsForItsPredecessorOnly(t *testing.T) {
	s := newSpace(t)
	second := newCall(1)
	third := newCall(2)
	require.Equal(t, []Action{Won, Wait, Wait}, []Action{s.run(newCall(3)), s.run(second), s.run(third)})
	require.Equal(t, [2]string{"l/2", "l/1"}, third.Next().Keys)
	s.leave(second)
	require.Equal(t, Wait, s.run(third))
	require.Equal(t, [2]string{"l/2", "l/3"}, third.Next().Keys)
}

func TestWaiter_DoesNotWinWithTheKeyOfALaterCall(t *testing.T) {
	s := newSpace(t)
	s.run(newCall(1))
	w := newCall(2)
	s.run(w)
	s.execute(mvcc.DeleteRange{Span: Queue("l")})
	require.Equal(t, Won, s.run(newCall(2)))
	require.Equal(t, Lost, s.run(w))
	s.leave(w)
	require.Equal(t, []string{"l/2"}, s.queue())
}

func TestWaiter_RepeatedCallNeverReleasesAHeldLock(t *testing.T) {
	s := newSpace(t)
	s.run(newCall(1))
	repeated := newCall(1)
	require.Equal(t, Won, s.run(repeated))
	s.leave(repeated)
	require.Equal(t, []string{"l/1"}, s.queue())
}

// The earlier call of this test adopts the key after the later one.
func TestWaiter_WinsOnlyWhenNoOtherCallCanDeleteTheKey(t *testing.T) {
	s := newSpace(t)
	s.run(newCall(1))
	later := newCall(2)
	earlier := newCall(2)
	s.run(later)
	s.run(earlier)
	s.execute(mvcc.Revoke{ID: 1})
	require.Equal(t, Won, s.run(later))
	s.leave(earlier)
	require.Equal(t, []string{"l/2"}, s.queue())
}

func TestWaiter_LeavesAfterAnUnknownOutcome(t *testing.T) {
	for name, test := range map[string]struct {
		held, executed, repeated bool
		want                     []string
	}{
		"executed":                    {held: true, executed: true, want: []string{"l/1"}},
		"not executed":                {held: true, want: []string{"l/1"}},
		"adopted by a repeated call":  {held: true, executed: true, repeated: true, want: []string{"l/1", "l/2"}},
		"acquired by a repeated call": {repeated: true, want: []string{"l/2"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			if test.held {
				s.run(newCall(1))
			}
			w := newCall(2)
			if test.executed {
				s.execute(w.Next().Request)
			}
			w.OutcomeUnknown()
			if test.repeated {
				s.run(newCall(2))
			}
			s.leave(w)
			require.Equal(t, test.want, s.queue())
		})
	}
}

func TestObserver_ReportsEachLeaderAndValueOnce(t *testing.T) {
	s := newSpace(t)
	o := NewObserver("l")
	observe := func() (values []string) {
		for seen := (Observation{More: true}); seen.More; {
			var err error
			o, seen, err = o.Next(s, s)
			require.NoError(t, err)
			if seen.Leader.Version != 0 {
				values = append(values, string(seen.Leader.Value))
			}
		}
		return values
	}
	put := func(key, value string) int64 { return s.execute(mvcc.Put{Key: key, Value: []byte(value)}).Revision }
	require.Empty(t, observe())
	put("l/2", "a")
	put("l/1", "waiting")
	put("l/2", "b")
	put("l/1", "c")
	s.execute(deletion("l/2"))
	require.Equal(t, []string{"a", "b", "c"}, observe())

	// A watcher that has not begun to read is cancelled by a compaction.
	o.Events = mvcc.Watcher{Span: o.Events.Span, Cursor: o.Events.Cursor}
	put("other", "")
	s.execute(mvcc.Compact{Revision: put("other", "")})
	require.Empty(t, observe())
	put("l/1", "d")
	require.Equal(t, []string{"d"}, observe())
}

// scarceMeter is an mvcc.Meter with a limited amount of memory. Loading a value counts as work.
type scarceMeter struct{ free, work int }

func (m *scarceMeter) Work(n int64) bool {
	m.work += int(n)
	return true
}

func (m *scarceMeter) Hold(keyBytes, valueBytes int) bool {
	m.free -= keyBytes + valueBytes
	return m.free >= 0
}

func (m *scarceMeter) Drop(keyBytes, valueBytes int) { m.free += keyBytes + valueBytes }

func TestObserver_ClaimsMemoryBeforeItLoadsAValue(t *testing.T) {
	const size = 100_000
	s := newSpace(t)
	o := NewObserver("l")
	for _, path := range []string{"lookup", "event"} {
		s.execute(mvcc.Put{Key: "l/1", Value: make([]byte, size)})
		m := &scarceMeter{free: size - 1}
		_, _, err := o.Next(s, m)
		require.ErrorIs(t, err, mvcc.ErrTooMuchWork, path)
		require.Less(t, m.work, size, path)

		m = &scarceMeter{free: size + 1000}
		next, seen, err := o.Next(s, m)
		require.NoError(t, err, path)
		require.Len(t, seen.Leader.Value, size, path)
		require.Greater(t, m.work, size, path)
		o = next
	}
}
