//go:build e2e

package security

import (
	"bytes"
	"context"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// bigKey is the key of a large value.
const bigKey = "big"

// withValue returns a setup step that starts the nodes and stores a value of the given size under
// bigKey. The value is in every node's checkpoint before the attack begins.
func withValue(size int) step {
	return func(ctx context.Context, a *attacker) {
		startNodes(ctx, a)
		// A sequence may carry a larger value than a plain set.
		set := command.Set{Key: bigKey, Value: bytes.Repeat([]byte("v"), size)}
		update := command.Sequence{Updates: []command.Update{set}}
		// On a slow machine, such a large update can cost the master its lease.
		require.NoError(a.t, harness.Poll(ctx, harness.Timeout, func() error {
			return a.call(ctx, a.master(ctx), wire.UpdateOp(update), wire.AppendUpdate(nil, update))
		}))
		a.checkpointAll(ctx)
	}
}

// largeResponses sends test-and-sets that return the large value, and reads no response. A node
// that kept all responses until the batch is applied would run out of memory, also on every restart.
func largeResponses(ctx context.Context, a *attacker) {
	request := wire.AppendUpdate(nil, command.TestAndSet{Key: bigKey})
	a.pipeline(ctx, a.master(ctx), 8, bytes.Repeat(request, 250))
}

// largeReads reads the large value many times, and reads no response. The master must not buffer
// responses without limit.
func largeReads(ctx context.Context, a *attacker) {
	gets := bytes.Repeat(encodeQuery(command.Get{Key: bigKey}), 50)
	multiGet := encodeQuery(command.MultiGet{Keys: slices.Repeat([]string{bigKey}, 10_000)})
	a.pipeline(ctx, a.master(ctx), 200, append(gets, multiGet...))
}

// slowWatchers watches all keys, including the large value, and reads no event. A node must not
// keep a copy of the contents or a queue of changes for each watcher.
func slowWatchers(ctx context.Context, a *attacker) {
	forEach(a.cluster.Names(), func(name string) {
		a.pipeline(ctx, name, 500, wire.AppendWatch(nil, "", ""))
	})
}
