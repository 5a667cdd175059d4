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

// Plan is what "arakoon bench" is asked for: loads, one after the other, on keys that it makes and removes.
type Plan struct {
	Kinds            []Kind
	Clients, Batch   int
	Keys, ValueBytes int
	Separate         bool          // each client has a connection of its own
	Prefix           string        // of all keys; a random part follows it
	Duration         time.Duration // of each load
	Timeout          time.Duration // for which the cluster may answer nobody
	Progress         func(line string)
}

// Result is what the clients of one load have seen.
type Result struct {
	Kind Kind
	Window
}

// The bounds of a Plan.
const (
	maxClients = 1000
	// maxSeparate leaves room for others: a client has two connections, and a node takes 1,024 of all.
	maxSeparate    = 256
	maxKeys        = 1_000_000
	maxPrefixBytes = 256
	maxDataBytes   = 1 << 30
	maxFlightBytes = 256 << 20 // of all requests and answers under way
)

// Check says in the words of the command line what is wrong with the Plan.
func (p *Plan) Check() error {
	for _, k := range p.Kinds {
		if !slices.Contains([]Kind{Updates, Reads, Mixed, Sequences, Ranges}, k) {
			return fmt.Errorf("no load is called %q: there are updates, reads, mixed, sequences and ranges", k)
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
			return fmt.Errorf("--%s %d: choose from %d to %d", f.name, f.value, f.min, f.max)
		}
	}
	switch {
	case p.Duration <= 0:
		return fmt.Errorf("--duration %v: it must be positive", p.Duration)
	case p.Separate && p.Clients > maxSeparate:
		return fmt.Errorf("--separate takes %d clients at most, or they would push other connections out", maxSeparate)
	case len(p.Prefix) > maxPrefixBytes:
		return fmt.Errorf("--prefix has more than %d bytes", maxPrefixBytes)
	}
	return p.checkSizes()
}

func (p *Plan) checkSizes() error {
	const overhead = 64 // bytes of an entry beside prefix and value
	entry, clients, batch := int64(len(p.Prefix)+p.ValueBytes+overhead), int64(p.Clients), int64(1)
	needed := clients
	if slices.Contains(p.Kinds, Ranges) {
		batch, needed = int64(p.Batch), max(clients, int64(p.Batch))
	}
	if slices.Contains(p.Kinds, Sequences) {
		batch, needed = int64(p.Batch), clients*int64(p.Batch)
	}
	switch {
	case int64(p.Keys) < needed:
		return fmt.Errorf("--keys %d: these clients and batches need at least %d keys", p.Keys, needed)
	case int64(p.Keys)*entry > maxDataBytes:
		return fmt.Errorf("the keys would take more than %d MiB: lower --keys or --value-bytes", maxDataBytes>>20)
	case batch*entry > command.MaxUpdateBytes:
		return fmt.Errorf("a batch would have more than %d MiB: lower --batch or --value-bytes", command.MaxUpdateBytes>>20)
	case clients*batch*entry > maxFlightBytes:
		return fmt.Errorf("more than %d MiB would be under way: lower --clients, --batch or --value-bytes", maxFlightBytes>>20)
	}
	return nil
}

// Execute carries out a Plan that Check has passed. connect makes a new client. The results are what was measured until
// the end, an error, or the end of ctx. In each case the keys are removed; if that fails, leftover is their prefix.
func (p *Plan) Execute(ctx context.Context, connect func() (*client.Client, error)) (results []Result, leftover string, err error) {
	c, err := connect()
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = c.Close() }() // every answer has been read
	prefix := fmt.Sprintf("%s%016x/", p.Prefix, rand.Uint64())
	// This removes nothing. It keeps a user that couldn't remove the keys from writing any.
	if err := p.remove(ctx, c, prefix); err != nil {
		return nil, "", fmt.Errorf("nothing was written: trying the right to remove its own keys: %w", err)
	}
	results, err = p.measureAll(ctx, NewData(prefix, p.Keys, p.ValueBytes), Arakoon{c}, connect)
	p.Progress("removing the keys")
	if failure := p.remove(context.WithoutCancel(ctx), c, prefix); failure != nil {
		return results, prefix, cmp.Or(err, failure)
	}
	return results, "", err
}

// remove goes on through a change of master: doing it twice is harmless.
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
		defer func() { _ = c.Close() }() // every answer has been read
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
	began, before := time.Now(), run.Total()
	for left := p.Duration; left > 0 && run.Wait(ctx, min(left, step)); left = p.Duration - time.Since(began) {
		took := time.Since(began).Seconds()
		p.Progress(fmt.Sprintf("%s: %.0f of %.0f s, %.0f per second", kind, took, p.Duration.Seconds(), float64(run.Total()-before)/took))
	}
	for run.Total() == before && run.Wait(ctx, time.Millisecond) { // a row without any answer would say nothing
	}
	r := Result{Kind: kind, Window: run.Take()}
	return r, cmp.Or(run.Stop(), ctx.Err())
}
