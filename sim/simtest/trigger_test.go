package simtest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// writeOnce returns a check that fails if a key under done/ is changed or deleted.
func writeOnce() func(State) error {
	first := map[string]string{}
	return func(s State) error {
		entries := s.Prefix("done/")
		if len(entries) < len(first) {
			return errors.New("a result is missing")
		}
		for _, e := range entries {
			if old, seen := first[e.Key]; seen && old != string(e.Value) {
				return fmt.Errorf("%s has changed", e.Key)
			}
			first[e.Key] = string(e.Value)
		}
		return nil
	}
}

// setResults sets the keys done/0 to done/19 in one update.
func setResults(t *testing.T, k *client.Client, value string) {
	all := client.NewSequence()
	for i := range 20 {
		all = all.Set(fmt.Sprint("done/", i), []byte(value))
	}
	require.NoError(t, k.Apply(t.Context(), all))
}

func TestReportStartsFromTheUpdateThatBrokeTheInvariant(t *testing.T) {
	overwrite := func(tx command.Tx, arg command.Option) (command.Option, error) {
		tx.Set("unread", arg.Bytes)
		tx.Set("done/7", arg.Bytes)
		return command.None, nil
	}
	cfg := Config{Seeds: 1, Nodes: 1, Without: AllFaults, Functions: command.Functions{"overwrite": overwrite}}
	const previous = `Previous write of each key:\n.*call 1, .*Sequence.*\n.*= ok \(took effect at .*\n`
	for name, test := range map[string]struct {
		// program runs after call 1 has set all results to "old".
		program func(*testing.T, *Cluster, *client.Client)
		want    string // a regular expression for the lines after the headline
	}{
		"late update": {func(t *testing.T, c *Cluster, k *client.Client) {
			c.Always(writeOnce())
			c.CutOff(time.Second, k)
			go func() { _ = k.Set(t.Context(), "done/a", []byte("late")) }()
			other := c.Client()
			for _, key := range strings.Fields("a b c d e f g h") { // more calls than a report lists
				require.NoError(t, other.Set(t.Context(), "done/"+key, []byte("early")))
			}
			time.Sleep(5 * time.Second)
		}, `The invariant broke after this update:\n.*client 1, trigger_test.go:\d+: Set\("done/a", "late"\)\n` +
			`.*= ok \(SLOW: took effect at \d+\.\d+ s, returned at .*\n.*> changed "done/a" from "early" to "late"\n` +
			`Previous write of each key:\n.*client 2, .*Set\("done/a", "early"\)\n` +
			`(?s:.*)calls on the keys involved:(?s:.*)"late"\)\n.*SLOW(?s:.*)Set\("done/a", "early"\)\n= ok\n`},
		"caller has timed out": {func(t *testing.T, c *Cluster, k *client.Client) {
			c.Always(writeOnce())
			require.NoError(t, k.Nop(t.Context()))
			c.Pause(time.Second, "n0")
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			_ = k.Delete(ctx, "done/3")
			time.Sleep(5 * time.Second)
		}, `The invariant broke .*\n.*Delete\("done/3"\)\n.*= error: .*SLOW: took effect at \d+\..*\n.*UNKNOWN OUTCOME.*\n` +
			`.*> deleted "done/3", which was "old"\n` + previous + `.*> created "done/3" with "old"\nEvents`},
		"prefix deletion": {func(t *testing.T, c *Cluster, k *client.Client) {
			c.Always(writeOnce())
			require.NoError(t, k.Nop(t.Context()))
			_, _ = k.DeletePrefix(t.Context(), "done/")
		}, `The invariant broke .*\n.*DeletePrefix.*\n.*\n(.*> deleted .*\n){4}.*> and 16 more\n` +
			previous + `(.*> created .*\n){4}Events`},
		"user function and t.Error in the check": {func(t *testing.T, c *Cluster, k *client.Client) {
			check := writeOnce()
			c.Always(func(s State) error {
				assert.NoError(t, check(s))
				return nil
			})
			require.NoError(t, k.Nop(t.Context()))
			_, _ = k.UserFunction(t.Context(), "overwrite", client.Some([]byte("new")))
		}, `The invariant broke .*\n.*UserFunction.*\n.*\n.*> changed "done/7" from "old" to "new"\n` + previous},
		"check at the end": {func(t *testing.T, c *Cluster, k *client.Client) {
			setResults(t, k, "new")
			require.NoError(t, k.Set(t.Context(), "done/1", nil))
			c.Invariant(func(s State) error {
				s.Prefix("done/")
				return errors.New("done/17 is wrong")
			})
		}, `The check accessed "done/17", which was last written by this update:\n.*call 2, .*\n.*\n.*> changed "done/17"`},
		"missing key": {func(_ *testing.T, c *Cluster, _ *client.Client) {
			c.Invariant(func(s State) error {
				s.Get("done/20")
				return errors.New("a result is missing")
			})
		}, `The check accessed "done/20", which no update has written.\nEvents`},
		"no check": {func(t *testing.T, _ *Cluster, k *client.Client) {
			require.NoError(t, k.Set(t.Context(), "done/5", []byte("new")))
			require.NoError(t, k.Set(t.Context(), "done/6", []byte("new")))
			_, _ = k.Get(t.Context(), "done/5")
			t.FailNow()
		}, `The last call \(4\) accessed "done/5", which was last written by this update:\n.*call 2, .*\n.*\n.*\n` + previous},
	} {
		t.Run(name, func(t *testing.T) {
			report := Fails(t, cfg, func(t *testing.T, c *Cluster) {
				k := c.Client()
				setResults(t, k, "old")
				test.program(t, c, k)
			})
			unindented := regexp.MustCompile(`(?m)^ +`).ReplaceAllString(report, "")
			assert.Regexp(t, `Seed 1 failed at .*\n`+test.want, unindented)
		})
	}
}
