package kvstore

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// watched is a store with one watcher, and that watcher's client.
type watched struct {
	*Store
	index        changefeed.Index
	subscription *changefeed.Subscription
	cursor       *changefeed.Watcher
	receiver     *watch.Receiver
}

func (w *watched) View() (changefeed.View, error) { return view(w.Store), nil }
func (w *watched) Reserve(int) bool               { return true }

func watchStore(s *Store, prefix string) *watched {
	w := &watched{Store: s, cursor: changefeed.NewWatcher(prefix, watch.ResumeToken{}, ownIncarnation), receiver: watch.NewReceiver(watch.ResumeToken{})}
	w.subscription = w.index.Subscribe(prefix, func() {})
	return w
}

// next returns the batches of one message.
func (w *watched) next(t *testing.T, maxBytes int) (batches []watch.Batch, more bool) {
	w.index.Advance(w.ChangeFeed(), w.Applied())
	message, more, err := w.cursor.Next(w, w.index.Poll(w.subscription), maxBytes)
	require.NoError(t, err)
	batches, err = w.receiver.Receive(message)
	require.NoError(t, err)
	return batches, more
}

func TestChangeFeed_ListsEffectsInOrder(t *testing.T) {
	one, two := []byte("1"), []byte("2")
	steps := func(all ...command.Update) command.Update { return command.Sequence{Updates: all} }
	w := watchStore(New(Options{Functions: command.Functions{"write": func(tx command.Tx, _ command.Option) (command.Option, error) {
		tx.Set("f", one)
		tx.Delete("b")
		return command.None, nil
	}}}), "")
	w.next(t, 100)
	for _, c := range []struct {
		update command.Update
		told   string
	}{
		{command.Set{Key: "a", Value: one}, "[{set a 1}]"},
		{command.Set{Key: "a", Value: one}, "[{set a 1}]"},
		{command.Confirm{Key: "a", Value: one}, ""},
		{command.TestAndSet{Key: "a", Expected: command.Some(two), Wanted: command.Some(two)}, ""},
		{command.TestAndSet{Key: "a", Expected: command.Some(one), Wanted: command.Some(two)}, "[{set a 2}]"},
		{command.Delete{Key: "b"}, ""},
		{command.DeletePrefix{Prefix: "b"}, ""},
		{steps(command.Set{Key: "b", Value: one}, command.AssertExists{Key: "c"}), ""},
		{steps(command.Set{Key: "b", Value: one}, command.DeletePrefix{}), "[{delete-prefix  } {set b 1}]"},
		{command.UserFunction{Name: "write"}, "[{delete b } {set f 1}]"},
		{command.Replace{Key: "f"}, "[{delete f }]"},
	} {
		apply(w.Store, [][]byte{command.Encode(c.update)})
		told := ""
		batches, _ := w.next(t, 100)
		for _, b := range batches {
			told += fmt.Sprintf("%s", b.Changes)
		}
		require.Equal(t, c.told, told, "%+v", c.update)
	}
}

// The test uses messages of a few bytes, a short change feed and checkpoints, while updates
// continue.
func TestChangeFeed_AWatchersCopyIsExact(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 1))
		prefix, maxBytes := []string{"", "a", "bx"}[seed%3], 1<<rng.IntN(9)
		w := watchStore(onDisk(simdisk.NewMem(0), Options{ChangeFeedBytes: 300 << rng.IntN(8)}), prefix)
		var copied client.Copy
		states := map[core.Instance]map[string][]byte{0: {}}
		take := func() bool {
			batches, more := w.next(t, maxBytes)
			for _, b := range batches {
				if copied.Apply(b) {
					require.Equal(t, states[core.Instance(b.ResumeToken.Instance)], copied.Entries, "seed %d, %v", seed, b.ResumeToken)
				}
			}
			return more
		}
		for i, v := range randomLog(rng, 60) {
			applyValue(w.Store, v)
			runSlice(w.Store)
			states[w.Applied()] = entriesWith(t, w.Store, prefix)
			for n := rng.IntN(6); i > 20 && n > 0 && take(); n-- {
			}
		}
		for take() {
		}
		require.Equal(t, states[w.Applied()], copied.Entries, "seed %d", seed)
	}
}

func entriesWith(t *testing.T, s *Store, prefix string) map[string][]byte {
	entries, v := map[string][]byte{}, view(s)
	defer v.Release()
	require.NoError(t, v.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		if strings.HasPrefix(key, prefix) {
			entries[key] = append([]byte{}, value...)
		}
	}))
	return entries
}
