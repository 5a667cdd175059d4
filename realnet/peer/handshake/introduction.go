package handshake

import (
	"crypto/hmac"
	"crypto/sha256"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// Fingerprint is a hash of an incarnation. Anybody may learn it; zero: not known.
type Fingerprint [16]byte

// FingerprintOf returns the fingerprint of an incarnation, zero for zero.
func FingerprintOf(i core.Incarnation) Fingerprint {
	if i.IsZero() {
		return Fingerprint{}
	}
	sum := sha256.Sum256(i[:])
	return Fingerprint(sum[:])
}

// IsZero reports whether the disk is unknown.
func (f Fingerprint) IsZero() bool { return f == Fingerprint{} }

// Identity tells processes apart that have the same name.
type Identity struct {
	Disk    Fingerprint
	Address string // where it listens, by its own configuration; package address reads it
}

// Refusal is why an introduction isn't accepted.
type Refusal byte

// The answers to an introduction.
const (
	Accepted    Refusal = iota
	UnknownName         // the dialler is neither a member nor in the listener's file
	NameInUse           // the listener is connected to another process of that name
	Replaced            // the same, and the dialler's disk has lost its vote to another one
)

// Introduction is what each end says of itself.
type Introduction struct {
	Identity
	Proof   [16]byte // set by the dialler; see Sign
	Refusal Refusal  // set by the listener
}

// Sign shows that the dialler knows the incarnations of the cluster and of the addressee. The proof
// covers names and identity: a stranger that has seen it can't announce an address of its own with it.
func (in *Introduction) Sign(h Hello, cluster, addressee core.Incarnation) {
	mac := hmac.New(sha256.New, slices.Concat(cluster[:], addressee[:]))
	mac.Write(AppendIntroduction(AppendHello(nil, h), Introduction{Identity: in.Identity}))
	copy(in.Proof[:], mac.Sum(nil))
}

// Signed reports whether the dialler knows both incarnations; never at a node without a cluster.
func (in *Introduction) Signed(h Hello, cluster, own core.Incarnation) bool {
	want := *in
	want.Sign(h, cluster, own)
	return !cluster.IsZero() && hmac.Equal(in.Proof[:], want.Proof[:])
}

// AppendIntroduction appends an introduction as it goes over the connection.
func AppendIntroduction(dst []byte, in Introduction) []byte {
	return appendFramed(dst, appendString16(slices.Concat([]byte{byte(in.Refusal)}, in.Disk[:], in.Proof[:]), in.Address))
}

// ReadIntroduction reads an introduction, and not a byte more.
func ReadIntroduction(src io.Reader) (in Introduction, err error) {
	b, _, err := Read(src)
	if err != nil {
		return in, frame.MidFrame(err)
	}
	const fixed = 1 + len(in.Disk) + len(in.Proof)
	if len(b) < fixed {
		return in, ErrMalformed
	}
	text, rest, ok := cutString16(b[fixed:])
	if _, err := address.Parse(text); err != nil || !ok || len(rest) != 0 {
		return in, ErrMalformed
	}
	in = Introduction{Identity{Fingerprint(b[1:]), text}, [16]byte(b[1+len(in.Disk):]), Refusal(b[0])}
	if in.Disk.IsZero() { // it would pass for any disk
		return Introduction{}, ErrMalformed
	}
	return in, nil
}
