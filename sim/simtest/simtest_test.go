package simtest

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

var noRandomFaults = Config{Seeds: 1, Without: AllFaults}

// increment adds one to the key that is its argument, and returns the sum.
func increment(tx command.Tx, key command.Option) (command.Option, error) {
	n, _ := strconv.Atoi(string(tx.Get(string(key.Bytes)).Bytes))
	sum := []byte(strconv.Itoa(n + 1))
	tx.Set(string(key.Bytes), sum)
	return command.Some(sum), nil
}

func TestEveryCallWorks(t *testing.T) {
	cfg := noRandomFaults
	cfg.Linearizable, cfg.Functions = true, command.Functions{"increment": increment}
	Run(t, cfg, func(t *testing.T, c *Cluster) {
		ctx, k := t.Context(), c.Client()
		ok := func(v any, err error) any { t.Helper(); require.NoError(t, err); return v }
		large := bytes.Repeat([]byte("x"), 2<<20)
		require.NoError(t, k.Apply(ctx, client.NewSequence().Set("a", []byte("1")).Set("b", large).UserFunction("increment", client.Some([]byte("a")))))
		require.Equal(t, client.Some([]byte("3")), ok(k.UserFunction(ctx, "increment", client.Some([]byte("a")))))
		require.Equal(t, [][]byte{[]byte("3"), large}, ok(k.MultiGet(ctx, []string{"a", "b"})))
		require.Equal(t, []byte("3"), ok(k.Get(ctx, "a", client.AtLeast(ok(k.GetTxID(ctx, "")).(client.LogIndex)))))
		require.Equal(t, true, ok(k.Exists(ctx, "a")))
		require.Equal(t, []string{"a", "b"}, ok(k.PrefixKeys(ctx, "", -1)))
		require.Len(t, ok(k.RevRangeEntries(ctx, client.Open(), client.Open(), -1)), 2)
		require.EqualValues(t, 2, ok(k.KeyCount(ctx)))
		require.ErrorIs(t, k.Assert(ctx, "a", client.None), client.ErrAssertionFailed)
		require.ErrorIs(t, k.Delete(ctx, "c"), client.ErrNotFound)
		_, err := k.MultiGet(ctx, []string{"c", "a", "d"})
		require.ErrorIs(t, err, client.ErrNotFound)
		_, err = k.UserFunction(ctx, "missing", client.None)
		require.ErrorIs(t, err, client.ErrUserFunction)
		require.Equal(t, 1, ok(k.DeletePrefix(ctx, "b")))

		master := c.Master()
		require.Equal(t, master, ok(k.Admin().WhoMaster(ctx)))
		require.NotEmpty(t, ok(k.Admin().Statistics(ctx, "n1")).(clusterinfo.Statistic).List)
		require.Len(t, ok(k.Admin().Members(ctx, "")).(*clusterinfo.Membership).Members, 3)
		require.NoError(t, k.Admin().FlushStore(ctx, "n2"))
		require.NoError(t, k.Admin().DropMaster(ctx, ""))
		require.NotEqual(t, master, c.Master())
		require.Equal(t, []byte("3"), ok(k.Get(ctx, "a", client.Local())))
	})
}

func TestManualFaults(t *testing.T) {
	Run(t, noRandomFaults, func(t *testing.T, c *Cluster) {
		k := c.Client()
		set := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			return k.Set(ctx, "key", []byte("value"))
		}
		c.LoseNextResponse(k)
		require.ErrorIs(t, set(), client.ErrOutcomeUnknown)
		require.NoError(t, k.AssertExists(t.Context(), "key"))

		require.NotEqual(t, c.KillMaster(), c.Master())
		for i, inject := range []func(time.Duration, ...string){c.Kill, c.PowerOff, c.Pause, c.Partition} {
			c.Heal()
			require.NoError(t, k.Nop(t.Context()))
			master := c.Master()
			inject(time.Hour, master)
			require.ErrorIs(t, set(), client.ErrOutcomeUnknown, i)
			require.NoError(t, set(), i)
			require.NotEqual(t, master, c.Master(), i)
		}

		c.Heal()
		require.NoError(t, k.Nop(t.Context()))
		c.SlowDisk(time.Hour, c.Nodes()...)
		require.ErrorIs(t, set(), client.ErrOutcomeUnknown)

		c.Heal()
		c.FullDisk(time.Hour, c.Nodes()...)
		time.Sleep(10 * time.Second)
		require.ErrorIs(t, set(), client.ErrLimit)
		require.NoError(t, k.Delete(t.Context(), "key"))
		c.Heal()
		require.NoError(t, set())

		require.True(t, c.LoseDisk("n0"))
		require.False(t, c.LoseDisk("n1"), "the second copy of three")
		time.Sleep(30 * time.Second)
		require.True(t, c.LoseDisk("n1"), "n0 is whole again")
		require.NoError(t, k.AssertExists(t.Context(), "key"))

		c.Heal()
		require.NoError(t, k.Nop(t.Context()))
		c.CutOff(time.Hour, k)
		require.ErrorIs(t, set(), client.ErrOutcomeUnknown)
	})
}

