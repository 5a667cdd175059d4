package consistency

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// memoryStore is a correct Store for one client.
type memoryStore map[string]command.Option

func (s memoryStore) Get(_ context.Context, key string, _ ...client.ReadOption) ([]byte, error) {
	if !s[key].Some {
		return nil, &client.Error{Err: client.ErrNotFound, Code: command.CodeNotFound, Message: command.NotFoundText}
	}
	return s[key].Bytes, nil
}

func (s memoryStore) MultiGetOption(_ context.Context, keys []string, _ ...client.ReadOption) ([]command.Option, error) {
	var values []command.Option
	for _, key := range keys {
		values = append(values, s[key])
	}
	return values, nil
}

func (s memoryStore) Set(_ context.Context, key string, value []byte) error {
	s[key] = command.Some(value)
	return nil
}

func (s memoryStore) Delete(_ context.Context, key string) error {
	if !s[key].Some {
		return &client.Error{Err: client.ErrNotFound, Code: command.CodeNotFound, Message: key}
	}
	delete(s, key)
	return nil
}

func (s memoryStore) TestAndSet(_ context.Context, key string, expected, wanted command.Option) (command.Option, error) {
	found := s[key]
	if string(found.Bytes) == string(expected.Bytes) {
		s[key] = wanted
	}
	return found, nil
}

func (s memoryStore) SetBoth(_ context.Context, first, second command.Set) error {
	if !s[first.Key].Some {
		return &client.Error{Err: client.ErrAssertionFailed, Code: command.CodeAssertionFailed, Message: first.Key}
	}
	s[first.Key] = command.Some(first.Value)
	s[second.Key] = command.Some(second.Value)
	return nil
}

// staleStore serves MultiGetOption from an old copy.
type staleStore struct {
	Store
	old memoryStore
}

func (s staleStore) MultiGetOption(ctx context.Context, keys []string, _ ...client.ReadOption) ([]command.Option, error) {
	return s.old.MultiGetOption(ctx, keys)
}

// timeoutStore executes Set, but loses the response.
type timeoutStore struct{ Store }

func (s timeoutStore) Set(ctx context.Context, key string, value []byte) error {
	return errors.Join(s.Store.Set(ctx, key, value), context.DeadlineExceeded)
}

func TestWorkloadDetectsAnomalies(t *testing.T) {
	for _, tc := range []struct {
		name string
		// second returns the store for the second half of the operations.
		second            func(memoryStore) Store
		counters, history error
	}{
		{"none", func(s memoryStore) Store { return s }, nil, nil},
		{"unknown outcomes", func(s memoryStore) Store { return timeoutStore{s} }, nil, nil},
		{"stale reads", func(s memoryStore) Store { return staleStore{s, maps.Clone(s)} }, ErrStaleRead, ErrNotLinearizable},
		// The final reads go to the original, which lacks the updates of the copy.
		{"lost updates", func(s memoryStore) Store { return maps.Clone(s) }, ErrLostUpdate, ErrNotLinearizable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := NewWorkload("test/", 1)
			rng := rand.New(rand.NewPCG(1, 1))
			operate := func(store Store) {
				for range 200 {
					if _, err := w.Operate(store, 0, rng, time.Minute); err != nil {
						require.ErrorIs(t, err, context.DeadlineExceeded)
					}
				}
			}
			store := memoryStore{}
			operate(store)
			operate(tc.second(store))
			w.NextRound()

			require.NoError(t, w.Counters.Audit(t.Context(), store))
			require.ErrorIs(t, w.Counters.Check(), tc.counters)
			rounds := w.Retire(1)
			require.Len(t, rounds, 1)
			require.NoError(t, rounds[0].ReadAll(t.Context(), store))
			_, err := rounds[0].Check(t.TempDir())
			require.ErrorIs(t, err, tc.history)
		})
	}
}

func TestWritesFindLostAndUnexpectedEntries(t *testing.T) {
	for _, tc := range []struct {
		name             string
		key, value       string // an empty value deletes the key
		lost, unexpected int
	}{
		{name: "all writes are present"},
		{name: "an unacknowledged write is absent", key: "unacknowledged"},
		{name: "an unacknowledged overwrite is absent", key: "counter", value: "3"},
		{name: "a key is absent", key: "key", lost: 1},
		{name: "a key has a wrong value", key: "key", value: "x", lost: 1, unexpected: 1},
		{name: "an overwritten key is absent", key: "counter", lost: 3},
		{name: "an overwritten key is stale", key: "counter", value: "2", lost: 1},
		{name: "an overwritten key has a value that was never sent", key: "counter", value: "5", lost: 3, unexpected: 1},
		{name: "a key was never sent", key: "other", value: "x", unexpected: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var w Writes
			store := memoryStore{}
			require.NoError(t, w.Set(t.Context(), store, "key", "value"))
			for _, value := range []string{"1", "2", "3"} {
				require.NoError(t, w.Set(t.Context(), store, "counter", value))
			}
			require.Error(t, w.Set(t.Context(), timeoutStore{store}, "counter", "4"))
			require.Error(t, w.Set(t.Context(), timeoutStore{store}, "unacknowledged", "value"))
			store[tc.key] = command.Some([]byte(tc.value))
			if tc.value == "" {
				delete(store, tc.key)
			}

			entries := map[string]string{}
			for key, value := range store {
				entries[key] = string(value.Bytes)
			}
			result := w.Compare(entries)
			require.Len(t, result.Lost, tc.lost)
			require.Len(t, result.Found, 4-tc.lost)
			require.Len(t, result.Unexpected, tc.unexpected)
			lost, err := w.Lost(t.Context(), store)
			require.NoError(t, err)
			require.Equal(t, result.Lost, lost)
		})
	}
}
