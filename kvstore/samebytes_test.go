package kvstore

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// This test checks the invariant V12. The hashes are those of release 0.2.0. If one of them changes, that
// release may be unable to read the files of a cluster that has enabled no feature.
func TestFeatureOff_WritesThePreviousFormat(t *testing.T) {
	require.Equal(t, []string{
		"log 63f384e6f0eb2c16214dce8c51092d82f9ea0a617f570d5e4b9bf396a90b73a7",
		"store 09288495da87880420280e7d386808b8ff2a974f3d3f9640686c757a7b28af7b",
		"snapshot 010a5ee0a42ee13a44040f4bf54f3320eb322a7c7fd58e85e08e46696d6d3e41",
		"digests 8c0b9e2ef2e75115d47e95a99acefb41e29b09df2326e1754738231186867df3",
		"log bd4652fd006308a84224fde8cbd3c32e1a2b968faa0e9ea58e704237c1f48d23",
		"store e43e55b7db71de161266034c4cb1357e3a833f5e47c16eb3bc112114ba89d4fa",
		"snapshot fd6af0e11fe62fcdff6ff5f49ff87635f0adc1b2f14cc3bcfa88840e147e0b76",
		"digests f2a878c28b63478fb03e0994279e9a972012162134e31033bc04a0c57a136dc9",
	}, hashesAtVersion(t, 6))
}

// hashesAtVersion runs a fixed workload on a cluster of the given protocol version, and returns the
// hashes of its log, store file, snapshot and digests, first without and then with users.
func hashesAtVersion(t *testing.T, version byte) (got []string) {
	c := newTestCluster(t, 1, version, Options{CheckpointEntries: 40, VacuumPages: 8})
	for _, user := range []string{command.Anonymous, "root"} {
		if user != command.Anonymous {
			require.NoError(t, c.submit(command.UpdateAs{User: user, Update: command.AddUser{Name: user}}).Err)
		}
		for k := range 300 {
			require.NoError(t, c.submit(command.UpdateAs{User: user, Update: recordedUpdate(k)}).Err)
		}
		c.pass(2 * time.Minute) // for a freeze point by age, and vacuum
		n := c.nodes[0]
		got = append(got, "log "+hashOfLog(t, n.disk), "store "+hashOfFiles(t, n.disk, "node.db"),
			"snapshot "+hashOfSnapshot(t, n.store), fmt.Sprintf("digests %x", sha256.Sum256(fmt.Append(nil, n.store.Chain(), n.store.Stats().ContentDigests))))
	}
	return got
}

func recordedUpdate(k int) command.Update {
	key := fmt.Sprintf("%c%03d", 'a'+k%3, k*37%200)
	switch {
	case k%130 == 129:
		return command.DeletePrefix{Prefix: key[:k/130%2]}
	case k%11 == 0:
		return seq(set(key, "s"), del(key), set(strings.Repeat(key, 200), "long"))
	case k%7 == 0:
		return set(key, strings.Repeat(key, 3000))
	default:
		return set(key, strings.Repeat(key, k%100))
	}
}

func hashOfLog(t *testing.T, d *simdisk.Mem) string {
	names, err := d.List("tlog")
	require.NoError(t, err)
	for i := range names {
		names[i] = "tlog/" + names[i]
	}
	return hashOfFiles(t, d, names...)
}

func hashOfFiles(t *testing.T, d *simdisk.Mem, paths ...string) string {
	h := sha256.New()
	for _, path := range paths {
		size, _ := d.DurableSize(path)
		b, err := d.DurableBytes(path, 0, int(size))
		require.NoError(t, err)
		h.Write(b)
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

func hashOfSnapshot(t *testing.T, s *Store) string {
	e := s.Export()
	defer e.Close()
	h := sha256.New()
	h.Write(e.Manifest())
	var chunk, last []byte
	for begin, done := true, false; !done; begin = false {
		var err error
		chunk, last, done, err = e.Read(last, begin, 3000)
		require.NoError(t, err)
		h.Write(append(chunk, last...))
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}
