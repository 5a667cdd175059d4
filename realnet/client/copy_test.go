package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func tokenAt(instance uint64) ResumeToken {
	return ResumeToken{Cluster: [16]byte{7}, Instance: instance}
}

func TestCopy_ShowsNoContentThatIsIncomplete(t *testing.T) {
	var c Copy
	set := func(key string) []Change { return []Change{{Kind: ChangeSet, Key: key, Value: []byte{}}} }
	require.True(t, c.Apply(Batch{ResumeToken: tokenAt(1), Reset: true, Changes: set("old")}))
	require.False(t, c.Apply(Batch{ResumeToken: tokenAt(2)}))
	require.False(t, c.Apply(Batch{ResumeToken: ResumeToken{Instance: 3, Partial: true}, Reset: true, Changes: set("a")}))
	require.Equal(t, map[string][]byte{"old": {}}, c.Entries)
	require.Equal(t, tokenAt(2), c.ResumeToken)
	require.True(t, c.Apply(Batch{ResumeToken: tokenAt(4), Content: true, Changes: set("b")}))
	require.Equal(t, map[string][]byte{"a": {}, "b": {}}, c.Entries)
}

func TestCopy_ResumesFromItsTokenAfterAnInterruptedTransfer(t *testing.T) {
	c := Copy{Entries: map[string][]byte{"a": nil, "b": nil}, ResumeToken: tokenAt(2)}
	firstPage := Batch{ResumeToken: ResumeToken{Instance: 9, Partial: true}, Reset: true, Content: true, Changes: []Change{{Kind: ChangeSet, Key: "a"}}}
	require.False(t, c.Apply(firstPage))

	// Another node still has the changes after c.ResumeToken, and sends no reset.
	require.True(t, c.Apply(Batch{ResumeToken: tokenAt(3), Changes: []Change{{Kind: ChangeSet, Key: "c"}}}))
	require.Equal(t, map[string][]byte{"a": nil, "b": nil, "c": nil}, c.Entries)
	require.Equal(t, tokenAt(3), c.ResumeToken)
}
