package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// The transcripts show revisions, so they need a cluster in which no update is ever repeated.
func TestEtcdKeys_TranscriptsMatchTheOutput(t *testing.T) {
	r := newLoadRig(t, 0)
	r.replay("Use the arakoon command")
	r.replay("Keys in the other key space")
	r.replay("Errors in JSON")
}

func TestEtcdKeys_AWatchSurvivesAFailover(t *testing.T) {
	r := newLoadRig(t, 0, 1, 2)
	r.start("m13", "arakoon watch n/ --etcd -o plain --config ../m10/arakoon.ini > seen")
	r.await("m13", "grep reset seen")
	want := "reset\tn/\t\n"
	write := func(key string) {
		// An update whose outcome is unknown is repeated only if it was not executed.
		r.ok("m10", fmt.Sprintf("until arakoon set %s v --etcd || arakoon get %[1]s --etcd; do sleep 1; done", key))
		want += "set\t" + key + "\tv\n"
	}
	write("n/1")
	master := strings.TrimSpace(r.ok("m10", "arakoon cluster master"))
	r.powerOff("m1" + strings.TrimPrefix(master, "arakoon_"))
	write("n/2")
	write("n/3")
	r.await("m13", "grep n/3 seen")
	require.Equal(t, want, r.ok("m13", "cut -f 2- seen"))
}

func TestEtcdKeys_AScanReadsLargeValuesInBothDirections(t *testing.T) {
	r := newLoadRig(t, 0)
	space := keyspace.New(r.client, true, nettest.Timeout)
	const keys = 3 // too large for one response
	for i := range keys {
		_, err := space.Set(t.Context(), fmt.Sprint(i), make([]byte, mvcc.MaxResultBytes/keys))
		require.NoError(t, err)
	}
	for want, span := range map[string]client.Span{"012": client.All(), "210": client.All().Reversed()} {
		got := ""
		for e, err := range space.Scan(t.Context(), &keyspace.Scan{Span: span}) {
			require.NoError(t, err)
			got += e.Key
		}
		require.Equal(t, want, got)
	}
	_, err := space.Set(t.Context(), "k", make([]byte, mvcc.MaxValueBytes+1))
	require.Equal(t, term.ExitLimit, term.ExitCode(err))
}
