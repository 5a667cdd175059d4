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

func TestDemandOf_OnlyUpdatesOfUnknownCostAreExpensive(t *testing.T) {
	key := mvcc.Span{Key: "k"}
	for _, u := range []command.Update{
		fruitlessScan, envelope(mvcc.DeleteRange{Span: allOfA}), envelope(mvcc.Revoke{ID: 1}),
		envelope(mvcc.Txn{If: []mvcc.Compare{{Span: allOfA}}}),
		envelope(mvcc.Txn{Else: []mvcc.Request{mvcc.Txn{Then: []mvcc.Request{mvcc.Range{Span: allOfA}}}}}),
		command.DeletePrefix{Prefix: "a"}, seq(set("k", "v"), seq(command.UserFunction{Name: "f"})),
	} {
		require.Positive(t, DemandOf(u).MaxWork, "%+v", u)
		require.Positive(t, DemandOf(command.UpdateAs{User: "u", Update: u}).MaxWork, "%+v", u)
	}
	for _, u := range []command.Update{
		set("k", "v"), seq(set("k", "v"), del("l")), envelope(mvcc.Grant{TTL: 5}),
		envelope(mvcc.Txn{If: []mvcc.Compare{{Span: key}}, Then: []mvcc.Request{mvcc.Put{Key: "k"}}, Else: []mvcc.Request{mvcc.Range{Span: key}}}),
	} {
		require.Zero(t, DemandOf(u).MaxWork, "%+v", u)
	}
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
