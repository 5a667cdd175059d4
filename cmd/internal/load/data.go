package load

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sort"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// ErrWrong indicates that a read returned a result that a correct store could not have returned.
var ErrWrong = errors.New("incorrect response")

const (
	// KeyBytes is the length of a key without its prefix.
	KeyBytes = 16
	// MinValueBytes is the minimum size of a value, because each value starts with an 8-byte
	// version number.
	MinValueBytes = 8
)

// Data is a set of test keys that tracks the writes to each key, so that reads can be verified.
// Each value consists of a version number followed by bytes derived from the key and the version.
// Only one client writes a key at a time, so its versions increase.
//
// A read must return a version that is at least the last one acknowledged before the read, and at
// most the last one sent.
type Data struct {
	keys       []key // in ascending order
	valueBytes int
}

type key struct {
	name               string
	sent, acknowledged atomic.Uint64 // latest version sent and acknowledged (the first is 1)
	// doubtful is set once an update of the key has failed. That update may still take effect and
	// overwrite a later version, so stale reads of the key can no longer be detected.
	doubtful atomic.Bool
}

// NewData returns a Data with the given number of keys. Each key consists of the prefix and of
// hexadecimal digits that are spread evenly, like hashes. Values have valueBytes bytes, which must
// be at least MinValueBytes.
func NewData(prefix string, keys, valueBytes int) *Data {
	d := &Data{keys: make([]key, keys), valueBytes: valueBytes}
	step := math.MaxUint64 / uint64(keys)
	for i := range d.keys {
		d.keys[i].name = fmt.Sprintf("%s%0*x", prefix, KeyBytes, uint64(i)*step)
	}
	return d
}

// appendValue appends to b the value that key number i has at the given version. The value is
// incompressible.
func (d *Data) appendValue(b []byte, i int, version uint64) []byte {
	end := len(b) + d.valueBytes
	b = binary.LittleEndian.AppendUint64(b, version)
	for x := uint64(i)<<32 ^ version; len(b) < end; {
		x = (x ^ x>>29 + 1) * 0x9e3779b97f4a7c15
		b = binary.LittleEndian.AppendUint64(b, x^x>>32)
	}
	return b[:end]
}

// verify checks a value that was read from key number i. oldest is the last version that was
// acknowledged when the read began. scratch is a temporary buffer, which should be eight bytes
// larger than a value.
func (d *Data) verify(i int, oldest uint64, value, scratch []byte) error {
	k := &d.keys[i]
	if len(value) != d.valueBytes {
		return fmt.Errorf("%w: key %q has a value of %d bytes, expected %d bytes", ErrWrong, k.name, len(value), d.valueBytes)
	}
	version := binary.LittleEndian.Uint64(value)
	if version > k.sent.Load() || !bytes.Equal(value, d.appendValue(scratch[:0], i, version)) {
		return fmt.Errorf("%w: key %q has a value that was never written to it", ErrWrong, k.name)
	}
	if version < oldest && !k.doubtful.Load() {
		return fmt.Errorf("%w: key %q has version %d, but version %d was acknowledged before the read", ErrWrong, k.name, version, oldest)
	}
	return nil
}

// CheckValue returns an error that wraps ErrWrong unless value has been written to the named key
// at some time. It is meant for values that may be old, such as those in watch events.
func (d *Data) CheckValue(name string, value []byte) error {
	i := sort.Search(len(d.keys), func(i int) bool { return d.keys[i].name >= name })
	if i == len(d.keys) || d.keys[i].name != name {
		return fmt.Errorf("%w: key %q was never written", ErrWrong, name)
	}
	return d.verify(i, 0, value, make([]byte, 0, d.valueBytes+8))
}

// Start starts a closed-loop load whose clients are spread evenly over the stores. It returns when
// every client has finished its first request, and so has a connection, or when ctx ends. The
// clients run until [Run.Stop] is called, even if ctx ends.
//
// An update whose outcome is unknown, for example because the master changed, is counted as
// failed. Any other error ends the load.
func (d *Data) Start(ctx context.Context, l Load, stores ...Store) *Run {
	clients := make([]Requester, l.Clients)
	for i := range clients {
		clients[i] = d.newWorker(l, stores[i%len(stores)], i)
	}
	return StartAndWait(ctx, clients, l.Timeout)
}

// StartAndWait is like [Data.Start] for any clients. The load fails if no request succeeds for the
// duration of timeout.
func StartAndWait(ctx context.Context, clients []Requester, timeout time.Duration) *Run {
	run := Start(context.WithoutCancel(ctx), NewRecorder(), clients)
	go run.abortOnStall(timeout)
	run.waitStarted(ctx)
	run.Take()
	return run
}

// Fill writes every key once. It always waits for the updates in flight, even after an error or
// cancellation. The timeout applies to each update.
func (d *Data) Fill(ctx context.Context, s Store, timeout time.Duration) error {
	return d.inParts(ctx, s, timeout, func(ctx context.Context, w *worker, first, n int) error {
		for i := range n {
			w.indexes = append(w.indexes, first+i)
		}
		return w.write(ctx, w.indexes)
	})
}

// Verify reads every key once. It returns an error that wraps ErrWrong if an update was lost.
func (d *Data) Verify(ctx context.Context, s Store, timeout time.Duration) error {
	return d.inParts(ctx, s, timeout, func(ctx context.Context, w *worker, first, n int) error {
		return w.between(ctx, first, n)
	})
}

// inParts splits the keys into batches of consecutive keys and calls do concurrently for each
// batch. A batch is small enough for a single request.
func (d *Data) inParts(ctx context.Context, s Store, timeout time.Duration, do func(ctx context.Context, w *worker, first, n int) error) error {
	const (
		partKeys    = 100
		partBytes   = 1 << 20
		concurrency = 8
	)
	size := max(1, min(partKeys, partBytes/d.valueBytes))
	parts, partsCtx := errgroup.WithContext(ctx)
	parts.SetLimit(concurrency)
	for first := 0; first < len(d.keys) && partsCtx.Err() == nil; first += size {
		parts.Go(func() error {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
			defer cancel()
			return do(ctx, d.newWorker(Load{Kind: Sequences}, s, 0), first, min(size, len(d.keys)-first))
		})
	}
	if err := parts.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
