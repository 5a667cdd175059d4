package functiontest

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// outcome is all that a call leaves behind.
type outcome struct {
	result  command.Result
	content map[string]string
}

// execute makes a call in a new store that holds content.
func execute(functions command.Functions, content map[string]string, call command.UserFunction) outcome {
	var updates [][]byte
	for key, value := range content { // in any order: the keys differ
		updates = append(updates, command.Encode(command.Set{Key: key, Value: []byte(value)}))
	}
	batch := core.EncodeBatch(append(updates, command.Encode(call)))
	batch[0] = core.KindBatch5 // in which calls have their bound
	store := kvstore.New(kvstore.Options{Functions: functions})
	results, err := store.Apply(1, batch, true)
	if err != nil {
		panic(err) // the store has the function, and no disk
	}
	return outcome{kvstore.ResultOf(results[len(updates)]), contentOf(store)}
}

func contentOf(store *kvstore.Store) map[string]string {
	view := store.View().(*kvstore.View)
	defer view.Release()
	content := map[string]string{}
	if err := view.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) { content[key] = string(value) }); err != nil {
		panic(err) // there is no disk
	}
	return content
}

// difference says in what a replay differs from the first outcome; "" if in nothing.
func (o outcome) difference(replay outcome) string {
	if !o.result.Equal(replay.result) {
		return fmt.Sprintf("gave %s, not %s as at first", showResult(replay.result), showResult(o.result))
	}
	if maps.Equal(o.content, replay.content) {
		return ""
	}
	keys := slices.Concat(slices.Sorted(maps.Keys(o.content)), slices.Sorted(maps.Keys(replay.content)))
	key := keys[slices.IndexFunc(keys, func(key string) bool { return !o.get(key).Equal(replay.get(key)) })]
	return fmt.Sprintf("left %s under key %s, not %s as at first", show(replay.get(key)), command.QuoteShort(key), show(o.get(key)))
}

func (o outcome) get(key string) command.Option {
	value, found := o.content[key]
	return command.Option{Bytes: []byte(value), Some: found}
}

func showResult(r command.Result) string {
	if r.Code != command.CodeOK {
		return "the error " + show(command.Some([]byte(r.Message)))
	}
	return show(r.Option)
}

// show gives the beginning of a value, without the escapes that make JSON hard to read.
func show(o command.Option) string {
	if !o.Some {
		return "nothing"
	}
	return fmt.Sprintf("%#.300q", o.Bytes)
}
