// Package consistency performs operations on a cluster and checks their results from the point of
// view of its clients. It works with any protocol that implements [Store]. A suite provides the
// connections, and decides when each client sends its next operation.
//
// A [Workload] chooses random operations, and collects two kinds of evidence:
//
//   - Each client increments one of the [Counters]. They reveal stale reads and lost updates exactly
//     and cheaply.
//   - A [History] records all operations on keys that the clients share. Porcupine checks it for
//     linearizability against package model.
//
// [Writes] is for tests that must know the fate of each single update, or that compare the updates
// with a dump. Both record their acknowledgements in [Acks], which measures availability.
//
// # Reading order
//
//	consistency.go  the clients of both key spaces, and the violations that the checks report
//	workload.go     random reads and updates on one key space
//	history.go      the recorded operations on the keys below one prefix
//	counters.go     keys that a single client increments
//	writes.go       updates that the test chooses, and their comparison with the final content
//	acks.go         acknowledgements, and the gaps between them
package consistency

import (
	"context"
	"errors"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The violations that the checks report.
var (
	ErrLostUpdate      = errors.New("lost update")
	ErrStaleRead       = errors.New("stale read")
	ErrNotLinearizable = errors.New("the linearizability check failed")
)

// Store is a client of one key space. Its methods have the results and errors of the methods of
// [client.Client] with the same names. An error that is not a [client.Error] leaves the outcome of an
// update unknown.
type Store interface {
	Get(ctx context.Context, key string, opts ...client.ReadOption) ([]byte, error)
	MultiGetOption(ctx context.Context, keys []string, opts ...client.ReadOption) ([]command.Option, error)
	Set(ctx context.Context, key string, value []byte) error
	Delete(ctx context.Context, key string) error
	TestAndSet(ctx context.Context, key string, expected, wanted command.Option) (command.Option, error)
	// SetBoth sets two keys atomically. It fails with client.ErrAssertionFailed if the first key
	// does not exist.
	SetBoth(ctx context.Context, first, second command.Set) error
}

// Native is a Store that uses the native protocol.
type Native struct{ *client.Client }

// SetBoth implements [Store] with a sequence.
func (n Native) SetBoth(ctx context.Context, first, second command.Set) error {
	return n.Apply(ctx, client.NewSequence().AssertExists(first.Key).Set(first.Key, first.Value).Set(second.Key, second.Value))
}
