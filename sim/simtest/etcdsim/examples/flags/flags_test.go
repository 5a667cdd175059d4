package flags

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

var config = simtest.Config{Seeds: 50, Configure: etcdsim.EnablePort}

func TestCache(t *testing.T) {
	simtest.Run(t, config, twoCaches(None))
}

func TestWrong_WatchesFromNow(t *testing.T) {
	requireMissedRevision(t, simtest.Fails(t, config, twoCaches(WatchFromNow)))
}

// The test does not compact. The compaction is a random fault.
func TestWrong_IgnoresACompaction(t *testing.T) {
	report := simtest.Fails(t, config, twoCaches(IgnoreCompacted))
	requireMissedRevision(t, report)
	require.Regexp(t, `canceled by the server: the history before revision \d+ is compacted`, report)
}

// requireMissedRevision checks that the report marks a watch for the revision that the cache lacks.
func requireMissedRevision(t *testing.T, report string) {
	t.Helper()
	messages := regexp.MustCompile(`cache \d lacks (\S+) \(revision (\d+)\)`).FindAllStringSubmatch(report, -1)
	require.NotEmpty(t, messages)
	last := messages[len(messages)-1] // the report describes the last run, which is the minimized one
	mark := fmt.Sprintf(`MISSED EVENTS: The client never received revisions? %s\b.*%q`, last[2], last[1])
	require.Regexp(t, mark, report)
}

// twoCaches returns a program that sets flags for 20 seconds. After the faults, both caches must have all flags.
func twoCaches(bug Bug) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		admin := etcdsim.Client(c)
		var caches [2]Cache
		for i := range caches {
			cli := etcdsim.Client(c)
			go func() {
				time.Sleep(time.Duration(i) * 5 * time.Second) // the replicas start at different times
				caches[i].Run(t.Context(), cli, bug)
			}()
		}
		for n := range 40 {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			_, _ = admin.Put(ctx, fmt.Sprintf("flags/f%02d", n), "on") // the final read shows which flags were set
			cancel()
			time.Sleep(500 * time.Millisecond)
		}
		c.Heal()
		time.Sleep(3 * time.Minute)
		resp, err := admin.Get(t.Context(), "flags/", clientv3.WithPrefix())
		if err != nil {
			t.Fatal(err)
		}
		for i := range caches {
			got := caches[i].All()
			for _, kv := range resp.Kvs {
				if got[string(kv.Key)] != string(kv.Value) {
					t.Fatalf("cache %d lacks %s (revision %d)", i, kv.Key, kv.ModRevision)
				}
			}
		}
	}
}
