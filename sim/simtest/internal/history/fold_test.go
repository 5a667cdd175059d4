package history

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Each letter is a call on that key. The calls on W change it.
func TestFoldKeepsTheLastRoundOfEachLoop(t *testing.T) {
	for keys, want := range map[string]string{
		"aab":         "aab",
		"baaaab":      "ba3b",
		"xabababy":    "xa2b2y",
		"bababab":     "ba2b2",
		"aaabaaa":     "a2ba2",
		"aabaabaabaa": "aab2a2a2",
		"WWWW":        "WWWW",
		"aWaWaWaW":    "aWaWaWaW",
	} {
		var calls []*Call
		for _, key := range keys {
			calls = append(calls, &Call{Etcd: mvcc.Put{Key: string(key)}, Step: &Step{Changed: key == 'W'}})
		}
		got := ""
		for _, c := range Fold(calls) {
			got += c.Etcd.(mvcc.Put).Key
			if c.Repeats > 0 {
				got += fmt.Sprint(c.Repeats)
			}
		}
		assert.Equal(t, want, got, keys)
	}
}
