//go:build e2e

package security

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func sequence(updates ...command.Update) command.Update {
	return command.Sequence{Updates: updates}
}

func repeated(u command.Update, n int) []command.Update {
	return slices.Repeat([]command.Update{u}, n)
}

// setsAndDeletes returns the updates that create and that delete n keys with a common prefix.
func setsAndDeletes(prefix string, n int) (sets, deletes []command.Update) {
	for i := range n {
		key := fmt.Sprintf("%s%06d", prefix, i)
		sets = append(sets, command.Set{Key: key})
		deletes = append(deletes, command.Delete{Key: key})
	}
	return sets, deletes
}

// costlySteps sends one small sequence in which every step reads the large value. Without a limit
// on its cost, it would block all updates on every node, also on every restart.
func costlySteps(ctx context.Context, a *attacker) {
	a.apply(ctx, a.master(ctx), sequence(repeated(command.TestAndSet{Key: bigKey}, 2000)...))
}

// costlyRanges is like costlySteps, but asserts that a range was empty before the sequence. Each
// assertion holds, but must skip the keys that the sequence itself wrote, or that were deleted.
func costlyRanges(ctx context.Context, a *attacker) {
	sets, deletes := setsAndDeletes("range/", 30_000)
	assertions := repeated(command.AssertRange{Prefix: "range/"}, 30_000)
	a.apply(ctx, a.master(ctx), sequence(slices.Concat(sets, assertions)...), sequence(deletes...), sequence(assertions...))
}

// requestsAtLimits sends requests whose depth, length or size is at the limit or beyond it. They
// must neither crash a node nor keep it from other work.
func requestsAtLimits(ctx context.Context, a *attacker) {
	master := a.master(ctx)
	nested := func(depth int) command.Update {
		var u command.Update = command.Nop{}
		for range depth {
			u = sequence(u)
		}
		return u
	}
	steps := func(n int) command.Update { return sequence(repeated(command.Nop{}, n)...) }
	value := func(size int) command.Update { return command.Set{Key: bigKey, Value: make([]byte, size)} }
	for ctx.Err() == nil {
		a.apply(ctx, master,
			nested(command.MaxDepth), nested(command.MaxDepth+1), nested(10_000),
			steps(command.MaxSteps-1), steps(command.MaxSteps+1),
			value(command.MaxValueBytes-1), value(command.MaxValueBytes))
	}
}

// largeUpdates writes large values continuously. Small updates must not wait for all of them.
func largeUpdates(ctx context.Context, a *attacker) {
	u := command.Set{Key: bigKey, Value: make([]byte, 7<<20)}
	a.repeatRequest(ctx, a.master(ctx), 40, wire.UpdateOp(u), wire.AppendUpdate(nil, u))
}

// longSequences is like largeUpdates, but the updates have many steps instead of many bytes.
func longSequences(ctx context.Context, a *attacker) {
	sets, _ := setsAndDeletes("long/", command.MaxSteps-1)
	u := sequence(sets...)
	a.repeatRequest(ctx, a.master(ctx), 20, wire.UpdateOp(u), wire.AppendUpdate(nil, u))
}

// hugeKeys uses keys and function names of 1 MiB. Errors and log lines must not quote them in full.
func hugeKeys(ctx context.Context, a *attacker) {
	master := a.master(ctx)
	times(4, func(i int) {
		key := strings.Repeat(fmt.Sprint(i), 1<<20)
		bound := command.Including(key)
		reads := slices.Concat(encodeQuery(command.Get{Key: key}), encodeQuery(command.RangeEntries{First: bound, Last: bound, Max: -1}))
		for ctx.Err() == nil {
			a.apply(ctx, master,
				command.Set{Key: key},
				command.AssertRange{Prefix: key[:10]},
				command.Assert{Key: key, Value: command.Some([]byte("x"))},
				command.DeletePrefix{Prefix: key + "x"},
				command.UserFunction{Name: key},
				command.Delete{Key: key},
				command.Delete{Key: key})
			_ = a.call(ctx, master, wire.OpGet, reads)
		}
	})
}

// withDeletedKeys starts the nodes, and deletes keys that are in their checkpoints. The nodes must
// remember each deletion until the next checkpoint.
func withDeletedKeys(ctx context.Context, a *attacker) {
	startNodes(ctx, a)
	master := a.master(ctx)
	sets, deletes := setsAndDeletes("deleted/", 100_000)
	a.apply(ctx, master, sequence(sets...))
	a.checkpointAll(ctx)
	a.apply(ctx, master, sequence(deletes...))
}

// costlyReads sends reads that must skip all deleted keys. They must leave CPU time for other clients.
func costlyReads(ctx context.Context, a *attacker) {
	first, last := command.Including("deleted/"), command.Excluding("deleted0")
	reads := slices.Concat(
		encodeQuery(command.KeyCount{}),
		encodeQuery(command.PrefixKeys{Prefix: "deleted/", Max: 1}),
		encodeQuery(command.Range{First: first, Last: last, Max: 1}),
		encodeQuery(command.RevRangeEntries{High: last, Low: first, Max: 1}))
	a.pipeline(ctx, a.master(ctx), 100, bytes.Repeat(reads, 1000))
}

// manyReads sends reads that are just too small to be treated as long reads. Together they must
// not starve the goroutines that all clients depend on.
func manyReads(ctx context.Context, a *attacker) {
	keys := make([]string, 900)
	for i := range keys {
		keys[i] = fmt.Sprint("absent", i)
	}
	a.pipeline(ctx, a.master(ctx), 300, bytes.Repeat(encodeQuery(command.MultiGet{Keys: keys}), 2000))
}
