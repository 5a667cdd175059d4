package model

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// An anonymous client reads before, while or after the first user is added.
func TestCheck_DenialsAreLinearized(t *testing.T) {
	first := Op{Call: 10, Return: 20, Update: command.UpdateAs{User: "root", Update: command.AddUser{Name: "root"}}}
	denied, absent := command.Refused(command.CodeDenied, "in any words"), command.Refused(command.CodeNotFound, command.NotFoundText)
	for _, c := range []struct {
		call   int64
		answer command.QueryResult
		want   Verdict
	}{
		{1, absent, Linearizable}, {1, denied, Violation},
		{15, absent, Linearizable}, {15, denied, Linearizable},
		{25, absent, Violation}, {25, denied, Linearizable},
	} {
		read := Op{Client: 1, Call: c.call, Return: c.call + 1, Query: command.Get{Key: "k"}, Response: c.answer}
		require.Equal(t, c.want, Check([]Op{first, read}, 0).Verdict, "%v", read)
	}
}
