package model

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestContradiction(t *testing.T) {
	write := func(call int64, value string) Op {
		return Op{Call: call, Return: call + 1, Update: command.Set{Key: "k", Value: []byte(value)}}
	}
	read := func(call int64, value string) Op {
		return Op{Call: call, Return: call + 1, Query: command.Get{Key: "k"}, Response: command.QueryResult{Value: []byte(value)}}
	}
	stale := []Op{write(0, "a"), read(10, "a"), write(20, "b"), read(30, "b"), write(40, "c"), read(50, "a"), read(60, "c")}
	earlier, later := Check(stale, 0).Contradiction()
	require.Equal(t, []Op{stale[2], stale[5]}, []Op{*earlier, later}, "the write that the read has missed first")

	invented := []Op{write(0, "a"), read(10, "x"), write(20, "x")}
	earlier, later = Check(invented, 0).Contradiction()
	require.Nil(t, earlier)
	require.Equal(t, invented[1], later)
}
