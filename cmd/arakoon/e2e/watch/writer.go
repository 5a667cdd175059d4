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

// In its round r a writer makes five changes below its prefix, which have the numbers 5r to 5r+4:
//
//	a set                                       set s/r
//	a test-and-set that is refused              none
//	a user function                             set f to r, delete s/r
//	a sequence: set t/r, delete the prefix t/   delete-prefix t/, set t/r
//
// It begins with the last change of round 0.
const (
	changesPerRound = 5
	firstChange     = 4
)

const (
	allWriters     = "w/"
	finishFunction = "finish"
)

// finish is the user function. Its argument is "PREFIX ROUND".
func finish(tx command.Tx, arg command.Option) (command.Option, error) {
	prefix, round, _ := strings.Cut(string(arg.Bytes), " ")
	tx.Delete(prefix + "s/" + round)
	tx.Set(prefix+"f", []byte(round))
	return command.None, nil
}

// numberOf returns the writer and the number of a set or a delete; ok is false if no writer makes it.
func numberOf(c client.Change) (writer, number int, ok bool) {
	parts := append(strings.Split(c.Key, "/"), string(c.Value))
	if len(parts) < 4 {
		return 0, 0, false
	}
	writer, writerErr := strconv.Atoi(parts[1])
	round, roundErr := strconv.Atoi(parts[3])
	step, ok := map[string]int{"set s": 0, "set f": 1, "delete s": 2, "set t": 4}[c.Kind.String()+" "+parts[2]]
	return writer, changesPerRound*round + step, ok && writerErr == nil && roundErr == nil
}

// writer makes updates one after the other, at a fixed pace.
type writer struct {
	c      *client.Client
	prefix string
	pace   *time.Ticker

	mu    sync.Mutex
	acked []time.Time // by the number of the change
}

func newWriter(c *client.Client, id int, pace time.Duration) *writer {
	return &writer{c: c, prefix: fmt.Sprint(allWriters, id, "/"), pace: time.NewTicker(pace), acked: make([]time.Time, firstChange)}
}

// begin makes the first change.
func (w *writer) begin(ctx context.Context) error {
	return w.once(ctx, "t/0", "0", 1, func() error { return w.c.Set(ctx, w.prefix+"t/0", []byte("0")) })
}

// run does rounds until stop is closed.
func (w *writer) run(ctx context.Context, stop <-chan struct{}) error {
	defer w.pace.Stop()
	for r := 1; ; r++ {
		select {
		case <-stop:
			return nil
		default:
		}
		if err := w.round(ctx, strconv.Itoa(r)); err != nil {
			return fmt.Errorf("the writer of %s: %w", w.prefix, err)
		}
	}
}

func (w *writer) round(ctx context.Context, r string) error {
	value := []byte(r)
	return errors.Join(
		w.once(ctx, "s/"+r, r, 1, func() error { return w.c.Set(ctx, w.prefix+"s/"+r, value) }),
		w.once(ctx, "f", "refused", 0, func() error {
			_, err := w.c.TestAndSet(ctx, w.prefix+"f", command.Some([]byte("never")), command.Some([]byte("refused")))
			return err
		}),
		w.once(ctx, "f", r, 2, func() error {
			_, err := w.c.UserFunction(ctx, finishFunction, command.Some([]byte(w.prefix+" "+r)))
			return err
		}),
		w.once(ctx, "t/"+r, r, 2, func() error {
			return w.c.Apply(ctx, client.NewSequence().Set(w.prefix+"t/"+r, value).DeletePrefix(w.prefix+"t/"))
		}))
}

// once has an update of so many changes executed exactly once. If its outcome is unknown its master has
// been killed, and the next one knows by the value of key whether it has happened.
func (w *writer) once(ctx context.Context, key, value string, changes int, update func() error) error {
	<-w.pace.C
	err := update()
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		var found []byte
		if found, err = w.c.Get(ctx, w.prefix+key); errors.Is(err, client.ErrNotFound) || err == nil && string(found) != value {
			err = update()
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for range changes {
		w.acked = append(w.acked, time.Now())
	}
	return err
}

// since returns for how long a change has been acknowledged; 0 if it isn't yet.
func (w *writer) since(number int) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if number >= len(w.acked) {
		return 0
	}
	return time.Since(w.acked[number])
}

// next returns the number of the first change that is not acknowledged.
func (w *writer) next() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}
