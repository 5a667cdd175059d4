package kvstore

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

var anyMeta = rapid.Custom(func(t *rapid.T) meta {
	m := meta{atFreezePoint: rapid.Bool().Draw(t, "point"), entries: rapid.Uint64().Draw(t, "entries"), bytes: rapid.Uint64().Draw(t, "bytes")}
	copy(m.incarnation[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "incarnation"))
	copy(m.chain[:], rapid.SliceOfN(rapid.Byte(), 32, 32).Draw(t, "chain"))
	if rapid.Bool().Draw(t, "setting there") {
		m.log.Setting = rapid.SliceOfN(rapid.Byte(), 0,
			core.MaxSettingBytes-keptContentDigests*metaDigestBytes).Draw(t, "setting")
	}
	if rapid.Bool().Draw(t, "has a fence") {
		m.log.Fence = core.Ballot{Round: rapid.Uint64().Draw(t, "round"),
			Member: core.MemberID(rapid.Uint32().Draw(t, "member"))}
		m.revisionFloor = rapid.Int64Min(0).Draw(t, "floor")
	}
	if rapid.Bool().Draw(t, "has a clock") {
		m.log.Clock = core.LogClock{Time: core.WallTime(rapid.Int64Min(1).Draw(t, "time")),
			Elapsed: time.Duration(rapid.Int64Min(0).Draw(t, "elapsed"))}
	}
	for range rapid.IntRange(0, keptContentDigests).Draw(t, "marks") {
		mark := core.Digest{Instance: core.Instance(rapid.Uint64().Draw(t, "instance")), Kind: core.DigestContent}
		copy(mark.Sum[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "sum"))
		m.contentDigests = append(m.contentDigests, mark)
	}
	return m
})

// TestMeta_RoundTrips also shows that the largest one fits.
func TestMeta_RoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := anyMeta.Draw(t, "meta")
		b := m.encode()
		got, err := decodeMeta(b)
		require.NoError(t, err)
		require.Equal(t, m, got)
		cut := rapid.IntRange(0, len(b)-1).Draw(t, "cut")
		_, err = decodeMeta(b[:cut])
		require.ErrorIs(t, err, errMeta)
		man := manifest{applied: 7, keys: 3, sum: Digest{Hi: 1, Lo: 2}, meta: m}
		back, err := decodeManifest(man.encode())
		require.NoError(t, err)
		require.Equal(t, man, back)
	})
	largest := meta{revisionFloor: 1, contentDigests: make([]core.Digest, keptContentDigests), log: core.LogState{
		Clock: core.LogClock{Time: 1}, Fence: core.Ballot{Round: 1, Member: 1},
		Setting: make([]byte, core.MaxSettingBytes)}}
	largest.contentDigests[keptContentDigests-1].Instance = 7
	require.LessOrEqual(t, len(largest.encode()), tree.MaxState)
	back, err := decodeManifest((&manifest{meta: largest}).encode())
	require.NoError(t, err)
	require.Equal(t, largest.log.Setting, back.meta.log.Setting)
	require.EqualValues(t, 7, back.meta.contentDigests[len(back.meta.contentDigests)-1].Instance, "the newest marks stay")
}

// TestMeta_FormatIsFixed keeps stores of earlier versions readable.
func TestMeta_FormatIsFixed(t *testing.T) {
	m := meta{incarnation: core.Incarnation{0xaa}, atFreezePoint: true, chain: Chain{0xbb}, entries: 1, bytes: 2,
		log:            core.LogState{Setting: []byte("set")},
		contentDigests: []core.Digest{{Instance: 3, Kind: core.DigestContent, Sum: [16]byte{0xcc}}}}
	zeros := func(n int) string { return string(make([]byte, n)) }
	require.Equal(t, "\x01\x03\xaa"+zeros(15)+"\xbb"+zeros(31)+"\x01"+zeros(7)+"\x02"+zeros(7)+"\x03\x00set\x01\x03"+zeros(7)+"\xcc"+zeros(15),
		string(m.encode()))

	m.log.Fence = core.Ballot{Round: 4, Member: 5}
	fence := "\x04" + zeros(7) + "\x05" + zeros(3)
	encoded := string(m.encode())
	require.Equal(t, "\x01\x07\xaa"+zeros(15)+"\xbb"+zeros(31)+"\x01"+zeros(7)+"\x02"+zeros(7)+"\x03\x00set"+fence+"\x01\x03"+zeros(7)+"\xcc"+zeros(15),
		encoded)
	_, err := decodeMeta([]byte(strings.Replace(encoded, fence, zeros(len(fence)), 1)))
	require.ErrorIs(t, err, errMeta, "a zero fence is never written")
}

func FuzzDecodeMeta(f *testing.F) {
	m := meta{log: core.LogState{Setting: []byte("x")}, contentDigests: make([]core.Digest, 2)}
	f.Add(m.encode())
	m.log.Fence = core.Ballot{Round: 1, Member: 2}
	f.Add(m.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := decodeMeta(b); err == nil {
			require.Equal(t, b, m.encode())
		}
	})
}

// TestChunk_KeysAscend builds chunks whose keys are out of order.
func TestChunk_KeysAscend(t *testing.T) {
	for _, c := range []struct {
		keys []string
		last string
		some bool
		good bool
	}{
		{[]string{"", "a", "b"}, "", false, true},
		{[]string{"a", "a"}, "", false, false},
		{[]string{"b", "a"}, "", false, false},
		{[]string{"a", "b"}, "a", true, false},
		{[]string{"a", "b"}, "", true, true},
		{[]string{""}, "", true, false},
	} {
		chunk := make([]byte, chunkHeader)
		for _, k := range c.keys {
			chunk = appendEntry(chunk, []byte(k), []byte("v"))
		}
		finishChunk(chunk, uint32(len(c.keys)))
		require.Equal(t, c.good, (&chunkReader{lastKey: c.last, begun: c.some}).check(chunk, false) == nil, "%+v", c)
	}
}

func appendEntry(chunk, key, value []byte) []byte {
	return append(appendKey(chunk, "", key, len(value)), value...)
}

// eachEntry decodes a single chunk of a snapshot that has one tree.
func eachEntry(chunk []byte, visit func(key string, value []byte) error) error {
	return new(chunkReader).each(chunk, false, func(_ bool, key string, value []byte) error { return visit(key, value) })
}

func FuzzChunk(f *testing.F) {
	chunk := appendEntry(appendEntry(make([]byte, chunkHeader), []byte("a"), []byte("1")), []byte("b"), nil)
	finishChunk(chunk, 2)
	f.Add(chunk)
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) >= chunkHeader {
			finishChunk(b, uint32(b[0])) // otherwise no input passes the checksum
		}
		size := chunkHeader
		err := eachEntry(b, func(key string, value []byte) error {
			size += entryHeader + len(key) + len(value)
			return nil
		})
		if err == nil && size != len(b) {
			t.Fatalf("%d bytes of %d", size, len(b))
		}
	})
}
