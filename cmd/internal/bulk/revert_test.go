package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/changelist"
	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/node"
	"github.com/openvstorage/arakoon-go/realnet/node/nodetest"
)

func TestReverter_KeepsAWriteThatTheArchiveLacks(t *testing.T) {
	c := nodetest.Start(t, 1, node.Config{}).Client()
	ctx := t.Context()
	require.NoError(t, c.Admin().EnableFeature(ctx, command.FeatureRevisions))
	for _, etcd := range []bool{false, true} {
		space := keyspace.New(c, etcd, time.Minute)
		_, err := space.Set(ctx, "b", []byte("later"))
		require.NoError(t, err)
		old := &mvcc.Entry{Value: []byte("old")}
		keys := []*changelist.Reversal{{Key: "a", Before: old}, {Key: "b", Before: old}, {Key: "c", Before: &mvcc.Entry{}}}
		r := Reverter{Reader: Reader{Client: c, Timeout: time.Minute, Etcd: etcd}, Write: true}

		// This happens if the write arrives between the read and the update.
		err = r.restore(ctx, keys)
		require.ErrorIs(t, err, client.ErrAssertionFailed)
		require.True(t, isRefusal(err))

		for _, action := range []Action{Create, Keep} {
			outcomes, err := r.Revert(ctx, keys)
			require.NoError(t, err)
			require.Equal(t, []Outcome{{Action: action}, {Skip, changelist.RecentConflict}, {Action: action}}, outcomes)
		}

		// The lease does not exist.
		leased := []*changelist.Reversal{{Key: "d", Before: &mvcc.Entry{Value: []byte("old"), Lease: 7}}}
		for n, action := range []Action{Skip, Create, Keep} {
			r.Detach = n > 0
			outcomes, err := r.Revert(ctx, leased)
			require.NoError(t, err)
			require.Equal(t, action, outcomes[0].Action)
		}
		for key, want := range map[string]string{"a": "old", "b": "later", "c": "", "d": "old"} {
			e, _, err := space.Get(ctx, key)
			require.NoError(t, err)
			require.Equal(t, want, string(e.Value))
		}
	}
}
