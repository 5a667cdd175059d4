package kvstore

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// measured returns the size of the data in s. Each step covers the given number of keys and uses a new view.
func measured(t *testing.T, s *Store, keys int) (total int64) {
	var position []byte
	for {
		v := view(s)
		bytes, next, err := v.MeasureData(position, keys)
		v.Release()
		require.NoError(t, err)
		total += bytes
		if next == nil {
			return total
		}
		position = next
	}
}

func addsData(s *Store, u command.Update) bool {
	v := view(s)
	defer v.Release()
	return v.AddsData(command.Encode(u))
}

// etcdSize returns the size of an etcd key without a lease.
func etcdSize(e mvcc.Entry) int {
	var head []byte
	for _, n := range []int64{e.CreateRevision, e.ModRevision, e.Version, 0, int64(len(e.Value))} {
		head = binary.AppendVarint(head, n)
	}
	if len(head)+len(e.Value) > mvcc.MaxPlainBytes {
		head = append(head, 0, 0)
	}
	return len(e.Key) + len(head) + len(e.Value)
}

// Checkpoints lag behind at random, so the keys and the deleted prefixes are spread over both memtables and the file.
func TestSize_AgreesWithAMapWhereverKeysAreStored(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 20, CheckpointBytes: 1 << 20})
	applyValue(s, updatesValue(enableRevisions))
	native := map[string][]byte{}
	etcd := map[string]mvcc.Entry{}
	for range 400 {
		key := fmt.Sprintf("k%d", rng.IntN(40))
		value := make([]byte, oneOf(rng, 0, 1, 2, 100, 1500, 9000))
		switch rng.IntN(8) {
		case 0:
			applyValue(s, updatesValue(command.DeletePrefix{Prefix: key}))
			maps.DeleteFunc(native, func(k string, _ []byte) bool { return strings.HasPrefix(k, key) })
		case 1:
			revise(t, s, mvcc.DeleteRange{Span: mvcc.Span{Key: key, End: key + "\xff"}})
			maps.DeleteFunc(etcd, func(k string, _ mvcc.Entry) bool { return strings.HasPrefix(k, key) })
		case 2, 3, 4:
			old, exists := native[key]
			set := command.Set{Key: key, Value: value}
			require.Equal(t, !exists || len(value) > len(old), addsData(s, set))
			applyValue(s, updatesValue(set))
			native[key] = value
		default:
			e, exists := etcd[key]
			put := mvcc.Put{Key: key, Value: value}
			require.Equal(t, !exists || len(value) > len(e.Value), addsData(s, envelope(put)))
			revision := revise(t, s, put).Revision
			if !exists {
				e = mvcc.Entry{Key: key, CreateRevision: revision}
			}
			e.Value = value
			e.ModRevision = revision
			e.Version++
			etcd[key] = e
		}
		if s.Full() || rng.IntN(8) == 0 {
			settle(s)
		}

		want := 0
		for key, value := range native {
			want += len(key) + len(value)
		}
		for _, e := range etcd {
			want += etcdSize(e)
		}
		require.EqualValues(t, want, measured(t, s, oneOf(rng, 1, 7, 1000)))
	}
	require.NotZero(t, s.Stats().Tree.Pages)
}

func TestAddsData_ConsidersEveryStepAndBranch(t *testing.T) {
	s := New(Options{})
	same := []byte("ab")
	longer := []byte("abc")
	applyValue(s, updatesValue(enableRevisions, command.Set{Key: "k", Value: same}))
	revise(t, s, mvcc.Put{Key: "e", Value: same})
	writes := func(value []byte) []command.Update {
		set := command.Set{Key: "k", Value: value}
		put := mvcc.Put{Key: "e", Value: value}
		return []command.Update{
			set,
			command.Confirm{Key: "k", Value: value},
			command.TestAndSet{Key: "k", Wanted: command.Some(value)},
			command.Replace{Key: "k", Wanted: command.Some(value)},
			command.Sequence{Updates: []command.Update{command.Delete{Key: "other"}, set}},
			command.UpdateAs{User: "alice", Update: set},
			envelope(mvcc.Txn{Then: []mvcc.Request{put, mvcc.Put{Key: "e"}}}),
			envelope(mvcc.Txn{Else: []mvcc.Request{mvcc.Txn{Then: []mvcc.Request{put}}}}),
		}
	}
	for _, u := range append(writes(longer), command.UserFunction{Name: "f"}, command.Set{Key: "e"},
		envelope(mvcc.Put{Key: "k"})) {
		require.True(t, addsData(s, u), command.Describe(u))
	}
	for _, u := range append(writes(same), command.DeletePrefix{Prefix: "k"}, command.Replace{Key: "other"},
		envelope(mvcc.Grant{ID: 1, TTL: 10}), envelope(mvcc.Revoke{ID: 1}), envelope(mvcc.Compact{Revision: 1})) {
		require.False(t, addsData(s, u), command.Describe(u))
	}
}

// A follower may receive a request before it has applied the update that enables the etcd key space.
func TestSize_TreatsADisabledEtcdKeySpaceAsEmpty(t *testing.T) {
	s := New(Options{})
	applyValue(s, updatesValue(command.Set{Key: "k", Value: []byte("v")}))
	require.EqualValues(t, 2, measured(t, s, 10))
	require.True(t, addsData(s, envelope(mvcc.Put{Key: "k"})))
	require.False(t, addsData(s, envelope(mvcc.Grant{ID: 1, TTL: 10})))
}