// A function runs once per call that is acknowledged, whatever fails, on clusters of each size. The watch
// shows every execution.
func TestFunctionsAndWatchesUnderAllFaults(t *testing.T) {
	for _, nodes := range []int{1, 2, 5} {
		Run(t, Config{Seeds: 4, Nodes: nodes, Linearizable: true, Functions: command.Functions{"increment": increment}}, func(t *testing.T, c *Cluster) {
			var copy client.Copy
			k, watcher, acknowledged, watched := c.Client(), c.Client(), 0, make(chan struct{})
			go func() {
				defer close(watched)
				for b := range watcher.Watch(t.Context(), "", client.ResumeToken{}) {
					if copy.Apply(b); copy.Entries["end"] != nil {
						return
					}
				}
			}()
			for range 20 {
				if _, err := k.UserFunction(t.Context(), "increment", client.Some([]byte("n"))); err == nil {
					acknowledged++
				}
				time.Sleep(500 * time.Millisecond)
			}
			c.Heal()
			require.NoError(t, c.Client().Set(t.Context(), "end", []byte("yes")))
			<-watched
			executed, _ := strconv.Atoi(string(copy.Entries["n"]))
			assert.True(t, acknowledged <= executed && executed <= 20, "%d calls were acknowledged, %d executed", acknowledged, executed)
		})
	}
}

// Goroutines that start at the same instant ask for their clients themselves, and run concurrently.
func TestSameSeedSameRun_ClientsBesideEachOther(t *testing.T) {
	s := &suite{program: func(t *testing.T, c *Cluster) {
		for g := range 4 {
			go func() {
				for k, n := c.Client(), 0; t.Context().Err() == nil; n++ {
					_ = k.Set(t.Context(), fmt.Sprint(g), fmt.Append(nil, n))
					_, _ = k.Get(t.Context(), "0", client.Local())
					time.Sleep(time.Second)
				}
			}()
		}
		time.Sleep(6 * time.Second)
	}}
	require.NoError(t, s.cfg.prepare())
	first := s.runOnce(t, 1).transcript()
	require.Empty(t, difference(first, s.runOnce(t, 1).transcript()))
	require.Contains(t, difference(first, s.runOnce(t, 2).transcript()), "and then differ:\n  earlier run: ")
}

func TestEachKindOfFaultIsInjectedUnlessExcluded(t *testing.T) {
	words := map[Faults]string{Crashes: "killed", Partitions: "partitioned from", Pauses: "paused", SlowDisks: "fsyncs stalled", FullDisks: "disk full",
		LostDisks: "disk replaced", HandOvers: "transfer leadership", Connections: "disconnected from all nodes",
		ClockDrift: "clock rate off", MemberChanges: "removed from the cluster"}
	for kind, word := range words {
		s := &suite{cfg: Config{Without: AllFaults &^ kind}, program: func(_ *testing.T, c *Cluster) {
			c.Client()
			time.Sleep(30 * time.Second)
		}}
		require.NoError(t, s.cfg.prepare())
		logged := ""
		for seed := uint64(1); seed <= 20 && !strings.Contains(logged, word); seed++ {
			logged += fmt.Sprint(s.runOnce(t, seed).faults())
		}
		for other, word := range words {
			assert.Equal(t, other == kind, strings.Contains(logged, word), "%q in %s", word, logged)
		}
	}
}

func TestManyClientsOnOneKeyAreChecked(t *testing.T) {
	Run(t, Config{Seeds: 3, Linearizable: true}, func(t *testing.T, c *Cluster) {
		shared := c.Client()
		c.Setup(func() {
			for range 30 {
				require.NoError(t, shared.Set(t.Context(), "key", nil))
			}
		})
		var clients sync.WaitGroup
		for g := range 30 {
			k := []*client.Client{shared, c.Client()}[g%2]
			clients.Go(func() {
				for n := range 5 {
					_ = k.Set(t.Context(), "key", fmt.Append(nil, g, n))
					_, _ = k.Get(t.Context(), "key")
				}
			})
		}
		clients.Wait()
	})
}
