//go:build e2e && linux

package watch

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// In round R, a writer sends four updates, which make five changes below its prefix. The number of
// a change is R*changesPerRound plus its step.
//
//	Update                                     Changes
//	set                                        set s/R
//	test-and-set whose test fails              none
//	user function "finish" of watchnode        set f to R, delete s/R
//	sequence: set t/R, delete the prefix t/    delete the prefix t/, set t/R
const (
	stepSet = iota
	stepFunctionSet
	stepFunctionDelete
	stepSequenceDeletePrefix
	stepSequenceSet
	changesPerRound
)

const (
	// firstChange is the number of a writer's first change, which is the last one of round 0.
	firstChange = stepSequenceSet
	// rootPrefix is the common prefix of all writers.
	rootPrefix = "w/"
	// writeInterval is the time between two updates of a writer.
	writeInterval = 20 * time.Millisecond
)

// changeID identifies a change by its writer and its position in that writer's sequence.
type changeID struct{ writer, number int }

// steps maps the kind of a change and the first element of its key below the prefix to its step.
var steps = map[string]int{
	"set s":    stepSet,
	"set f":    stepFunctionSet,
	"delete s": stepFunctionDelete,
	"set t":    stepSequenceSet,
}

// identify returns the ID of changes[0], or false if no writer makes such a change.
func identify(changes []client.Change) (changeID, bool) {
	change := changes[0]
	if change.Kind == client.ChangeDeletePrefix && len(changes) > 1 {
		// The prefix does not contain the round, but the key of the next change does.
		id, ok := identify(changes[1:2])
		id.number += stepSequenceDeletePrefix - stepSequenceSet
		return id, ok && strings.HasPrefix(changes[1].Key, change.Key)
	}
	// The key is w/WRITER/NAME/ROUND, or it is w/WRITER/f and the value is the round.
	parts := append(strings.Split(change.Key, "/"), string(change.Value))
	if len(parts) < 4 {
		return changeID{}, false
	}
	writer, writerErr := strconv.Atoi(parts[1])
	round, roundErr := strconv.Atoi(parts[3])
	step, ok := steps[change.Kind.String()+" "+parts[2]]
	return changeID{writer, round*changesPerRound + step}, ok && writerErr == nil && roundErr == nil
}

// writer sends updates one after the other, and records when each change was acknowledged.
type writer struct {
	client *client.Client
	prefix string
	ticker *time.Ticker

	mu      sync.Mutex
	ackedAt []time.Time // indexed by the number of the change
}

func newWriter(c *client.Client, id int) *writer {
	return &writer{
		client:  c,
		prefix:  fmt.Sprintf("%s%d/", rootPrefix, id),
		ticker:  time.NewTicker(writeInterval),
		ackedAt: make([]time.Time, firstChange),
	}
}

// update is an update of a writer, together with the means to find out whether it was applied.
type update struct {
	send       func() error
	key, value string // the key below the writer's prefix has this value once the update is applied
	changes    int
}

func (w *writer) writeFirstChange(ctx context.Context) error {
	return w.applyOnce(ctx, update{key: "t/0", value: "0", changes: 1, send: func() error {
		return w.client.Set(ctx, w.prefix+"t/0", []byte("0"))
	}})
}

// run writes complete rounds until stop is closed.
func (w *writer) run(ctx context.Context, stop <-chan struct{}) error {
	for round := 1; ; round++ {
		select {
		case <-stop:
			return nil
		default:
		}
		for _, u := range w.updates(ctx, strconv.Itoa(round)) {
			if err := w.applyOnce(ctx, u); err != nil {
				return fmt.Errorf("writer of %s, round %d: %w", w.prefix, round, err)
			}
		}
	}
}

func (w *writer) updates(ctx context.Context, round string) []update {
	return []update{
		{key: "s/" + round, value: round, changes: 1, send: func() error {
			return w.client.Set(ctx, w.prefix+"s/"+round, []byte(round))
		}},
		{key: "f", value: "refused", changes: 0, send: func() error {
			_, err := w.client.TestAndSet(ctx, w.prefix+"f", command.Some([]byte("never")), command.Some([]byte("refused")))
			return err
		}},
		{key: "f", value: round, changes: 2, send: func() error {
			_, err := w.client.UserFunction(ctx, "finish", command.Some([]byte(w.prefix+" "+round)))
			return err
		}},
		{key: "t/" + round, value: round, changes: 2, send: func() error {
			return w.client.Apply(ctx, client.NewSequence().Set(w.prefix+"t/"+round, []byte(round)).DeletePrefix(w.prefix+"t/"))
		}},
	}
}

// applyOnce applies an update exactly once. An unknown outcome means that the master was killed.
// A read from the next master then shows whether the update must be sent again.
func (w *writer) applyOnce(ctx context.Context, u update) error {
	<-w.ticker.C
	err := u.send()
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		var value []byte
		value, err = w.client.Get(ctx, w.prefix+u.key)
		if errors.Is(err, client.ErrNotFound) || (err == nil && string(value) != u.value) {
			err = u.send()
		}
	}
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for range u.changes {
		w.ackedAt = append(w.ackedAt, time.Now())
	}
	return nil
}

// sinceAck returns the time since a change was acknowledged, or 0 if it has not been yet.
func (w *writer) sinceAck(number int) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if number >= len(w.ackedAt) {
		return 0
	}
	return time.Since(w.ackedAt[number])
}

// nextChange returns the number of the first change that has not been acknowledged.
func (w *writer) nextChange() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.ackedAt)
}
