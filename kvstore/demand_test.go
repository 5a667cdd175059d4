package kvstore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

var allOfA = mvcc.Span{Key: "a", End: "b"}

// fruitlessScan reads every key with the prefix "a", and neither returns nor changes any.
var fruitlessScan = envelope(mvcc.Txn{Then: []mvcc.Request{mvcc.Range{Span: allOfA, MinModRevision: 1 << 60}},
	Else: []mvcc.Request{mvcc.DeleteRange{Span: mvcc.Span{Key: "x"}}}})

// storeWithKeys returns a store that has 100 keys of 100 kB in each key space.
func storeWithKeys() *Store {
	s := rarelyFrozen(simdisk.NewMem(0))
	value := make([]byte, 100_000)
	for k := range 100 {
		key := fmt.Sprint("a", k)
		applyValue(s, updatesValue(envelope(mvcc.Put{Key: key, Value: value}), command.Set{Key: key, Value: value}))
	}
	return s
}

func TestDemandOf_FollowsTheMeasuredWorkWhateverTheShape(t *testing.T) {
	empty := mvcc.Span{Key: "x", End: "y"}
	ten := mvcc.Span{Key: "a10", End: "a2"}
	var rewrites, small mvcc.Txn
	for k := range 100 {
		rewrites.Then = append(rewrites.Then, mvcc.Put{Key: fmt.Sprint("a", k), IgnoreValue: true})
		small.Then = append(small.Then, mvcc.Put{Key: fmt.Sprint("s", k), Lease: 1})
	}
	withPut := func(r mvcc.Request) mvcc.Txn { return mvcc.Txn{Then: []mvcc.Request{mvcc.Put{Key: "x1"}, r}} }
	for name, request := range map[string]mvcc.Request{
		"lock":           withPut(mvcc.Range{Span: empty, SortBy: mvcc.FieldCreateRevision, Limit: 1}),
		"empty deletion": mvcc.DeleteRange{Span: empty},
		"empty lease":    mvcc.Revoke{ID: 2},
		"deletion":       mvcc.DeleteRange{Span: mvcc.Span{Key: "s", End: "t"}},
		"lease":          mvcc.Revoke{ID: 1},
		"range":          withPut(mvcc.Range{Span: ten}),
		"old revision":   withPut(mvcc.Range{Span: ten, Revision: 50}),
		"comparison":     mvcc.Txn{If: []mvcc.Compare{{Span: ten, Field: mvcc.FieldValue, Relation: mvcc.Greater}}},
		"few rewrites":   mvcc.Txn{Then: rewrites.Then[:5]},
		"many rewrites":  mvcc.Txn{Then: rewrites.Then},
	} {
		s := storeWithKeys()
		applyValue(s, updatesValue(envelope(mvcc.Grant{ID: 1}), envelope(mvcc.Grant{ID: 2}), envelope(small)))
		v := view(s)
		estimate := int64(DemandOf(envelope(request), v).Work)
		v.Release()
		applyValue(s, updatesValue(envelope(request)))
		switch work := s.Work(); {
		case len(work) == 0:
			require.Zero(t, estimate, name)
		case work[0].Work > admission.CostlyWork:
			require.GreaterOrEqual(t, estimate, work[0].Work, name)
		default:
			require.InEpsilon(t, work[0].Work, estimate, 0.5, name)
		}
		require.Greater(t, int64(DemandOf(envelope(request), nil).Work), int64(admission.CostlyWork), name)
	}
}

func TestDemandOf_CountsTheVariableStepsOfNativeUpdates(t *testing.T) {
	u := seq(set("k", "v"), command.DeletePrefix{Prefix: "a"}, seq(command.UserFunction{Name: "f"}))
	require.EqualValues(t, 2, DemandOf(command.UpdateAs{User: "u", Update: u}, nil).VariableSteps)
	require.Zero(t, DemandOf(set("k", "v"), nil))
}

func TestWork_IsReportedForTheUpdatesThatCauseIt(t *testing.T) {
	s := storeWithKeys()
	value := make([]byte, 100_000)
	applyValue(s, updatesValue(envelope(mvcc.Put{Key: "a0", Value: value}), fruitlessScan, command.Set{Key: "a0", Value: value}, command.DeletePrefix{Prefix: "a"}))
	work := s.Work()
	require.Len(t, work, 2, "a put is paid for by its size")
	require.Equal(t, 1, work[0].Index)
	require.Greater(t, work[0].Work, int64(admission.CostlyWork))
	require.Equal(t, 3, work[1].Index)
	applyValue(s, updatesValue(set("k", "v")))
	require.Empty(t, s.Work())
}

func TestApply_WorkWithoutWritesStartsACheckpoint(t *testing.T) {
	s := storeWithKeys()
	for range checkpointWork / (100 * 100_000) {
		require.Zero(t, s.Immutable())
		applyValue(s, updatesValue(fruitlessScan))
	}
	applyValue(s, updatesValue(fruitlessScan))
	require.NotZero(t, s.Immutable())
}

func TestAdmittedMVCC_AsksBeforeItLoadsAValue(t *testing.T) {
	s := storeWithKeys()
	require.True(t, s.Freeze())
	for slice := s.NextSlice(true); slice != nil; slice = s.NextSlice(true) {
		slice.Run()
		require.NoError(t, s.FinishSlice(slice))
	}
	view := s.View().(*View)
	defer view.Release()
	for _, span := range []mvcc.Span{{Key: "a0"}, allOfA} {
		var asked []int64
		r := view.AdmittedMVCC(func(bytes int64) bool {
			asked = append(asked, bytes)
			return false
		})
		require.Error(t, mvcc.Query(r, mvcc.Range{Span: span}, 1<<30).Err())
		require.Len(t, asked, 1)
		require.Greater(t, asked[0], int64(100_000))
	}
	require.Zero(t, s.Stats().FailedReads, "the store is not damaged")
}
