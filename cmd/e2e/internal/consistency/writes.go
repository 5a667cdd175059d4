package consistency

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// Write is one recorded call of [Writes.Set].
type Write struct {
	Key, Value string
	Sent       time.Time
}

// Writes records updates whose keys and values the test chooses, and compares them with the final
// content of a store. The zero value is ready for use. It is safe for concurrent use.
type Writes struct {
	Acks Acks

	mu    sync.Mutex
	sent  []Write
	acked []int // the indexes in sent of the acknowledged writes
}

// Set sends an update to the store and records it. It returns the error of the store. Updates of the
// same key must have different values, and must be sent one after the other.
func (w *Writes) Set(ctx context.Context, store Store, key, value string) error {
	sent := time.Now()
	w.mu.Lock()
	index := len(w.sent)
	w.sent = append(w.sent, Write{Key: key, Value: value, Sent: sent})
	w.mu.Unlock()
	if err := store.Set(ctx, key, []byte(value)); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = append(w.acked, index)
	w.Acks.Record(sent)
	return nil
}

// Comparison is the result of [Writes.Compare].
type Comparison struct {
	Found      []Write           // acknowledged writes that the entries reflect
	Lost       []Write           // acknowledged writes that they do not reflect
	Unexpected map[string]string // entries that were never sent
}

// Compare looks up every acknowledged write in entries. A write also counts as found if a later one
// has overwritten it. Writes that were not acknowledged may be present or absent.
func (w *Writes) Compare(entries map[string]string) Comparison {
	w.mu.Lock()
	defer w.mu.Unlock()
	result := Comparison{Unexpected: maps.Clone(entries)}
	stored := map[string]int{} // for each key, the index of the write whose value it has
	for i, write := range w.sent {
		if value, ok := entries[write.Key]; ok && value == write.Value {
			stored[write.Key] = i
			delete(result.Unexpected, write.Key)
		}
	}
	for _, i := range w.acked {
		write := w.sent[i]
		if latest, ok := stored[write.Key]; ok && latest >= i {
			result.Found = append(result.Found, write)
		} else {
			result.Lost = append(result.Lost, write)
		}
	}
	return result
}

// Lost reads the acknowledged writes back, and returns those that the store does not reflect. No
// write may be in flight.
func (w *Writes) Lost(ctx context.Context, store Store) ([]Write, error) {
	const keysPerRead = 1000
	var keys []string
	w.mu.Lock()
	for _, i := range w.acked {
		keys = append(keys, w.sent[i].Key)
	}
	w.mu.Unlock()
	entries := map[string]string{}
	for chunk := range slices.Chunk(keys, keysPerRead) {
		values, err := store.MultiGetOption(ctx, chunk)
		if err != nil {
			return nil, err
		}
		for i, value := range values {
			if value.Some {
				entries[chunk[i]] = string(value.Bytes)
			}
		}
	}
	return w.Compare(entries).Lost, nil
}
