package changelist

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func single(i core.Instance, index int) Mistake {
	return Mistake{First: Position{i, index}, Last: Position{i, index}, MaxBytes: 1 << 20}
}

// planned formats each key of an undo as "key before after superseded".
func planned(t *testing.T, bucket archive.Memory, m Mistake) (keys []string, err error) {
	catalog, err := archive.ReadCatalog(bucket)
	require.NoError(t, err)
	undo, err := PlanUndo(catalog, len(catalog.Timelines), m, &memoryHost{})
	if err != nil {
		return nil, err
	}
	value := func(e *mvcc.Entry) string {
		if e == nil {
			return "-"
		}
		return string(e.Value)
	}
	for _, r := range undo.Keys {
		keys = append(keys, fmt.Sprintf("%s %s %s %d", r.Key, value(r.Before), value(r.After), r.Superseded))
	}
	return keys, nil
}

func TestPlanUndo_SeesLaterUpdatesThatLeaveTheKeyAbsent(t *testing.T) {
	sequence := func(steps ...command.Update) command.Update { return command.Sequence{Updates: steps} }
	remove := []mvcc.Request{mvcc.DeleteRange{Span: mvcc.Span{Key: "k/1"}}}
	mistakes := []command.Update{command.DeletePrefix{Prefix: "k"}, etcd(mvcc.DeleteRange{Span: mvcc.Span{Key: "k", End: "l"}})}
	for name, c := range map[string]struct {
		later      []command.Update
		superseded [2]int // in the native and the etcd key space
	}{
		"set and delete":   {[]command.Update{set("k/1", "new"), mistakes[0]}, [2]int{4, 0}},
		"delete":           {[]command.Update{command.Delete{Key: "k/1"}}, [2]int{4, 0}},
		"prefix":           {[]command.Update{command.DeletePrefix{Prefix: "k/1"}}, [2]int{4, 0}},
		"sequence":         {[]command.Update{sequence(command.Replace{Key: "k/1"})}, [2]int{4, 0}},
		"failed sequence":  {[]command.Update{sequence(command.Replace{Key: "k/1"}, command.Delete{Key: "x"})}, [2]int{}},
		"branch taken":     {[]command.Update{etcd(mvcc.Txn{Then: []mvcc.Request{mvcc.Txn{Then: remove}}})}, [2]int{0, 4}},
		"branch not taken": {[]command.Update{etcd(mvcc.Txn{Else: remove})}, [2]int{}},
		"repeated mistake": {mistakes, [2]int{}},
	} {
		bucket, b := begun(t)
		for _, updates := range [][]command.Update{{set("k/1", "a"), set("k/2", "b"),
			etcd(mvcc.Put{Key: "k/1", Value: []byte("a")}), etcd(mvcc.Put{Key: "k/2", Value: []byte("b")})}, mistakes, c.later} {
			b.Apply(updates...)
		}
		b.Segment()
		for index, superseded := range c.superseded {
			keys, err := planned(t, bucket, single(3, index))
			require.NoError(t, err)
			require.Equal(t, []string{fmt.Sprint("k/1 a - ", superseded), "k/2 b - 0"}, keys, name)
		}
	}
}

func TestPlanUndo_SelectsOneUpdateOrARun(t *testing.T) {
	bucket, b := begun(t)
	b.Apply(set("k/1", "a"), set("k/1", "b"), set("k/1", "c"))
	b.Apply(set("other", "x"), etcd(mvcc.Put{Key: "k/etcd"}), set("k/2", "d"))
	b.Segment()
	keys, _ := planned(t, bucket, single(2, 1))
	require.Equal(t, []string{"k/1 a b 2"}, keys)
	_, err := planned(t, bucket, single(2, WholeInstance))
	require.ErrorIs(t, err, ErrSeveralUpdates)

	run := Mistake{First: Position{2, 1}, Last: Position{3, WholeInstance}, Run: true, Prefix: "k/", MaxBytes: 1 << 20}
	keys, _ = planned(t, bucket, run)
	require.Equal(t, []string{"k/1 a c 0", "k/2 - d 0"}, keys)
	run.Last.Instance++
	_, err = planned(t, bucket, run)
	require.ErrorIs(t, err, ErrNoKeys)
}

func TestPlanUndo_KeepsTheUpdatesThatWereNotChosen(t *testing.T) {
	remove := command.Delete{Key: "k"}
	job := func(u command.Update) command.Update { return as("job", u) }
	shop := func(u command.Update) command.Update { return as("shop", u) }
	for name, c := range map[string]struct {
		updates             []command.Update
		authors, operations []string
		want                string
	}{
		"write before":    {[]command.Update{shop(set("k", "good")), job(remove)}, []string{"job"}, nil, "k good - 0"},
		"write after":     {[]command.Update{job(remove), shop(set("k", "good"))}, []string{"job"}, nil, "k old - 4"},
		"write between":   {[]command.Update{job(remove), shop(set("k", "good")), job(remove)}, []string{"job"}, nil, "k good - 0"},
		"same deletion":   {[]command.Update{job(remove), shop(remove)}, []string{"job"}, nil, "k old - 4"},
		"nobody chosen":   {[]command.Update{job(remove), shop(remove)}, nil, nil, "k old - 4"},
		"both chosen":     {[]command.Update{job(remove), shop(set("k", "bad"))}, []string{"job", "shop"}, nil, "k old bad 0"},
		"other operation": {[]command.Update{set("k", "good"), remove, set("new", "good")}, nil, []string{"delete"}, "k good - 0"},
	} {
		bucket, b := begun(t)
		b.Apply(set("k", "old"))
		m := single(3, WholeInstance)
		m.Run = true
		m.Authors = c.authors
		m.Operations = c.operations
		for _, u := range c.updates {
			m.Last.Instance = b.Apply(u)
		}
		b.Segment()
		keys, err := planned(t, bucket, m)
		require.NoError(t, err, name)
		require.Equal(t, []string{c.want}, keys, name)
	}
}

// Limit: Keys and values of one `arakoon backup undo`
func TestPlanUndo_LimitsItsMemory(t *testing.T) {
	bucket, b := begun(t)
	b.Apply(set("k/1", string(make([]byte, 1<<20))), set("k/2", "b"))
	b.Apply(command.DeletePrefix{Prefix: "k/"})
	b.Segment()
	_, err := planned(t, bucket, single(3, WholeInstance))
	require.ErrorIs(t, err, ErrTooLarge)
}

func TestPlanUndo_RefusesAGapAfterTheMistake(t *testing.T) {
	bucket, b := begun(t)
	var segments []string
	for range 3 {
		b.Apply(set("k", "x"))
		segments = append(segments, b.Segment())
	}
	delete(bucket, segments[1])
	_, err := planned(t, bucket, single(2, 0))
	require.ErrorAs(t, err, new(*archive.DamageError))

	b.StartTimeline("the logs were too short")
	b.Backup()
	_, err = planned(t, bucket, single(4, 0))
	require.ErrorAs(t, err, new(*archive.UnreachableError))
}
