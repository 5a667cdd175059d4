package functiontest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/function"
)

func TestCheck_CatchesAndReportsEachMistake(t *testing.T) {
	const still, clock = "The clock did not advance", "the function reads the clock"
	pair, serial, remembered := map[string]int{"a": 1, "b": 2}, 0, ""
	for name, c := range map[string]struct {
		run  func(tx function.Tx, arg string) (any, error)
		says []string
	}{
		"stores the time": {func(tx function.Tx, _ string) (any, error) { return nil, function.Set(tx, "at", time.Now().Unix()) },
			[]string{"left `946684801` under key \"at\" instead of `946684800`", clock}},
		"expires by the clock": {func(function.Tx, string) (any, error) { return time.Now().Year() > 2040, nil },
			[]string{"returned `true` instead of `false`", clock}},
		"lists a map": {func(function.Tx, string) (any, error) { return slices.Collect(maps.Keys(pair)), nil },
			[]string{`["b","a"]`, still}},
		"draws a key": {func(tx function.Tx, _ string) (any, error) {
			return nil, function.Set(tx, fmt.Sprint(rand.Uint64()), 1)
		},
			[]string{"left nothing under key", still}},
		"counts in a variable": {func(function.Tx, string) (any, error) { serial++; return serial, nil },
			[]string{"call 2, with argument `\"second\"`", "returned `3` instead of `2`", still}},
		"remembers the call before": {func(_ function.Tx, arg string) (any, error) {
			before := remembered
			remembered = arg
			return arg == "second" && before == "first", nil
		}, []string{"returned `false` instead of `true`", still}},
		"fails with an address": {func(function.Tx, string) (any, error) { return nil, fmt.Errorf("%p", new(int)) },
			[]string{"returned the error `0x", still}},
	} {
		f := function.New(name, c.run)
		_, err := check(t, function.All(f), nil, []command.UserFunction{f.With("first"), f.With("second")})
		for _, text := range append(c.says, fmt.Sprintf("user function %q is not deterministic", name)) {
			require.ErrorContains(t, err, text, name)
		}
	}
}

// The order of writes to different keys does no harm, nor does a call that fails.
func TestCheck_PassesDeterministicFunctions(t *testing.T) {
	put := function.New("put", func(tx function.Tx, entries map[string]string) (bool, error) {
		for key, value := range entries {
			tx.Set(key, []byte(value))
		}
		if !tx.Delete("once") {
			return false, fmt.Errorf("too late for %d", len(entries))
		}
		return true, nil
	})
	after := Check(t, function.All(put), map[string]string{"once": "", "c": "3"},
		put.With(map[string]string{"a": "1", "b": "2"}), put.With(map[string]string{"a": "lost"}))
	require.Equal(t, map[string]string{"a": "1", "b": "2", "c": "3"}, after)
	_, err := check(t, function.All(put), nil, []command.UserFunction{{Name: "putt"}})
	require.EqualError(t, err, `call 1 uses the unknown function "putt" (registered functions: ["put"])`)
}
