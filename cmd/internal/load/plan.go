package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Plan holds the parameters of "arakoon cluster bench". The benchmark creates a set of keys, runs each
// workload on them while verifying the responses, and then removes the keys.
type Plan struct {
	Kinds            []Kind
	Clients, Batch   int
	Keys, ValueBytes int
	Separate         bool          // gives each client its own connection
	Prefix           string        // the prefix of all keys, to which a random part is appended
	Duration         time.Duration // how long each workload runs
	Timeout          time.Duration // a load fails if no request succeeds for this long
	Progress         func(line string)
}

// Result holds the measurements of one workload.
type Result struct {
	Kind Kind
	Window
}

// Upper limits on the benchmark parameters.
const (
	maxClients = 1000
	// maxSeparate is the maximum number of clients when each has its own connections. A client
	// opens two connections and a node accepts 1,024, so this leaves half for other users.
	maxSeparate    = 256
	maxKeys        = 1_000_000
	maxPrefixBytes = 256
	maxDataBytes   = 1 << 30
	maxFlightBytes = 256 << 20 // limit on the total size of requests and responses in flight
)

// Check validates the Plan. Its errors name the flags of the command.
func (p *Plan) Check() error {
	for _, k := range p.Kinds {
		if !slices.Contains([]Kind{Updates, Reads, Mixed, Sequences, Ranges}, k) {
			return fmt.Errorf("unknown load %q: use updates, reads, mixed, sequences or ranges", k)
		}
	}
	for _, f := range []struct {
		name            string
		value, min, max int
	}{
		{"clients", p.Clients, 1, maxClients}, {"keys", p.Keys, 1, maxKeys}, {"batch", p.Batch, 1, command.MaxSteps},
		{"value-bytes", p.ValueBytes, MinValueBytes, command.MaxValueBytes - 1},
	} {
		if f.value < f.min || f.value > f.max {
			return fmt.Errorf("--%s %d: must be between %d and %d", f.name, f.value, f.min, f.max)
		}
	}
	switch {
	case p.Duration <= 0:
		return fmt.Errorf("--duration %v: must be positive", p.Duration)
	case p.Separate && p.Clients > maxSeparate:
		return fmt.Errorf("--separate allows at most %d clients, because more would evict other connections", maxSeparate)
	case len(p.Prefix) > maxPrefixBytes:
		return fmt.Errorf("--prefix must not be longer than %d bytes", maxPrefixBytes)
	}
	return p.checkSizes()
}

func (p *Plan) checkSizes() error {
	const overhead = 64 // bytes per entry in addition to the prefix and the value
	entry := int64(len(p.Prefix) + p.ValueBytes + overhead)
	clients := int64(p.Clients)
	batch := int64(1)
	needed := clients
	if slices.Contains(p.Kinds, Ranges) {
		batch = int64(p.Batch)
		needed = max(clients, batch)
	}
	if slices.Contains(p.Kinds, Sequences) {
		batch = int64(p.Batch)
		needed = clients * batch
	}
	switch {
	case int64(p.Keys) < needed:
		return fmt.Errorf("--keys %d is too low: the given --clients and --batch require at least %d keys", p.Keys, needed)
	case int64(p.Keys)*entry > maxDataBytes:
		return fmt.Errorf("the benchmark data would exceed %d MiB: lower --keys or --value-bytes", maxDataBytes>>20)
	case batch*entry > command.MaxUpdateBytes:
		return fmt.Errorf("a batch would exceed %d MiB: lower --batch or --value-bytes", command.MaxUpdateBytes>>20)
	case clients*batch*entry > maxFlightBytes:
		return fmt.Errorf("the requests in flight would exceed %d MiB: lower --clients, --batch or --value-bytes", maxFlightBytes>>20)
	}
	return nil
}

// Execute runs the benchmark. The Plan must have passed Check. connect is called to create each
// client. After an error or cancellation, Execute returns the results measured so far. It always
// tries to remove its keys, and returns their prefix as leftover if that fails.
func (p *Plan) Execute(ctx context.Context, connect func() (*client.Client, error)) (results []Result, leftover string, err error) {
	c, err := connect()
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = c.Close() }() // a close error does not affect the result
	prefix := fmt.Sprintf("%s%016x/", p.Prefix, rand.Uint64())
	// Delete the still empty prefix to verify, before writing any keys, that the user has
	// permission to remove them afterwards.
	if err := p.remove(ctx, c, prefix); err != nil {
		return nil, "", fmt.Errorf("cannot verify permission to delete the benchmark keys (nothing was written): %w", err)
	}
	results, err = p.measureAll(ctx, NewData(prefix, p.Keys, p.ValueBytes), Arakoon{c}, connect)
	p.Progress("removing the keys")
	if failure := p.remove(context.WithoutCancel(ctx), c, prefix); failure != nil {
		return results, prefix, cmp.Or(err, failure)
	}
	return results, "", err
}

// remove deletes all keys with the prefix. It retries after a change of master, which is safe
// because the deletion is idempotent.
func (p *Plan) remove(ctx context.Context, c *client.Client, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	for {
		if _, err := c.DeletePrefix(ctx, prefix); !errors.Is(err, client.ErrOutcomeUnknown) || ctx.Err() != nil {
			return err
		}
	}
}

func (p *Plan) measureAll(ctx context.Context, d *Data, first Store, connect func() (*client.Client, error)) (results []Result, _ error) {
	stores := []Store{first}
	for p.Separate && len(stores) < p.Clients {
		c, err := connect()
		if err != nil {
			return nil, err
		}
		defer func() { _ = c.Close() }() // a close error does not affect the result
		stores = append(stores, Arakoon{c})
	}
	p.Progress(fmt.Sprintf("writing %d keys", p.Keys))
	if err := d.Fill(ctx, first, p.Timeout); err != nil {
		return nil, err
	}
	for _, kind := range p.Kinds {
		r, err := p.measure(ctx, d, kind, stores)
		if r.Acked > 0 {
			results = append(results, r)
		}
		if err != nil {
			return results, err
		}
	}
	p.Progress("verifying all keys")
	return results, d.Verify(ctx, first, p.Timeout)
}

func (p *Plan) measure(ctx context.Context, d *Data, kind Kind, stores []Store) (Result, error) {
	const step = 500 * time.Millisecond
	run := d.Start(ctx, Load{Kind: kind, Clients: p.Clients, Batch: p.Batch, Timeout: p.Timeout}, stores...)
	began := time.Now()
	before := run.Total()
	for left := p.Duration; left > 0 && run.Wait(ctx, min(left, step)); left = p.Duration - time.Since(began) {
		took := time.Since(began).Seconds()
		p.Progress(fmt.Sprintf("%s: %.0f of %.0f s, %.0f per second", kind, took, p.Duration.Seconds(), float64(run.Total()-before)/took))
	}
	// Wait for at least one successful response, because the result would otherwise be meaningless.
	for run.Total() == before && run.Wait(ctx, time.Millisecond) {
	}
	r := Result{Kind: kind, Window: run.Take()}
	return r, cmp.Or(run.Stop(), ctx.Err())
}
