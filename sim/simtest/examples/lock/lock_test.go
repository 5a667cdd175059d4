package lock

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

const period = 3 * time.Second

func TestLock(t *testing.T) {
	simtest.Run(t, simtest.Config{Linearizable: true}, threeOwners((*Held).Fenced))
}

// Writing without the fence is a bug, because the holder may have lost the lock by the time its
// write is applied.
func TestWrong_WritesWithoutTheFence(t *testing.T) {
	unfenced := func(*Held) *client.Sequence { return client.NewSequence() }
	report := simtest.Fails(t, simtest.Config{Seeds: 50}, threeOwners(unfenced))
	assert.Contains(t, report, "is overwritten by")
}

// threeOwners returns a program in which three owners repeatedly acquire the lock and append their
// token to a journal, using a read followed by a write.
func threeOwners(begin func(*Held) *client.Sequence) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		c.Always(journalOnlyGrows())
		var owners sync.WaitGroup
		for name := range 3 {
			store := c.Client()
			lock := New(store, "lock", strconv.Itoa(name), period)
			owners.Go(func() {
				for range 4 {
					assert.NoError(t, appendToken(t.Context(), store, lock, begin))
				}
			})
		}
		owners.Wait()
	}
}

func appendToken(ctx context.Context, store *client.Client, lock *Lock, begin func(*Held) *client.Sequence) error {
	held, err := lock.Acquire(ctx)
	if err != nil {
		return err
	}
	defer held.Release(ctx)
	journal, err := store.MultiGetOption(ctx, []string{"journal"})
	if err != nil {
		return err
	}
	time.Sleep(700 * time.Millisecond) // simulated work
	// This fails if the lock has been lost in the meantime.
	_ = store.Apply(ctx, begin(held).Set("journal", fmt.Appendf(journal[0].Bytes, "%03d ", held.Token)))
	return nil
}

// journalOnlyGrows returns a check that no write to the journal is lost and that the tokens
// increase.
func journalOnlyGrows() func(simtest.State) error {
	before := ""
	return func(s simtest.State) error {
		value, _ := s.Get("journal")
		journal, tokens := string(value), strings.Fields(string(value))
		if n := len(tokens); !strings.HasPrefix(journal, before) || n > 1 && tokens[n-1] <= tokens[n-2] {
			return fmt.Errorf("the journal %q is overwritten by %q", before, journal)
		}
		before = journal
		return nil
	}
}

// This test uses manual faults to reproduce one specific scenario.
func TestLock_StaysWithALiveHolderAndLeavesOneThatIsCutOff(t *testing.T) {
	simtest.Run(t, simtest.Config{Seeds: 1, Without: simtest.AllFaults}, func(t *testing.T, c *simtest.Cluster) {
		ctx, ann, bob := t.Context(), c.Client(), c.Client()
		first, err := New(ann, "lock", "ann", period).Acquire(ctx)
		require.NoError(t, err)

		short, cancel := context.WithTimeout(ctx, 5*period)
		defer cancel()
		_, err = New(bob, "lock", "bob", period).Acquire(short)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		c.CutOff(2*period, ann)
		second, err := New(bob, "lock", "bob", period).Acquire(ctx)
		require.NoError(t, err)
		assert.Greater(t, second.Token, first.Token)

		c.Heal()
		assert.ErrorIs(t, ann.Apply(ctx, first.Fenced().Set("key", nil)), client.ErrAssertionFailed)
	})
}
