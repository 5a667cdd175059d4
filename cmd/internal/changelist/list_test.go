package changelist

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/archive/archivetest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// memoryHost replays in memory and collects the changes.
type memoryHost struct {
	functions command.Functions
	changes   []Change
	bases     []core.Instance
	outputErr error
}

func (h *memoryHost) Open(route *archive.Route) (*kvstore.Store, error) {
	h.bases = append(h.bases, route.Base.Instance)
	opts := kvstore.Options{Disk: simdisk.NewMem(1 << 30), Path: "store", Functions: h.functions, CheckpointEntries: 3}
	return route.Open(archive.Replay{Store: opts, Owner: core.Incarnation{9}})
}

func (h *memoryHost) Applied(*kvstore.Store) error { return nil }

func (h *memoryHost) Change(c Change) error {
	h.changes = append(h.changes, c)
	return h.outputErr
}

func (h *memoryHost) list(bucket archive.Memory, q Query) (*Result, error) {
	catalog, err := archive.ReadCatalog(bucket)
	if err != nil {
		return nil, err
	}
	return List(catalog, q, h)
}

// lines formats the changes that a query finds.
func lines(t *testing.T, bucket archive.Memory, q Query) ([]string, *Result) {
	h := &memoryHost{functions: functions}
	result, err := h.list(bucket, q)
	require.NoError(t, err)
	var all []string
	for _, c := range h.changes {
		require.Equal(t, archivetest.TimeOf(c.Instance), c.Time)
		all = append(all, fmt.Sprintf("%d.%d %s %s(%s) %v %d %s..%s", c.Instance, c.Index, c.User, c.Operation, c.Operand, c.Kind, c.Count, c.Key, c.LastKey))
	}
	return all, result
}

var functions = command.Functions{"move": func(tx command.Tx, _ command.Option) (command.Option, error) {
	tx.Set("k/new", tx.Get("k/1").Bytes)
	tx.Delete("k/1")
	return command.None, nil
}}

func set(key, value string) command.Update { return command.Set{Key: key, Value: []byte(value)} }

func as(user string, u command.Update) command.Update { return command.UpdateAs{User: user, Update: u} }

func etcd(r mvcc.Request) command.Update { return command.MVCCUpdate{Request: mvcc.Encode(r)} }

// begun returns an archive with a full backup of instance 1.
func begun(t *testing.T) (archive.Memory, *archivetest.Builder) {
	bucket := archive.Memory{}
	b := archivetest.New(t, bucket, functions)
	b.Apply(command.EnableFeature{Name: command.FeatureRevisions})
	b.StartTimeline("")
	b.Backup()
	return bucket, b
}

var underK = kvstore.Selection{Key: "k/", Prefix: true}

func TestList_NamesTheUserAndTheOperationInBothKeySpaces(t *testing.T) {
	bucket, b := begun(t)
	b.Apply(as("alice", set("k/1", "x")), set("other", "x"), as("bob", command.Delete{Key: "k/absent"}), as("bob", command.UserFunction{Name: "move"}))
	b.Apply(etcd(mvcc.Grant{ID: 7, TTL: 5}), as("carol", etcd(mvcc.Txn{Then: []mvcc.Request{mvcc.Put{Key: "k/1", Lease: 7}}})))
	b.Apply(etcd(mvcc.Expire{Leases: []mvcc.LeaseRef{{ID: 7, Serial: 1}}}), etcd(mvcc.Compact{Revision: 3}))
	b.Segment()

	native, result := lines(t, bucket, Query{Keys: underK})
	require.Equal(t, []string{"2.0 alice set() created 1 k/1..k/1", "2.3 bob user-function(move) deleted 1 k/1..k/1", "2.3 bob user-function(move) created 1 k/new..k/new"}, native)
	require.Equal(t, 2, result.InOtherSpace)
	require.Equal(t, 3, result.Last.Index)
	require.Equal(t, "2.3", result.Last.Label())
	require.Empty(t, result.Gaps)

	versioned, result := lines(t, bucket, Query{Keys: underK, MVCC: true})
	require.Equal(t, []string{"3.1 carol put() created 1 k/1..k/1", "4.0  lease-expiry() deleted 1 k/1..k/1"}, versioned)
	require.Equal(t, 3, result.InOtherSpace)
}

