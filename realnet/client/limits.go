package client

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A node closes the connection on which it receives a request that it cannot decode. The other calls
// on that connection then fail, updates with an unknown outcome, and a read is retried until its
// context is done. The Client therefore rejects such a request without sending it.

// checkUpdate returns an error that names the limit that u exceeds, or nil if there is none.
func checkUpdate(u command.Update) error {
	if depth := nestingDepth(u); depth > command.MaxDepth {
		return fmt.Errorf("the sequence is nested %d levels deep, but at most %d are allowed", depth, command.MaxDepth)
	}
	if command.DefaultLimits().Check(u) == nil {
		return nil
	}
	if steps := command.Steps(u); steps > command.MaxSteps {
		return fmt.Errorf("the sequence has %d steps, but at most %d are allowed", steps, command.MaxSteps)
	}
	return fmt.Errorf("update of %d bytes is too large: a value must be shorter than %d bytes, and an update must not exceed %d bytes",
		command.Size(u), command.MaxValueBytes, command.MaxUpdateBytes)
}

// nestingDepth returns the depth of u as command.MaxDepth defines it, or 0 if u is not a sequence.
func nestingDepth(u command.Update) int {
	sequence, ok := u.(command.Sequence)
	if !ok {
		return 0
	}
	deepest := 0
	for _, step := range sequence.Updates {
		deepest = max(deepest, nestingDepth(step))
	}
	return deepest + 1
}

// checkQuery is like checkUpdate for the query q, whose encoding is frame.
func checkQuery(q command.Query, frame []byte) error {
	var keys []string
	switch q := q.(type) {
	case command.MultiGet:
		keys = q.Keys
	case command.MultiGetOption:
		keys = q.Keys
	default:
	}
	switch {
	case len(keys) > wire.MaxKeys:
		return fmt.Errorf("the read has %d keys, but at most %d are allowed", len(keys), wire.MaxKeys)
	case len(frame) > wire.MaxFrame:
		return fmt.Errorf("the request has %d bytes, but at most %d are allowed", len(frame), wire.MaxFrame)
	default:
		return nil
	}
}

// hasZeroLimit reports whether q is a range read with the limit 0. A node would return no keys, whereas
// a caller that knows etcd expects all of them.
func hasZeroLimit(q command.Query) bool {
	switch q := q.(type) {
	case command.Range:
		return q.Max == 0
	case command.RangeEntries:
		return q.Max == 0
	case command.RevRangeEntries:
		return q.Max == 0
	case command.PrefixKeys:
		return q.Max == 0
	default:
		return false
	}
}
