package model

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestFootprint_Single(t *testing.T) {
	isSingle := func(f Footprint) bool { return !f.All && len(f.Ranges) == 0 && len(f.Keys) == 1 }
	single := func(key string, f Footprint) {
		t.Helper()
		require.True(t, isSingle(f), "%+v", f)
		require.Equal(t, key, f.Keys[0])
	}
	single("k", UpdateKeys(command.Set{Key: "k"}))
	single("", UpdateKeys(command.Delete{}))
	nested := command.Sequence{Updates: []command.Update{command.Assert{Key: "k"}}}
	single("k", UpdateKeys(command.Sequence{Updates: []command.Update{command.Set{Key: "k"}, command.Nop{}, nested}}))
	single("k", QueryKeys(command.MultiGet{Keys: []string{"k", "k"}}))
	for _, f := range []Footprint{
		UpdateKeys(command.Nop{}),
		UpdateKeys(command.DeletePrefix{Prefix: "k"}),
		UpdateKeys(command.AssertRange{Prefix: "k"}),
		UpdateKeys(command.UserFunction{}),
		UpdateKeys(command.Sequence{Updates: []command.Update{command.Set{Key: "k"}, command.Set{Key: "l"}}}),
		QueryKeys(command.KeyCount{}),
		QueryKeys(command.PrefixKeys{}),
		QueryKeys(command.Range{}),
		QueryKeys(command.MultiGetOption{Keys: []string{"k", "l"}}),
	} {
		require.False(t, isSingle(f), "%+v", f)
	}
}

func TestFootprint_AnUnknownCommandPanics(t *testing.T) {
	require.Panics(t, func() { UpdateKeys(nil) })
	require.Panics(t, func() { QueryKeys(nil) })
}

func TestFootprint_IgnoresTheCallerOfAQuery(t *testing.T) {
	get := command.Get{Key: "k"}
	require.Equal(t, QueryKeys(get), QueryKeys(command.QueryAs{User: "alice", Query: get}))
}