func TestList_SummarizesAnUpdateThatChangesManyKeys(t *testing.T) {
	bucket, b := begun(t)
	sets := func(from, to int) (steps []command.Update) {
		for n := from; n < to; n++ {
			steps = append(steps, set(fmt.Sprintf("k/%02d", n), "x"))
		}
		return steps
	}
	b.Apply(command.Sequence{Updates: sets(0, MaxKeysListed)}, command.Sequence{Updates: sets(9, 10+MaxKeysListed)})
	b.Apply(command.DeletePrefix{Prefix: "k"})
	b.Segment()

	all, result := lines(t, bucket, Query{Keys: underK})
	require.Equal(t, []string{"2.1 anonymous sequence() modified 1 k/09..k/09", "2.1 anonymous sequence() created 10 k/10..k/19",
		"3.0 anonymous delete-prefix(k) deleted 20 k/00..k/19"}, all[MaxKeysListed:])
	require.True(t, result.Summarized)

	all, result = lines(t, bucket, Query{Keys: underK, EveryKey: true})
	require.Len(t, all, 41)
	require.False(t, result.Summarized)

	all, _ = lines(t, bucket, Query{Keys: kvstore.Selection{Key: "k/15"}, Since: archivetest.TimeOf(3)})
	require.Equal(t, []string{"3.0 anonymous delete-prefix(k) deleted 1 k/15..k/15"}, all)
}

func TestList_StartsAtTheNewestBackupBeforeTheInterval(t *testing.T) {
	bucket, b := begun(t)
	for range 3 {
		b.Apply(set("k/1", "x"))
		b.Segment()
		b.Backup()
	}
	h := &memoryHost{}
	_, err := h.list(bucket, Query{Keys: underK, Since: archivetest.TimeOf(3)})
	require.NoError(t, err)
	require.Equal(t, []core.Instance{2}, h.bases)
	require.Len(t, h.changes, 2)
}

func TestList_ReportsNoGapBeforeANewClusterHadTheKeys(t *testing.T) {
	for _, c := range []struct {
		key       string
		instances int
		age       time.Duration
		gaps      int
	}{{"other", 1, 0, 0}, {"k/1", 1, 0, 1}, {"other", 1, time.Hour, 1}, {"other", 1000, 0, 1}} {
		bucket := archive.Memory{}
		b := archivetest.New(t, bucket, nil)
		b.Apply(command.Nop{})
		b.Skew = c.age
		for range c.instances {
			b.Skew -= time.Second // cancels the time that an instance takes
			b.Apply(set(c.key, "x"))
		}
		b.StartTimeline("")
		b.Backup()
		_, result := lines(t, bucket, Query{Keys: underK, Since: archivetest.TimeOf(0)})
		require.Len(t, result.Gaps, c.gaps, "%+v", c)
	}
}

func TestList_ReportsWhetherTheKeysChangedInAGap(t *testing.T) {
	bucket, b := begun(t)
	b.Apply(set("k/1", "x"))
	b.Segment()
	for _, key := range []string{"other", "k/1"} {
		b.Apply(set(key, "y"))
		b.StartTimeline("the logs were too short")
		b.Backup()
	}
	b.Apply(set("k/1", "z"))
	b.StartTimeline("")
	_, result := lines(t, bucket, Query{Keys: underK})
	require.Len(t, result.Gaps, 3)
	require.False(t, result.Gaps[0].KeysDiffer)
	require.True(t, result.Gaps[1].KeysDiffer)
	require.Equal(t, "the archive continues with history 3 (the logs were too short)", result.Gaps[1].Reason)
	require.Equal(t, "the archive continues with history 4, which has no full backup", result.Gaps[2].Reason)
}

