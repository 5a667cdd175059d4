//go:build e2e

package dropin

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// The downtime lasts from the signal that stops etcd until the first acknowledged write. The variable
// ARAKOON_CONVERSION_GB sets the size of etcd's database.
func TestConversionReportsTheDowntimeOfALargeDatabase(t *testing.T) {
	size := harness.Gigabytes(t, "ARAKOON_CONVERSION_GB", 2, 0.02)
	// Each member holds etcd's database and log, Arakoon's store, and a copy in transit.
	harness.RequireSpace(t, 3*4*size)
	s := newSite(t, etcdcluster.Current, 3, "https")
	for _, m := range s.members {
		m.set(fmt.Sprint("QUOTA_BACKEND_BYTES=", 8<<30), "SNAPSHOT_COUNT=500")
	}
	harness.Binary(t) // the build must not count as downtime
	s.startEtcd()
	s.write()
	keys := s.fill(size)

	restart := s.measureDowntime("restart of etcd", s.release.Etcd(t))
	conversion := s.measureDowntime("conversion", harness.NamedEtcd(t, harness.Binary(t)))
	t.Logf("%d keys in a database of %d MB: etcd's own restart took %s", keys, size/1e6, harness.Format(restart))
	harness.LogAtMost(t, "downtime of the conversion", conversion, 2*time.Minute)
	s.requireKept()
	count := &pb.RangeRequest{Key: []byte("bulk/"), RangeEnd: []byte("bulk0"), CountOnly: true}
	for _, conn := range s.conns {
		require.Equal(t, keys, callUntilSuccess(t, pb.NewKVClient(conn).Range, count).Count)
	}
}

// fill adds incompressible values of 3.9 kB until etcd's database has the given size, and returns their number.
func (s *site) fill(size int64) (keys int64) {
	for {
		info, err := os.Stat(filepath.Join(s.members[0].dir, "member", "snap", "db"))
		require.NoError(s.t, err)
		if info.Size() >= size {
			return keys
		}
		txn := &pb.TxnRequest{}
		for range 128 {
			put := &pb.PutRequest{Key: []byte("bulk/" + rand.Text()), Value: make([]byte, 3900)}
			_, _ = rand.Read(put.Value) // never fails
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
			keys++
		}
		callUntilSuccess(s.t, pb.NewKVClient(s.conns[0]).Txn, txn)
	}
}

// measureDowntime restarts all members with a binary. It returns once all of them are ready.
func (s *site) measureDowntime(name, binary string) time.Duration {
	const limit = 15 * time.Minute
	s.requireKept()
	start := time.Now()
	s.stop()
	stopped := time.Since(start)
	launchAs(binary, s.members...)
	attempt := 0
	require.NoError(s.t, harness.Poll(s.t.Context(), limit, func() error {
		attempt++
		require.NoError(s.t, s.members[attempt%len(s.members)].process.Running())
		return s.ledger.writeKey(s.t.Context(), s.conns[attempt%len(s.conns)], 0)
	}))
	downtime := time.Since(start)
	var pids []int
	for i, m := range s.members {
		require.NoError(s.t, m.process.Poll(s.t.Context(), limit, func() error {
			_, err := pb.NewKVClient(s.conns[i]).Range(s.t.Context(), &pb.RangeRequest{Key: []byte("key")})
			return err
		}))
		pids = append(pids, m.process.PID())
	}
	s.t.Logf("%s: stopped after %s, first write after %s, all members serve after %s and %s of CPU time", name,
		harness.Format(stopped), harness.Format(downtime), harness.Format(time.Since(start)),
		harness.Format(harness.CPUTime(pids...)))
	return downtime
}
