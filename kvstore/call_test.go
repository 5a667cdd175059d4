package kvstore

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// lastResult applies updates as one batch, and returns the result of the last one.
func lastResult(s *Store, updates ...command.Update) command.Result {
	results := applyValue(s, updatesValue(updates...))
	return ResultOf(results[len(results)-1])
}

// spenders returns functions that each exhaust the limit in one way. A call first spends the number
// of bytes in its argument, by looking up a key of that length.
func spenders() command.Functions {
	filler := strings.Repeat("-", command.MaxCallBytes)
	spender := func(then func(command.Tx) (command.Option, error)) command.Function {
		return func(tx command.Tx, arg command.Option) (command.Option, error) {
			bytes, _ := strconv.Atoi(string(arg.Bytes))
			tx.Get(filler[:bytes-command.CallAccessBytes])
			return then(tx)
		}
	}
	using := func(use func(command.Tx)) command.Function {
		return spender(func(tx command.Tx) (command.Option, error) { use(tx); return command.None, nil })
	}
	return command.Functions{
		"get":    using(func(tx command.Tx) { tx.Get("a") }),
		"set":    using(func(tx command.Tx) { tx.Set("c", []byte("new")) }),
		"delete": using(func(tx command.Tx) { tx.Delete("c") }),
		"range":  using(func(tx command.Tx) { tx.Range(command.Including("a"), command.Excluding("bb"), -1) }),
		"result": spender(func(command.Tx) (command.Option, error) { return some("12345"), nil }),
		"error":  spender(func(command.Tx) (command.Option, error) { return command.None, errors.New("1234") }),
		"recovers": using(func(tx command.Tx) {
			defer func() { _ = recover() }()
			tx.Get("a")
		}),
		"endless": using(func(tx command.Tx) {
			for {
				tx.Set("a", nil)
			}
		}),
	}
}

func spend(name string, bytes int) command.Update {
	return command.UserFunction{Name: name, Arg: some(strconv.Itoa(bytes))}
}

// Limit: Data read and written by the user functions of one update
func TestCall_TheBoundIsExact(t *testing.T) { eachKind(t, testCall_TheBoundIsExact) }

func testCall_TheBoundIsExact(t *testing.T, create func(Options) *Store) {
	const bound, access = command.MaxCallBytes, command.CallAccessBytes
	s := create(Options{Functions: spenders()})
	twin := model.New(s.opts.Functions)
	do := func(u command.Update) command.Result {
		got := lastResult(s, u)
		require.Equal(t, twin.Apply(u).String(), got.String(), "model")
		return got
	}
	tooLarge := func(name string) command.Result { return failed(command.CodeBadInput, command.CallTooLarge(name)) }
	do(seq(set("a", "one"), set("b", "four")))
	for name, cost := range map[string]int{"get": access + 4, "set": access + 4, "delete": access + 1,
		"range": 3*access + 3 + 4 + 5, "result": 5, "error": 4, "recovers": access + 4} {
		require.NotEqual(t, command.CodeBadInput, do(spend(name, bound-cost)).Code, name)
		require.Equal(t, tooLarge(name), do(spend(name, bound-cost+1)), name)
	}
	require.Equal(t, tooLarge("endless"), do(spend("endless", bound-10*access)))
	require.Equal(t, tooLarge("get"), do(seq(del("a"), spend("result", bound/2), seq(spend("get", bound/2)))), "the calls of a sequence share it")
	require.Equal(t, "one", string(view(s).Query(command.Get{Key: "a"}).Value), "a call that failed has changed something")
	require.Equal(t, done, lastResult(s, spend("get", bound-1000), spend("get", bound-1000)), "those of a batch don't")
}

func TestCall_AMissingFunctionStopsTheStore(t *testing.T) {
	s, u := New(Options{}), seq(set("a", "1"), seq(command.UserFunction{Name: "f"}))
	notFound := failed(command.CodeBadInput, `User function "f" could not be found`)
	require.Equal(t, &command.Error{Code: notFound.Code, Message: notFound.Message}, s.Validate(command.Encode(u)))
	applySets(s, "b")
	_, err := core.ApplyValue(s, 2, updatesValue(u), false)
	require.EqualError(t, err, `instance 2 of the log calls user function "f", which this binary lacks: start a binary that has it`)
	require.Equal(t, core.Instance(1), s.Applied())
}

func TestCall_CannotModifyTheValuesThatItReads(t *testing.T) {
	s := New(Options{Functions: command.Functions{"scribbles": func(tx command.Tx, arg command.Option) (command.Option, error) {
		clear(arg.Bytes)
		clear(tx.Get("a").Bytes)
		clear(tx.Range(command.Open(), command.Open(), -1)[0].Value)
		return tx.Get("a"), nil
	}}})
	u := command.UserFunction{Name: "scribbles", Arg: some("argument")}
	v := updatesValue(set("a", "1"), u)
	results, err := core.ApplyValue(s, 1, v, true)
	require.NoError(t, err)
	require.Equal(t, some("1"), ResultOf(results[1]).Option)
	require.Equal(t, updatesValue(set("a", "1"), u), v, "the entry of the log has changed")
}
