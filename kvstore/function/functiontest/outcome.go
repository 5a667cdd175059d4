package functiontest

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// outcome holds the result of a call and the content of the store after the call.
type outcome struct {
	result  command.Result
	content map[string]string
}

// execute runs call in a new in-memory store that initially holds content.
func execute(functions command.Functions, content map[string]string, call command.UserFunction) outcome {
	var updates [][]byte
	for key, value := range content { // the order does not matter, because the keys are distinct
		updates = append(updates, command.Encode(command.Set{Key: key, Value: []byte(value)}))
	}
	batch := core.EncodeBatch(append(updates, command.Encode(call)))
	store := kvstore.New(kvstore.Options{Functions: functions})
	results, err := core.ApplyValue(store, 1, batch, true)
	if err != nil {
		panic(err) // unreachable, because the function is registered and there is no disk I/O
	}
	return outcome{kvstore.ResultOf(results[len(updates)]), contentOf(store)}
}

func contentOf(store *kvstore.Store) map[string]string {
	view := store.View().(*kvstore.View)
	defer view.Release()
	content := map[string]string{}
	if err := view.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) { content[key] = string(value) }); err != nil {
		panic(err) // unreachable, because there is no disk I/O
	}
	return content
}

// difference describes how replay differs from the original outcome o. It returns the empty string
// if they are equal.
func (o outcome) difference(replay outcome) string {
	if !o.result.Equal(replay.result) {
		return fmt.Sprintf("returned %s instead of %s", showResult(replay.result), showResult(o.result))
	}
	if maps.Equal(o.content, replay.content) {
		return ""
	}
	keys := slices.Concat(slices.Sorted(maps.Keys(o.content)), slices.Sorted(maps.Keys(replay.content)))
	key := keys[slices.IndexFunc(keys, func(key string) bool { return !o.get(key).Equal(replay.get(key)) })]
	return fmt.Sprintf("left %s under key %s instead of %s", show(replay.get(key)), command.QuoteShort(key), show(o.get(key)))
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

// show formats a value for an error message. It truncates the value, and uses backquotes where
// possible to keep JSON readable.
func show(o command.Option) string {
	if !o.Some {
		return "nothing"
	}
	return fmt.Sprintf("%#.300q", o.Bytes)
}
