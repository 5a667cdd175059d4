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

// This test checks the invariant V12. The hashes come from a version without optional features. If
// one of them changes, older versions may be unable to read the files of a cluster that has enabled
// no feature.
func TestFeatureOff_WritesTheBytesOfBefore(t *testing.T) {
	require.Equal(t, []string{
		"log 6b00906426ddc7cb5a12be4fdf89ec8b91f7fc88a70ad561809eb39fdb99de7a",
		"store 0817b24f6b430a72c2d2be893bd64df73694f27aa0e7550b4ad75557c498949a",
		"snapshot 98b90f201ab2c3c922c8ecf6a6f3b746e13a995fe66cbac23e86de09bb8979f8",
		"digests 31e606559d26bed66cfc89f4299c8e84963609b6e426ee1ebcabc4f2205abae1",
		"log 7022eb29ef98a9a2ba750c149a4dddc3e09390ddcdedff0a12fdc0ad514a2423",
		"store 4417fda529f557bb6b24c231bee847d2c6a4d90d8f3aec7f78e292eaf7383a53",
		"snapshot 67381f4a9b30be8e828edc071c6c8f0d2b9b7913327a15bd9847bc31049dbd0c",
		"digests 0031c99cdd4c1b6b5d552b6c5f57e6e7c423fff9ee86af661332bde28b26ae6c",
	}, hashesAtVersion(t, command.UsersVersion))
}

// The hashes are those of release 0.1.0. Until the cluster's version rises, a node must be able to
// return to that release.
func TestVersion5_WritesTheBytesOfTheFirstRelease(t *testing.T) {
	require.Equal(t, []string{
		"log b1ff22dedd0834e7e01feaf35c7000941a4d0895975e5813b71cb20fb9ac2554",
		"store 0817b24f6b430a72c2d2be893bd64df73694f27aa0e7550b4ad75557c498949a",
		"snapshot 98b90f201ab2c3c922c8ecf6a6f3b746e13a995fe66cbac23e86de09bb8979f8",
		"digests 31e606559d26bed66cfc89f4299c8e84963609b6e426ee1ebcabc4f2205abae1",
		"log 19e55f167e58789958621d0709f642a0af4faf5c7c2a88153970b3eabb9c1516",
		"store 4417fda529f557bb6b24c231bee847d2c6a4d90d8f3aec7f78e292eaf7383a53",
		"snapshot 67381f4a9b30be8e828edc071c6c8f0d2b9b7913327a15bd9847bc31049dbd0c",
		"digests 0031c99cdd4c1b6b5d552b6c5f57e6e7c423fff9ee86af661332bde28b26ae6c",
	}, hashesAtVersion(t, 5))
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
