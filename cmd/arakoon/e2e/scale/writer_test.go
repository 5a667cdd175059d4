//go:build e2e

package scale

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// counterEvery is the interval, in updates, at which a writer overwrites its counter.
const counterEvery = 4

// writer sends numbered updates one after the other, and records which were acknowledged. Most
// updates create a new key. The others overwrite the writer's counter with their own number.
type writer struct {
	id    int
	acked []bool // has an element for each update that was sent
}

// update returns the key and the value of update number n.
func (w *writer) update(n int) (key, value string) {
	if n%counterEvery == 0 {
		return fmt.Sprintf("counter/%d", w.id), strconv.Itoa(n)
	}
	return fmt.Sprintf("key/%d/%d", w.id, n), fmt.Sprintf("%d of %d", n, w.id)
}

// run writes until ctx ends or no master can be found. It reconnects after any other error.
func (w *writer) run(ctx context.Context, router *load.Router, clusterID string, recorder *load.Recorder) {
	for {
		address, err := router.Address(ctx)
		if err != nil {
			return
		}
		if conn, err := load.Dial(ctx, router.Dialer, address, clusterID); err == nil {
			w.writeUntilError(ctx, conn, recorder)
		}
		router.Lost(address)
		if harness.Sleep(ctx, 5*time.Millisecond) != nil {
			return
		}
	}
}

func (w *writer) writeUntilError(ctx context.Context, conn *load.Conn, recorder *load.Recorder) {
	defer conn.Close()
	stop := context.AfterFunc(ctx, conn.Close)
	defer stop()
	for {
		n := len(w.acked)
		key, value := w.update(n)
		w.acked = append(w.acked, false)
		start := time.Now()
		if err := conn.Send(wire.AppendUpdate(nil, command.Set{Key: key, Value: []byte(value)})); err != nil {
			return
		}
		if err := conn.Receive(load.Unit); err != nil {
			return
		}
		w.acked[n] = true
		recorder.Ack(w.id, time.Since(start))
	}
}

// auditResult compares the content of a store with the updates of the writers.
type auditResult struct {
	found      int               // number of acknowledged updates that the store reflects
	missing    []string          // acknowledged updates that it does not reflect
	unexpected map[string]string // entries that no writer sent
}

// audit looks up every acknowledged update in entries. An update of a counter also counts as found
// if a later one has overwritten it. Updates that were not acknowledged may be present or absent.
func audit(writers []*writer, entries map[string]string) auditResult {
	result := auditResult{unexpected: maps.Clone(entries)}
	for _, w := range writers {
		counterKey, _ := w.update(0)
		counter, err := strconv.Atoi(entries[counterKey])
		if err != nil {
			counter = -1
		}
		for n, acked := range w.acked {
			key, value := w.update(n)
			stored := entries[key] == value
			if stored {
				delete(result.unexpected, key)
			}
			overwritten := key == counterKey && n < counter
			switch {
			case !acked:
			case stored || overwritten:
				result.found++
			default:
				result.missing = append(result.missing, key+"="+value)
			}
		}
	}
	return result
}

func TestAuditFindsMissingAndUnexpectedEntries(t *testing.T) {
	// The last update of each writer was not acknowledged.
	writers := []*writer{
		{id: 0, acked: []bool{true, true, true, true, true, true, true, true, true, false}},
		{id: 1, acked: []bool{true, true, false}},
	}
	const acknowledged = 11
	for _, tc := range []struct {
		name                string
		key, value          string // an empty value deletes the key
		missing, unexpected int
	}{
		{name: "all updates are present"},
		{name: "an unacknowledged update is absent", key: "key/1/2"},
		{name: "a key is absent", key: "key/0/7", missing: 1},
		{name: "a key has a wrong value", key: "key/0/7", value: "x", missing: 1, unexpected: 1},
		{name: "a counter is absent", key: "counter/0", missing: 3},
		{name: "a counter is stale", key: "counter/0", value: "4", missing: 1},
		{name: "a counter was never written", key: "counter/0", value: "12", unexpected: 1},
		{name: "a key was never written", key: "key/7/7", value: "x", unexpected: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			entries := map[string]string{}
			for _, w := range writers {
				for n := range w.acked {
					key, value := w.update(n)
					entries[key] = value
				}
			}
			entries[tc.key] = tc.value
			if tc.value == "" {
				delete(entries, tc.key)
			}
			result := audit(writers, entries)
			require.Len(t, result.missing, tc.missing)
			require.Len(t, result.unexpected, tc.unexpected)
			require.Equal(t, acknowledged-tc.missing, result.found)
		})
	}
}
