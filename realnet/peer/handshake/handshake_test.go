package handshake

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
)

func TestHandshake_RoundTrip(t *testing.T) {
	h := Hello{Oldest: 1, Newest: 7, Cluster: "ricky", From: "arakoon_0", To: "arakoon_1"}
	msg, _, err := Read(bytes.NewReader(append(AppendHello(nil, h), "more"...)))
	require.NoError(t, err)
	got, err := DecodeHello(msg)
	require.NoError(t, err)
	require.Equal(t, h, got)

	msg, _, err = Read(bytes.NewReader(AppendWelcome(nil, 0, "because")))
	require.NoError(t, err)
	v, reason, err := DecodeWelcome(msg)
	require.NoError(t, err)
	require.Equal(t, byte(0), v)
	require.Equal(t, "because", reason)
}

func TestHandshake_WrongBytes(t *testing.T) {
	whole := AppendHello(nil, Hello{1, 1, "c", "a", "b"})
	for n := range whole {
		_, _, err := Read(bytes.NewReader(whole[:n]))
		require.Error(t, err, "first %d bytes", n)
	}
	msg, _, err := Read(bytes.NewReader(whole))
	require.NoError(t, err)
	for n := range msg {
		_, err := DecodeHello(msg[:n])
		require.ErrorIs(t, err, ErrMalformed, "first %d bytes", n)
	}
	_, err = DecodeHello(append(bytes.Clone(msg), 0))
	require.ErrorIs(t, err, ErrMalformed)
	_, _, err = DecodeWelcome([]byte{1, 9, 0, 'x'})
	require.ErrorIs(t, err, ErrMalformed)

	long := append([]byte(peerMagic), binary.LittleEndian.AppendUint32(nil, maxHandshake+1)...)
	_, _, err = Read(bytes.NewReader(append(long, make([]byte, maxHandshake+10)...)))
	require.True(t, errors.Is(err, frame.ErrLength))
}

func TestHandshake_VersionsAgree(t *testing.T) {
	const newest = 7 // of the listener
	for _, c := range []struct{ from, to, oldest, want byte }{
		{6, 6, 6, 6}, {6, 99, 6, 7}, {0, 6, 6, 6}, {7, 7, 6, 7}, {8, 99, 6, 0}, {0, 5, 6, 0}, {6, 6, 7, 0}, {6, 7, 7, 7},
	} {
		require.Equal(t, c.want, Agree(Hello{Oldest: c.from, Newest: c.to}, c.oldest, newest),
			"%d to %d at a listener for %d to %d", c.from, c.to, c.oldest, newest)
	}
}

func TestHandshake_ForeignProtocolsAreRecognised(t *testing.T) {
	for first, want := range map[string]string{
		"GET ": "HTTP", "POST": "HTTP", "\x16\x03\x01\x02": "TLS",
		"\x00\x00\xff\xb1": "Arakoon client protocol", "ARGP": "", "\x00\x00\x00\x00": "",
	} {
		require.Equal(t, want, ForeignProtocol([4]byte([]byte(first))), "%q", first)
	}
}

// An accepted handshake encodes to exactly the input bytes.
func FuzzHandshake(f *testing.F) {
	f.Add(AppendHello(nil, Hello{1, 1, "c", "a", "b"}))
	f.Add(AppendWelcome(nil, 0, "because"))
	f.Add(AppendIntroduction(nil, introduction))
	f.Fuzz(func(t *testing.T, stream []byte) {
		if in, err := ReadIntroduction(bytes.NewReader(stream)); err == nil {
			require.True(t, bytes.HasPrefix(stream, AppendIntroduction(nil, in)))
		}
		if msg, _, err := Read(bytes.NewReader(stream)); err == nil {
			if h, err := DecodeHello(msg); err == nil {
				require.True(t, bytes.HasPrefix(stream, AppendHello(nil, h)))
			}
			if v, reason, err := DecodeWelcome(msg); err == nil {
				require.True(t, bytes.HasPrefix(stream, AppendWelcome(nil, v, reason)))
			}
		}
	})
}

var introduction = Introduction{
	Identity: Identity{FingerprintOf(core.Incarnation{1}), "10.0.0.1 messaging=1"}, Proof: [16]byte{2}, Refusal: NameInUse,
}

func TestIntroduction_RoundTripAndWrongBytes(t *testing.T) {
	whole := AppendIntroduction(nil, introduction)
	got, err := ReadIntroduction(bytes.NewReader(whole))
	require.NoError(t, err)
	require.Equal(t, introduction, got)
	msg, _, _ := Read(bytes.NewReader(whole))
	wrong := [][]byte{appendFramed(nil, append(bytes.Clone(msg), 0)), AppendIntroduction(nil, Introduction{}),
		AppendIntroduction(nil, Introduction{Identity: Identity{Fingerprint{1}, "a\nb"}})}
	for n := range msg {
		wrong = append(wrong, appendFramed(nil, msg[:n]))
	}
	for _, b := range wrong {
		_, err := ReadIntroduction(bytes.NewReader(b))
		require.ErrorIs(t, err, ErrMalformed, "%q", b)
	}
}

func TestIntroduction_AProofIsValidOnlyForItsSenderAndRecipient(t *testing.T) {
	h, cluster, own := Hello{3, 3, "c", "a", "b"}, core.Incarnation{1}, core.Incarnation{2}
	in := introduction
	in.Sign(h, cluster, own)
	require.True(t, in.Signed(h, cluster, own))
	require.False(t, in.Signed(h, core.Incarnation{3}, own))
	require.False(t, in.Signed(h, cluster, core.Incarnation{3}))
	require.False(t, in.Signed(Hello{3, 3, "c", "x", "b"}, cluster, own))
	in.Address = "10.6.6.6 messaging=1"
	require.False(t, in.Signed(h, cluster, own))
	in.Sign(h, core.Incarnation{}, own)
	require.False(t, in.Signed(h, core.Incarnation{}, own), "a blank node has no cluster to be known")
}

func TestIntroduction_OfARecoveredClusterRoundTrips(t *testing.T) {
	want := introduction
	want.Recovered = true
	got, err := ReadIntroduction(bytes.NewReader(AppendIntroduction(nil, want)))
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestIntroduction_CarriesTheHashOfAProgramsToken(t *testing.T) {
	for _, recovered := range []bool{false, true} {
		want := introduction
		want.Program = TokenHash{1, 31: 1}
		want.Recovered = recovered
		got, err := ReadIntroduction(bytes.NewReader(AppendIntroduction(nil, want)))
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestIntroduction_ADiallerAddsItsListing(t *testing.T) {
	in := Introduction{Identity: introduction.Identity, Listing: Listing{Address: strings.Repeat("a", 255), HasMaster: true}}
	got, err := ReadIntroduction(bytes.NewReader(AppendIntroduction(nil, in)))
	require.NoError(t, err)
	require.Equal(t, in, got)
}
