package function

import (
	"context"
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

var _ Caller = (*client.Client)(nil)

// modelCaller calls functions in the model of the store.
type modelCaller struct{ *model.Model }

func (m modelCaller) UserFunction(_ context.Context, name string, arg command.Option) (command.Option, error) {
	r := m.Apply(command.UserFunction{Name: name, Arg: arg})
	if r.Code != command.CodeOK {
		return command.None, errors.New(r.Message)
	}
	return r.Option, nil
}

type addition struct {
	Key    string
	Amount float64
}

var (
	add = New("add", func(tx Tx, a addition) (float64, error) {
		sum, _, err := Get[float64](tx, a.Key)
		if err != nil {
			return 0, err
		}
		return sum + a.Amount, Set(tx, a.Key, sum+a.Amount)
	})
	count = New("count", func(tx Tx, prefix string) (int, error) { return len(Prefix(tx, prefix, -1)), nil })
)

func TestFunc_ArgumentsAndResultsKeepTheirTypes(t *testing.T) {
	c := modelCaller{model.New(All(add, count))}
	for _, key := range []string{"a/1", "a/2", "b"} {
		require.Equal(t, command.CodeOK, c.Apply(add.With(addition{key, 2})).Code)
	}
	sum, err := add.Call(t.Context(), c, addition{"a/1", 3})
	require.NoError(t, err)
	require.Equal(t, 5.0, sum)
	keys, err := count.Call(t.Context(), c, "a/")
	require.NoError(t, err)
	require.Equal(t, 2, keys)
	require.Equal(t, "3", string(c.Apply(command.UserFunction{Name: "count"}).Option.Bytes), "no argument is the zero value")
	require.Panics(t, func() { All(add, add) })
}

func TestFunc_ReportsEncodingErrors(t *testing.T) {
	c := modelCaller{model.New(All(add))}
	for _, arg := range []string{``, `5`, `{"Key":"a","Amuont":1}`, `{"Key":"a"} and more`} {
		_, err := c.UserFunction(t.Context(), "add", command.Some([]byte(arg)))
		require.EqualError(t, err, errArgument.Error(), arg)
	}
	require.Empty(t, c.Entries())
	c.Apply(command.Set{Key: "text", Value: []byte("no JSON")})
	c.Apply(add.With(addition{"large", math.MaxFloat64}))
	for arg, want := range map[addition]string{
		{"text", 1}:                `the value of "text" is not JSON`,
		{"large", math.MaxFloat64}: `the value for "large" can't be written`,
		{"a", math.Inf(1)}:         `"add" was not called: cannot encode its argument`,
	} {
		_, err := add.Call(t.Context(), c, arg)
		require.ErrorContains(t, err, want)
	}
	_, err := Func[addition, string]{Name: "add"}.Call(t.Context(), c, addition{"a", 1})
	require.ErrorContains(t, err, `"add" was executed, but its result is not a string`)
}
