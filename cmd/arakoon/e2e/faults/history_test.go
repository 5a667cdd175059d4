//go:build e2e

package faults

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	// pairsPerRound is the number of pairs of shared keys in each round.
	pairsPerRound = 12
	// searchLimit is the number of steps after which porcupine gives up, which fails the test.
	searchLimit = 10_000_000
)

// history records the operations on the shared keys of one round. The keys come in pairs, and no
// operation spans two pairs, so porcupine can check each pair separately. A history is safe for
// concurrent use.
type history struct {
	round int
	start time.Time

	mu  sync.Mutex
	ops []model.Op
}

// keys returns the two keys of a pair.
func (h *history) keys(pair int) []string {
	prefix := fmt.Sprintf("round%d/%d/", h.round, pair)
	return []string{prefix + "a", prefix + "b"}
}

// randomPair returns the keys of a random pair, in random order.
func (h *history) randomPair(rng *rand.Rand) []string {
	keys := h.keys(rng.IntN(pairsPerRound))
	if rng.IntN(2) == 0 {
		slices.Reverse(keys)
	}
	return keys
}

// now returns a timestamp for model.Op.
func (h *history) now() int64 { return int64(time.Since(h.start)) }

// record adds an operation that has just returned.
func (h *history) record(op model.Op) {
	op.Return = h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, op)
}

// recordUpdate records an update, unless err shows that it was not executed.
func (h *history) recordUpdate(clientID int, call int64, update command.Update, result command.Option, err error) {
	op := model.Op{Client: clientID, Call: call, Update: update, Result: command.Result{Option: result}}
	switch failure := storeError(err); {
	case err == nil:
	case failure != nil:
		op.Result = command.Failed(failure.Code, failure.Message)
	case notExecuted(err):
		return
	default:
		op.Unknown = true
	}
	h.record(op)
}

// recordQuery records a read, unless err shows that the store did not respond to it.
func (h *history) recordQuery(clientID int, call int64, query command.Query, result command.QueryResult, err error) {
	if failure := storeError(err); failure != nil {
		result = command.Refused(failure.Code, failure.Message)
	} else if err != nil {
		return
	}
	h.record(model.Op{Client: clientID, Call: call, Query: query, Response: result})
}

// requireLinearizable checks the history and returns the number of operations checked. If the
// check fails, it writes porcupine's visualization into dir.
func (h *history) requireLinearizable(t *testing.T, dir string) int {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	report := model.Check(h.ops, searchLimit)
	if err := report.Err(); err != nil {
		path := filepath.Join(dir, "violation.html")
		t.Errorf("round %d (visualized in %s): %v", h.round, path, err)
		var page bytes.Buffer
		require.NoError(t, report.Visualize(&page))
		require.NoError(t, os.WriteFile(path, page.Bytes(), 0o644))
		t.FailNow()
	}
	return report.Operations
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

// notExecuted reports whether err guarantees that the operation was not executed.
func notExecuted(err error) bool {
	_, ok := errors.AsType[*client.Error](err)
	return ok && (client.Retryable(err) || errors.Is(err, client.ErrTLS))
}
