package history

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestTriggersAreTheUpdatesOfTheBatchThatWroteTheKeysOfTheCheck(t *testing.T) {
	log := NewLog(nil)
	for i, batch := range []string{"k/1=a k/2=a k/3=a", "k/1=b k/2=b unread=b k/3=a k/2=c", "k/1=later"} {
		var updates [][]byte
		for assignment := range strings.FieldsSeq(batch) {
			key, value, _ := strings.Cut(assignment, "=")
			updates = append(updates, command.Encode(command.Set{Key: key, Value: []byte(value)}))
		}
		log.Append(core.EncodeBatch(updates), int64(i))
	}
	describe := func(excerpts []Excerpt) (writes []string) {
		for _, e := range excerpts {
			writes = append(writes, join(e.Writes, ", ", Write.String))
		}
		return writes
	}
	keys := Keys{{Span: mvcc.Span{Key: "k/", End: "k0"}}}
	triggers := log.Triggers(Check{Instance: 2, Keys: keys, Message: "k/30 differs from k/1", Always: true})
	assert.Equal(t, []string{`changed "k/1" from "a" to "b"`, `changed "k/2" from "b" to "c"`,
		`changed "k/2" from "a" to "b"`, `set "k/3" to "a" again`}, describe(triggers))
	assert.Equal(t, []string{`created "k/1" with "a"`, `created "k/2" with "a"`, `created "k/3" with "a"`},
		describe(log.PreviousWrites(triggers)))
}

func TestAWriteShowsWhereLongValuesDiffer(t *testing.T) {
	common := strings.Repeat("x", 100)
	w := Write{Key: "k", Before: command.Some([]byte(common + "old")), After: command.Some([]byte(common + "new"))}
	assert.Regexp(t, `^changed "k" from \.\.\."x+old" to \.\.\."x+new"$`, w.String())
}
