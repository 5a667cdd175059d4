package consistency

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// pairs is the number of pairs of keys in a history.
	pairs = 12
	// searchLimit is the number of steps after which porcupine gives up, which fails the test.
	searchLimit = 10_000_000
)

// History records the operations on the keys below one prefix. The keys come in pairs, and no
// operation spans two pairs, so porcupine can check each pair separately. A History is safe for
// concurrent use.
type History struct {
	prefix string
	start  time.Time
	// values counts the written values, so that each one is unique.
	values atomic.Int64

	mu  sync.Mutex
	ops []model.Op
}

// newHistory returns an empty history. No key below prefix may exist yet.
func newHistory(prefix string) *History { return &History{prefix: prefix, start: time.Now()} }

// Prefix returns the common prefix of the history's keys.
func (h *History) Prefix() string { return h.prefix }

// keys returns the two keys of a pair.
func (h *History) keys(pair int) []string {
	prefix := fmt.Sprintf("%s%d/", h.prefix, pair)
	return []string{prefix + "a", prefix + "b"}
}

// RandomPair returns the keys of a random pair, in random order.
func (h *History) RandomPair(rng *rand.Rand) []string {
	keys := h.keys(rng.IntN(pairs))
	if rng.IntN(2) == 0 {
		slices.Reverse(keys)
	}
	return keys
}

// Now returns a timestamp for model.Op.
func (h *History) Now() int64 { return int64(time.Since(h.start)) }

// Record adds an operation that has just returned.
func (h *History) Record(op model.Op) {
	op.Return = h.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, op)
}

// recordUpdate records an update, unless err shows that it was not executed.
func (h *History) recordUpdate(clientID int, call int64, update command.Update, result command.Option, err error) {
	op := model.Op{Client: clientID, Call: call, Update: update, Result: command.Result{Option: result}}
	switch failure := storeError(err); {
	case err == nil:
	case failure != nil:
		op.Result = command.Failed(failure.Code, failure.Message)
	case NotExecuted(err):
		return
	default:
		op.Unknown = true
	}
	h.Record(op)
}

// recordQuery records a read, unless err shows that the store did not respond to it.
func (h *History) recordQuery(clientID int, call int64, query command.Query, result command.QueryResult, err error) {
	if failure := storeError(err); failure != nil {
		result = command.Refused(failure.Code, failure.Message)
	} else if err != nil {
		return
	}
	h.Record(model.Op{Client: clientID, Call: call, Query: query, Response: result})
}

// update sends a random update to the store and records it. It returns the error of the store.
func (h *History) update(ctx context.Context, store Store, clientID int, rng *rand.Rand) error {
	keys := h.RandomPair(rng)
	a, b := keys[0], keys[1]
	value := h.uniqueValue(clientID)
	call := h.Now()

	var update command.Update
	var err error
	result := command.None
	switch rng.IntN(6) {
	case 0:
		update = command.Delete{Key: a}
		err = store.Delete(ctx, a)
	case 1:
		update = command.TestAndSet{Key: a, Wanted: command.Some(value)}
		result, err = store.TestAndSet(ctx, a, command.None, command.Some(value))
	case 2:
		second := h.uniqueValue(clientID)
		update = command.Sequence{Updates: []command.Update{
			command.AssertExists{Key: a},
			command.Set{Key: a, Value: value},
			command.Set{Key: b, Value: second},
		}}
		err = store.SetBoth(ctx, command.Set{Key: a, Value: value}, command.Set{Key: b, Value: second})
	default:
		update = command.Set{Key: a, Value: value}
		err = store.Set(ctx, a, value)
	}
	h.recordUpdate(clientID, call, update, result, err)
	return err
}

func (h *History) uniqueValue(clientID int) []byte {
	return fmt.Appendf(nil, "c%d.%d", clientID, h.values.Add(1))
}

// read sends a random read to the store and records it. It returns the error of the store.
func (h *History) read(ctx context.Context, store Store, clientID int, rng *rand.Rand) error {
	keys := h.RandomPair(rng)
	if rng.IntN(4) == 0 {
		return h.readPair(ctx, store, clientID, keys)
	}
	call := h.Now()
	value, err := store.Get(ctx, keys[0])
	h.recordQuery(clientID, call, command.Get{Key: keys[0]}, command.QueryResult{Value: value}, err)
	return err
}

// ReadAll reads every key and records the results. After the last update, this reveals lost updates
// that no client happened to notice.
func (h *History) ReadAll(ctx context.Context, store Store) error {
	for pair := range pairs {
		if err := h.readPair(ctx, store, -1, h.keys(pair)); err != nil {
			return err
		}
	}
	return nil
}

func (h *History) readPair(ctx context.Context, store Store, clientID int, keys []string) error {
	call := h.Now()
	values, err := store.MultiGetOption(ctx, keys)
	h.recordQuery(clientID, call, command.MultiGetOption{Keys: keys}, command.QueryResult{Options: values}, err)
	return err
}

// Check checks that the history is linearizable, and returns the number of operations checked. No
// operation may be in flight. If the check fails, it writes porcupine's visualization into dir, and
// returns an error that wraps [ErrNotLinearizable].
func (h *History) Check(dir string) (operations int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	report := model.Check(h.ops, searchLimit)
	if report.Err() == nil {
		return report.Operations, nil
	}
	path := filepath.Join(dir, "violation.html")
	violation := fmt.Errorf("%w for the keys below %s (visualized in %s): %w", ErrNotLinearizable, h.prefix, path, report.Err())
	var page bytes.Buffer
	if err := report.Visualize(&page); err != nil {
		return 0, errors.Join(violation, err)
	}
	return 0, errors.Join(violation, os.WriteFile(path, page.Bytes(), 0o644))
}

// storeError returns the client error in err if it is the regular result of an executed operation,
// such as a missing key. Otherwise it returns nil.
func storeError(err error) *client.Error {
	e, ok := errors.AsType[*client.Error](err)
	if ok && (errors.Is(e.Err, client.ErrNotFound) || errors.Is(e.Err, client.ErrAssertionFailed)) {
		return e
	}
	return nil
}

// NotExecuted reports whether err guarantees that the operation was not executed.
func NotExecuted(err error) bool {
	_, ok := errors.AsType[*client.Error](err)
	return ok && (client.Retryable(err) || errors.Is(err, client.ErrTLS))
}
