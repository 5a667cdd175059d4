package mvcc_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func numbered(i int) string { return fmt.Sprintf("k%06d", i) }

func numberedSpan(from, to int) Span { return Span{Key: numbered(from), End: numbered(to)} }

// catchUp returns all of a watcher's remaining events, and the number of entries read for them.
func catchUp(t *testing.T, m *memory, w Watcher, quiet QuietRange, maxBytes int) (events []Event, reads int) {
	m.reads = 0
	for more := true; more; {
		before := w.Cursor
		batch, err := w.Next(m, quiet, maxBytes)
		require.NoError(t, err)
		require.True(t, w.Cursor > before || !batch.More)
		events = append(events, batch.Events...)
		more = batch.More
	}
	return events, m.reads
}

// within filters the events of a watcher of all keys, which never takes a shortcut.
func within(all []Event, w Watcher) (events []Event) {
	for _, e := range all {
		if w.Span.Covers(e.Entry.Key) && e.Entry.ModRevision > w.Cursor {
			events = append(events, e)
		}
	}
	return events
}

// follow returns an Index that has a subscriber and is up to date.
func follow(t *testing.T, m *memory) (*Index, *Subscription) {
	index := &Index{}
	require.NoError(t, index.Advance(m))
	return index, index.Subscribe(everything, func() {})
}

func TestWatcher_ReadsLittleOfALargeRevision(t *testing.T) {
	const keys, leases, maxReads = 5000, 50, 130
	filled := &memory{}
	filled.fill(t, "j", keys, Put{})
	var expire Expire
	for id := int64(leases); id > 0; id-- {
		expire.Leases = append(expire.Leases, filled.must(t, Grant{ID: id}).Leases[0].Ref())
	}
	for i := range keys {
		filled.must(t, Put{Key: numbered(i), Lease: int64(1 + i%leases)})
	}
	for name, update := range map[string]Request{
		"range delete":       DeleteRange{Span: numberedSpan(0, keys)},
		"interleaved leases": expire,
		"transaction":        then(DeleteRange{Span: numberedSpan(2502, keys)}, DeleteRange{Span: numberedSpan(0, 2502)}, Put{Key: "a"}),
	} {
		m := filled.copy()
		index, subscription := follow(t, m)
		cursor := m.must(t, update).Revision - 1
		require.NoError(t, index.Advance(m))
		quiet := index.Poll(subscription)
		all, _ := catchUp(t, m, Watcher{Span: everything, Cursor: cursor}, QuietRange{}, plenty)
		check := func(span Span, quiet QuietRange) {
			w := Watcher{Span: span, Cursor: cursor}
			got, reads := catchUp(t, m, w, quiet, plenty)
			require.NotEmpty(t, got)
			require.Equal(t, within(all, w), got, "%s, %v", name, span)
			require.LessOrEqual(t, reads, maxReads, "%s, %v", name, span)
		}
		for _, i := range []int{0, 2500, keys - 1} {
			check(Span{Key: numbered(i)}, quiet)
			check(Span{Key: numbered(i)}, QuietRange{})
			check(numberedSpan(i, i+5), quiet)
		}
		check(Span{Key: "j", End: numbered(3)}, quiet) // many keys, but few events
	}
}

func TestWatcher_ReadsLittleOfTheHistoryOfOtherKeys(t *testing.T) {
	m := &memory{}
	for i := range 10_000 {
		m.must(t, Put{Key: fmt.Sprint("other", i%500)})
		if i%1000 == 0 {
			m.must(t, Put{Key: numbered(i / 1000 % 3)})
		}
	}
	m.must(t, DeleteRange{Span: numberedSpan(0, 3)})
	all, _ := catchUp(t, m, Watcher{Span: everything}, QuietRange{}, plenty)
	for _, span := range []Span{{Key: numbered(0)}, {Key: "absent"}, numberedSpan(0, 3)} {
		got, reads := catchUp(t, m, Watcher{Span: span}, QuietRange{}, plenty)
		require.Equal(t, within(all, Watcher{Span: span}), got)
		require.LessOrEqual(t, reads, 150, span)
	}
}

func TestWatcher_ShortcutsFindTheSameEventsAsAScan(t *testing.T) {
	const keys = 12
	for seed := range uint64(6) {
		below := rand.New(rand.NewPCG(seed, 0)).IntN
		m := &memory{}
		index, subscription := follow(t, m)
		put := func(i int) Put { return Put{Key: numbered(i), Value: make([]byte, below(2)*below(3000))} }
		for step := range 200 {
			i := below(keys)
			switch below(10) {
			case 0:
				m.fill(t, "other", 1+below(200), Put{})
			case 1:
				m.must(t, then(put(i+2), DeleteRange{Span: Span{Key: "other", End: NoEnd}}, DeleteRange{Span: numberedSpan(i, i+2)}))
			case 2:
				m.must(t, DeleteRange{Span: numberedSpan(i, i+1+below(3))})
			case 3:
				m.must(t, then(put(i+1), put(i)))
			case 4: // deletes a key and puts it again
				m.must(t, then(DeleteRange{Span: Span{Key: numbered(i), End: NoEnd}}, put(i)))
			case 5:
				m.must(t, put(i))
			default:
				m.must(t, put(below(2)))
			}
			if step == 80 { // closes a history segment without deleting it
				m.must(t, Compact{Revision: 1})
			}
			require.NoError(t, index.Advance(m))
		}
		all, _ := catchUp(t, m, Watcher{Span: everything, Previous: true}, QuietRange{}, plenty)
		for range 40 {
			i := below(keys)
			w := Watcher{Span: Span{Key: numbered(i)}, Previous: true, Cursor: int64(below(150))}
			if below(2) == 0 {
				w.Span.End = numbered(i + below(6))
			}
			quiet := []QuietRange{{}, index.Poll(subscription)}[below(2)]
			quiet.Through = 0 // the subscription has another span
			got, reads := catchUp(t, m, w, quiet, []int{0, 4000, plenty}[below(3)])
			require.Equal(t, within(all, w), got, "seed %d, %+v", seed, w)

			// A failed read must not move the cursor past an event.
			failing := m.copy()
			failing.failsAt = 1 + below(min(reads, 150))
			want := within(all, w)
			batch, _ := w.Next(failing, quiet, plenty)
			require.Equal(t, want, append(batch.Events, within(all, w)...))
		}
	}
}
