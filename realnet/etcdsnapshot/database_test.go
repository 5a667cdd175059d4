package etcdsnapshot

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
)

func readBare(file []byte) (*Snapshot, error) {
	return ReadDatabase(bytes.NewReader(file), int64(len(file)))
}

// liveDatabase returns a file as etcd leaves it, with unused space and without a list of free pages. Its
// transactions have set the consistent index to 1, 2 and so on.
func liveDatabase(t *testing.T, pageSize int, transactions uint64) []byte {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true, PageSize: pageSize})
	require.NoError(t, err)
	for i := range transactions {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			for _, name := range sortedBuckets {
				_, err := tx.CreateBucketIfNotExists([]byte(name))
				require.NoError(t, err)
			}
			return tx.Bucket([]byte(bucketMeta)).Put([]byte(metaConsistentIndex), binary.BigEndian.AppendUint64(nil, i+1))
		}))
	}
	require.NoError(t, db.Close())
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	return append(file, bytes.Repeat([]byte{0xff}, 1001)...)
}

func TestReadDatabase_UsesTheLatestValidHeader(t *testing.T) {
	for _, pageSize := range []int{512, 4096, 65536} {
		for _, last := range []uint64{3, 4} {
			file := liveDatabase(t, pageSize, last)
			applied := func() uint64 {
				s, err := readBare(file)
				require.NoError(t, err)
				return s.Applied
			}
			require.Equal(t, last, applied())
			file[headerRootAt] ^= 1
			withoutFirst := applied()
			file[pageSize+headerRootAt] ^= 1
			_, err := readBare(file)
			require.ErrorIs(t, err, ErrDamaged)
			file[headerRootAt] ^= 1
			require.ElementsMatch(t, []uint64{last - 1, last}, []uint64{withoutFirst, applied()})
		}
	}
}

func TestReadDatabase_ErrorsDoNotCallTheFileASnapshot(t *testing.T) {
	file := smallDatabase(t)
	for size := 0; size < len(file); size += 100 {
		_, err := readBare(file[:size])
		require.ErrorIs(t, err, ErrDamaged)
		require.NotContains(t, err.Error(), "snapshot")
	}
	s, err := readBare(file)
	require.NoError(t, err)
	clear(file)
	require.ErrorContains(t, s.Save(&exported{}), "is a damaged etcd database")
}

func TestReadDatabase_SortsTheMembersByID(t *testing.T) {
	d := newDraft()
	d[bucketMembers] = map[string][]byte{
		"10": []byte(`{"id":16,"peerURLs":["http://a:1","http://b:1"],"name":"a","clientURLs":["http://a:2"]}`),
		"f":  []byte(`{"id":15,"peerURLs":["http://c:1"],"isLearner":true}`),
	}
	s, err := readBare(d.database(t))
	require.NoError(t, err)
	require.Equal(t, []Member{{ID: 15, PeerURLs: []string{"http://c:1"}, Learner: true},
		{ID: 16, Name: "a", PeerURLs: []string{"http://a:1", "http://b:1"}}}, s.Members)
}

func TestReadDatabase_RefusesImpossibleMembersAndIndexes(t *testing.T) {
	many := map[string][]byte{}
	for id := range maxMembers + 1 {
		many[fmt.Sprintf("%x", id)] = fmt.Appendf(nil, `{"id":%d}`, id)
	}
	for name, c := range map[string]struct {
		bucket  string
		entries map[string][]byte
		want    error
	}{
		"no JSON":      {bucketMembers, map[string][]byte{"1": []byte("{")}, ErrDamaged},
		"other ID":     {bucketMembers, map[string][]byte{"1": []byte(`{"id":2}`)}, ErrDamaged},
		"large member": {bucketMembers, map[string][]byte{"1": []byte(strings.Repeat(" ", maxMemberBytes+1))}, ErrOverLimit},
		"many members": {bucketMembers, many, ErrOverLimit},
		"short index":  {bucketMeta, map[string][]byte{metaConsistentIndex: {1}}, ErrDamaged},
	} {
		d := newDraft()
		d[c.bucket] = c.entries
		_, err := readBare(d.database(t))
		require.ErrorIs(t, err, c.want, name)
	}
}
