package watch

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestResumeToken_RoundTrips(t *testing.T) {
	for _, p := range []ResumeToken{{}, {Cluster: [16]byte{1}}, {Cluster: [16]byte{15: 255}, Instance: 1<<63 - 1, Partial: true}} {
		got, err := ParseResumeToken(p.String())
		require.NoError(t, err)
		require.Equal(t, p, got)
	}
	cluster := strings.Repeat("ab", 16)
	for _, text := range []string{"7", ":7", "ab:7", cluster, cluster + ":", cluster + ":-1", cluster + ":7:x", cluster + ":9223372036854775808", cluster + "ab:7"} {
		_, err := ParseResumeToken(text)
		require.ErrorContains(t, err, "is not a valid resume token", text)
	}
}

func at(instance uint64) ResumeToken { return ResumeToken{Cluster: [16]byte{7}, Instance: instance} }

func TestReceiver_DropsAnUnfinishedBatch(t *testing.T) {
	change := AppendChange(nil, Set, "key", []byte("value"))
	begin := func() *Receiver {
		r := NewReceiver(at(1))
		batches, err := r.Receive(AppendPart(nil, Part{Token: at(2), More: true, Changes: change[:4]}))
		require.NoError(t, err)
		require.Empty(t, batches)
		return r
	}
	wants := func(r *Receiver, p Part) {
		batches, err := r.Receive(AppendPart(nil, p))
		require.NoError(t, err)
		require.Equal(t, []Batch{{ResumeToken: p.Token, Reset: p.Reset, Changes: []Change{{Set, "key", []byte("value")}}}}, batches)
	}
	wants(begin(), Part{Token: at(2), Changes: change[4:]})
	wants(begin(), Part{Token: ResumeToken{Cluster: [16]byte{8}}, Reset: true, Changes: change})
	r := begin()
	require.Equal(t, at(1), r.Resume())
	wants(r, Part{Token: at(2), Changes: change})
	r.Invalidate()
	require.True(t, r.Resume().Partial)
}

func FuzzReceive(f *testing.F) {
	f.Add(AppendPart(nil, Part{Token: at(1), Reset: true, Changes: AppendChange(nil, Set, "key", []byte("value"))}))
	f.Add(AppendPart(nil, Part{Changes: []byte{byte(Set), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01, 0x02, 0}}))
	f.Fuzz(func(t *testing.T, message []byte) {
		if _, err := NewReceiver(ResumeToken{}).Receive(message); err != nil {
			require.ErrorIs(t, err, ErrMalformed)
		}
	})
}
