package model

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// chosen is an order in which each value holds some updates.
func chosen(values ...[]command.Update) ChosenLog {
	return ChosenLog{Last: core.Instance(len(values)), Value: func(i core.Instance) core.Value {
		var encoded [][]byte
		for _, u := range values[i-1] {
			encoded = append(encoded, command.Encode(u))
		}
		return core.EncodeBatch(encoded)
	}}
}

func at(i core.Instance, op Op) Op {
	op.Instance = i
	return op
}

func weak(op Op) Op {
	op.Weak = true
	return op
}

func anyNode(op Op) Op {
	op.AnyNode = true
	return op
}

func TestCheckLogOrder(t *testing.T) {
	put := func(key, value string) command.Update { return command.Set{Key: key, Value: []byte(value)} }
	one := []command.Update{put("k", "1")}
	two := []command.Update{put("k", "2")}
	other := []command.Update{put("other", "1")}
	del := []command.Update{command.Delete{Key: "k"}}
	missing := command.Failed(command.CodeNotFound, "k")
	for _, c := range []struct {
		name    string
		order   ChosenLog
		history []Op
		trouble string
	}{
		{"as it should be", chosen(one, two), []Op{at(1, set(1, 0, 10, "k", "1")), at(2, set(2, 5, 9, "k", "2")), at(0, get(3, 0, 3, "k", "")),
			at(1, get(3, 4, 5, "k", "1")), at(2, get(3, 11, 12, "k", "2"))}, ""},
		{"two updates of one value", chosen([]command.Update{put("k", "1"), command.Delete{Key: "k"}, command.Delete{Key: "k"}}), []Op{
			at(1, set(1, 0, 9, "k", "1")), at(1, update(2, 0, 9, command.Delete{Key: "k"}, missing)),
			at(1, update(3, 0, 9, command.Delete{Key: "k"}, command.Result{}))}, ""},
		{"the same result twice", chosen([]command.Update{put("k", "1"), command.Delete{Key: "k"}, command.Delete{Key: "k"}}), []Op{
			at(1, update(2, 0, 9, command.Delete{Key: "k"}, command.Result{})),
			at(1, update(3, 0, 9, command.Delete{Key: "k"}, command.Result{}))}, "not executed in instance 1 with that result"},
		{"an unknown Nop is not one from outside the history", chosen([]command.Update{command.Nop{}}, one), []Op{
			at(2, set(1, 0, 10, "k", "1")), {Client: 2, Call: 20, Update: command.Nop{}, Unknown: true}}, ""},
		{"not where it says", chosen(one, two), []Op{at(2, set(1, 0, 10, "k", "1"))}, "does not contain the update"},
		{"behind the end", chosen(one), []Op{at(2, set(1, 0, 10, "k", "1"))}, "only 1 instances are chosen"},
		{"another result", chosen(del), []Op{at(1, update(1, 0, 9, command.Delete{Key: "k"}, command.Result{}))}, "the model returns not found"},
		{"another state", chosen(one, two), []Op{at(1, get(1, 0, 9, "k", "2"))}, "does not match the state after instance 1"},
		{"an older state", chosen(one, two), []Op{at(2, set(1, 0, 4, "k", "2")), at(1, get(2, 5, 6, "k", "1"))}, "began after an operation at instance 2 had returned"},
		{"an older state beside it", chosen(one, two), []Op{at(2, set(1, 0, 5, "k", "2")), at(1, get(2, 5, 6, "k", "1"))}, ""},
		{"an older state, asked for weakly", chosen(one, two), []Op{at(2, set(1, 0, 4, "k", "2")), weak(at(1, get(2, 5, 6, "k", "1")))}, ""},
		{"no state at all, asked for weakly", chosen(one, two), []Op{weak(at(1, get(2, 5, 6, "k", "2")))}, "does not match the state"},
		{"back in time", chosen(one, two), []Op{at(2, get(1, 0, 4, "k", "2")), at(1, get(2, 5, 6, "k", "1"))}, "began after"},
		{"the master lags a follower on other keys", chosen(one, other), []Op{at(1, set(1, 0, 1, "k", "1")), anyNode(at(2, get(1, 2, 4, "k", "1"))), at(1, get(2, 5, 6, "k", "1"))}, ""},
		{"a follower lags a follower", chosen(one, other), []Op{at(1, set(1, 0, 1, "k", "1")), anyNode(at(2, get(1, 2, 4, "k", "1"))), anyNode(at(1, get(2, 5, 6, "k", "1")))}, "began after"},
		{"the master lags a follower", chosen(one, two), []Op{lost(set(3, 0, 9, "k", "2")), anyNode(at(2, get(1, 0, 4, "k", "2"))), at(1, get(2, 5, 6, "k", "1"))}, "began after"},
		{"an update in an instance that was read before", chosen(one), []Op{at(1, get(1, 0, 4, "k", "1")), at(1, set(2, 5, 6, "k", "1"))}, "began after"},
		{"updates out of order", chosen(two, one), []Op{at(2, set(1, 0, 4, "k", "1")), at(1, set(2, 5, 6, "k", "2"))}, "began after"},
		{"a lost one that had an effect before it was sent", chosen(two, one), []Op{at(2, set(1, 0, 4, "k", "1")), lost(set(2, 5, 6, "k", "2"))}, "began after"},
		{"a lost one that had an effect later", chosen(one, two), []Op{at(1, set(1, 0, 4, "k", "1")), lost(set(2, 5, 6, "k", "2"))}, ""},
		{"a lost one that had none", chosen(one), []Op{at(1, set(1, 0, 4, "k", "1")), lost(set(2, 5, 6, "k", "2"))}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := Checker{}.CheckLogOrder(c.history, c.order)
			if c.trouble == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.trouble)
			}
			searched, logOrderErr := Checker{}.CheckWithLog(c.history, c.order)
			require.Equal(t, err, logOrderErr)
			require.Equal(t, Check(c.history, stepLimit).Verdict, searched.Verdict, "the log order must not change the verdict")
		})
	}
}

// Updates that no operation observes are not executed, and do not affect the verdict.
func TestCheckLogOrderSkipsUnobservedUpdates(t *testing.T) {
	load := []command.Update{command.Set{Key: "p1", Value: []byte("x")}, command.DeletePrefix{Prefix: "p"}}
	mixed := []command.Update{command.Set{Key: "p2", Value: []byte("x")}, command.Set{Key: "k", Value: []byte("1")}}
	history := []Op{at(2, set(1, 0, 10, "k", "1")), at(2, get(2, 11, 12, "k", "1")), at(1, get(2, 0, 1, "k", ""))}
	require.NoError(t, Checker{}.CheckLogOrder(history, chosen(load, mixed)))
	f := logChecker{order: chosen(load, mixed), interest: historyFootprint(history)}
	for i := core.Instance(1); i <= 2; i++ {
		_, err := f.steps(i)
		require.NoError(t, err)
	}
	require.Equal(t, state{{"k", "1"}}, f.store.content)
	everything := append(history, at(1, ask(1, 0, 1, command.KeyCount{}, command.QueryResult{})))
	require.NoError(t, Checker{}.CheckLogOrder(everything, chosen(load, mixed)))
}
