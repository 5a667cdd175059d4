package load

import (
	"bytes"
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// memory is an in-memory Store with optional faults.
type memory struct {
	mu      sync.Mutex
	values  map[string][]byte
	forgets bool                                // acknowledge updates without applying them
	spoil   func([]client.Entry) []client.Entry // modifies the results of reads
}

func (m *memory) Close() error { return nil }

func (m *memory) Set(ctx context.Context, key string, value []byte) error {
	return m.SetAll(ctx, []client.Entry{{Key: key, Value: value}})
}

func (m *memory) SetAll(_ context.Context, entries []client.Entry) error {
	defer runtime.Gosched()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range entries {
		if !m.forgets {
			m.values[e.Key] = bytes.Clone(e.Value)
		}
	}
	return nil
}

func (m *memory) Get(ctx context.Context, key string) ([]byte, error) {
	if entries, _ := m.Between(ctx, key, key); len(entries) > 0 {
		return entries[0].Value, nil
	}
	return nil, client.ErrNotFound
}

func (m *memory) Between(_ context.Context, first, last string) (entries []client.Entry, _ error) {
	defer runtime.Gosched()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range slices.Sorted(maps.Keys(m.values)) {
		if first <= k && k <= last {
			entries = append(entries, client.Entry{Key: k, Value: bytes.Clone(m.values[k])})
		}
	}
	if m.spoil != nil {
		entries = m.spoil(entries)
	}
	return entries, nil
}

func filled(t *testing.T) (*Data, *memory) {
	d, m := NewData("p/", 23, 21), &memory{values: map[string][]byte{}}
	require.NoError(t, d.Fill(t.Context(), m, time.Hour))
	return d, m
}

// drive runs a load until it fails or has had 1,000 responses, and returns its error.
func drive(t *testing.T, d *Data, kind Kind, s Store) error {
	run := d.Start(t.Context(), Load{Kind: kind, Clients: 4, Batch: 5, Timeout: time.Hour}, s)
	for run.Total() < 1000 && run.Wait(t.Context(), time.Millisecond) {
	}
	return run.Stop()
}

func TestACorrectStorePasses(t *testing.T) {
	d, m := filled(t)
	for _, kind := range []Kind{Updates, Reads, Mixed, Sequences, Ranges} {
		require.NoError(t, drive(t, d, kind, m), kind)
	}
	require.NoError(t, d.Verify(t.Context(), m, time.Hour))
	require.Len(t, m.values, 23)
}

func TestLostUpdatesAreNoticed(t *testing.T) {
	d, m := filled(t)
	m.forgets = true
	require.NoError(t, drive(t, d, Updates, m))
	require.ErrorContains(t, d.Verify(t.Context(), m, time.Hour), "was acknowledged before")
	require.ErrorContains(t, drive(t, d, Reads, m), "was acknowledged before")
}

func TestIncorrectResponsesAreDetected(t *testing.T) {
	for words, spoil := range map[string]func(e []client.Entry) []client.Entry{
		"never written":         func(e []client.Entry) []client.Entry { e[0].Value[20]++; return e },
		"value of 20 bytes":     func(e []client.Entry) []client.Entry { e[0].Value = e[0].Value[:20]; return e },
		"is missing|returned 4": func(e []client.Entry) []client.Entry { return e[1:] },
	} {
		for _, kind := range []Kind{Reads, Ranges} {
			d, m := filled(t)
			m.spoil = spoil
			err := drive(t, d, kind, m)
			require.ErrorIs(t, err, ErrWrong, "%s, %s", words, kind)
			require.Regexp(t, words, err.Error())
		}
	}
}

// silent is a Store that never responds to Set.
type silent struct{ Store }

func (silent) Set(ctx context.Context, _ string, _ []byte) error {
	<-ctx.Done()
	return client.ErrOutcomeUnknown
}

func TestASilentStoreEndsTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, m := filled(t)
		require.ErrorContains(t, drive(t, d, Updates, silent{m}), "no request succeeded for 1h")
		require.NoError(t, d.Verify(t.Context(), m, time.Hour), "an unacknowledged update may be missing")
	})
}

func TestCheckValueAcceptsOnlyWrittenValues(t *testing.T) {
	d, m := filled(t)
	first, second := d.keys[0].name, d.keys[1].name
	old := m.values[first]
	require.NoError(t, d.Fill(t.Context(), m, time.Hour))
	require.NoError(t, d.CheckValue(first, old))
	require.NoError(t, d.CheckValue(first, m.values[first]))
	require.ErrorIs(t, d.CheckValue(second, old), ErrWrong)
	require.ErrorIs(t, d.CheckValue("unknown", old), ErrWrong)
}
