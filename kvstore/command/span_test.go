package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpanOf_NamesTheKeysOfEveryKindOfRequest(t *testing.T) {
	a, b := Including("a"), Excluding("b")
	for want, requests := range map[[2]string][]any{
		{"", ""}: {Nop{}, Sequence{}, MultiGet{}, AddUser{Name: "k"}, nil},
		{"k", ""}: {Set{Key: "k"}, Delete{Key: "k"}, Confirm{Key: "k"}, TestAndSet{Key: "k"}, Replace{Key: "k"}, Assert{Key: "k"},
			AssertExists{Key: "k"}, Get{Key: "k"}, Exists{Key: "k"}, UserFunction{Name: "k"}, MultiGet{Keys: []string{"j", "k"}},
			MultiGetOption{Keys: []string{"k"}}, Sequence{Updates: []Update{Assert{Key: "j"}, Set{Key: "k"}}}},
		{"a", "b"}: {DeletePrefix{Prefix: "a"}, AssertRange{Prefix: "a"}, PrefixKeys{Prefix: "a"}, Range{First: a, Last: b},
			RangeEntries{First: a, Last: b}, RevRangeEntries{Low: a, High: b}},
		{"", "\x00"}: {DeletePrefix{}, Range{}},
	} {
		for _, r := range requests {
			key, end := SpanOf(r)
			require.Equal(t, want, [2]string{key, end}, "%#v", r)
		}
	}
}