func TestList_FailsIfItCannotContinue(t *testing.T) {
	bucket, b := begun(t)
	b.Apply(set("k/1", "x"), set("k/2", "x"))
	b.Apply(command.UserFunction{Name: "move"}, set("k/3", "x"))
	b.Segment()

	h := &memoryHost{}
	_, err := h.list(bucket, Query{Keys: underK, EveryKey: true})
	require.ErrorAs(t, err, new(*core.MissingFunctionError))
	require.Len(t, h.changes, 2, "an update after the missing function is not listed")

	h = &memoryHost{outputErr: errors.New("closed pipe")}
	_, err = h.list(bucket, Query{Keys: underK})
	require.ErrorIs(t, err, h.outputErr)
	require.Len(t, h.changes, 1)

	_, err = h.list(archive.Memory{}, Query{})
	require.ErrorIs(t, err, archive.ErrEmpty)
}

// Each instance of a random archive changes the key. Whatever is lost or damaged, each instance in
// the interval must be listed exactly once or lie in a reported gap. It must be listed if the archive
// can restore both it and its predecessor.
func TestList_ListsEachChangeOrReportsItsGap(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		bucket, b := begun(t)
		var damageable []string
		for range rapid.IntRange(1, 8).Draw(r, "segments") {
			if rapid.IntRange(0, 4).Draw(r, "gap") == 0 {
				b.Apply(set("k/1", "lost"))
				b.StartTimeline("")
			}
			for range rapid.IntRange(1, 3).Draw(r, "entries") {
				b.Apply(set("k/1", "x"))
				if rapid.IntRange(0, 3).Draw(r, "backup") == 0 {
					damageable = append(damageable, b.Backup())
				}
			}
			damageable = append(damageable, b.Segment())
		}
		// The end stays intact, because the loss of the last segments would leave no trace.
		last := b.Apply(set("k/1", "x"))
		b.Segment()
		b.Backup()
		bucket = maps.Clone(bucket)
		for _, name := range rapid.SliceOfNDistinct(rapid.SampledFrom(damageable), 0, 2, rapid.ID).Draw(r, "damaged") {
			bucket[name] = bucket[name][:len(bucket[name])-1]
			if rapid.Bool().Draw(r, "missing") {
				delete(bucket, name)
			}
		}
		q := Query{Keys: underK}
		first, through := core.Instance(2), last
		if rapid.Bool().Draw(r, "has since") {
			first = core.Instance(rapid.IntRange(2, int(last)+1).Draw(r, "since"))
			q.Since = archivetest.TimeOf(first)
			through = max(first, last)
		}
		if rapid.Bool().Draw(r, "has until") {
			through = core.Instance(rapid.IntRange(int(first), int(last)+2).Draw(r, "until"))
			q.Until = archivetest.TimeOf(through)
		}

		h := &memoryHost{}
		result, err := h.list(bucket, q)
		require.NoError(r, err)
		catalog, err := archive.ReadCatalog(bucket)
		require.NoError(r, err)
		report, err := catalog.Verify(nil)
		require.NoError(r, err)
		changes := h.changes
		missed := false
		for i := first; i <= through; i++ {
			listed := len(changes) > 0 && changes[0].Instance == i
			if listed {
				changes = changes[1:]
			}
			inGap := slices.ContainsFunc(result.Gaps, func(g Gap) bool {
				return (g.After == nil || g.After.Instance < i) && (g.Before == nil || i <= g.Before.Instance)
			})
			require.NotEqual(r, listed, inGap, "instance %d of %+v", i, result)
			restorable := slices.ContainsFunc(report.Ranges, func(r archive.Range) bool { return r.From.Instance < i && i <= r.To.Instance })
			require.Equal(r, restorable, listed, "instance %d of %v", i, report.Ranges)
			missed = missed || inGap
		}
		require.Empty(r, changes)
		require.Equal(r, missed, len(result.Gaps) > 0, "%+v", result.Gaps)
	})
}
