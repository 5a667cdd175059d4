package handshake

import (
	"crypto/hmac"
	"crypto/sha256"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// Fingerprint is a hash of an incarnation, the secret random ID of a node's disk. It identifies the
// disk without revealing that ID. The zero value means that the disk is unknown.
type Fingerprint [16]byte

// FingerprintOf returns the fingerprint of an incarnation. The zero incarnation has the zero
// fingerprint.
func FingerprintOf(i core.Incarnation) Fingerprint {
	if i.IsZero() {
		return Fingerprint{}
	}
	sum := sha256.Sum256(i[:])
	return Fingerprint(sum[:])
}

// IsZero reports whether f is the zero fingerprint, which represents an unknown disk.
func (f Fingerprint) IsZero() bool { return f == Fingerprint{} }

// Identity distinguishes processes that use the same node name.
type Identity struct {
	Disk    Fingerprint
	Address string // advertised address, in the format of package address
}

// Refusal is the listener's reason for rejecting an introduction, or Accepted.
type Refusal byte

// These are the possible responses to an introduction.
const (
	Accepted    Refusal = iota
	UnknownName         // the dialler is neither a member nor in the listener's configuration
	NameInUse           // the listener is connected to another process with that name
	Replaced            // the name is in use, and the dialler's disk is one that was replaced
	NotInFile           // the listener is relocated, and its configuration has another address for the dialler
)

// Introduction is the handshake message in which each end identifies its process.
type Introduction struct {
	Identity
	Proof   [16]byte // set by the dialler using Sign
	Refusal Refusal  // set by the listener
	// Recovered is set by a listener whose cluster has ancestors. The dialler must then send an
	// Origin, even if it was refused.
	Recovered bool
	// Program is set by a listener that runs inside a program.
	Program TokenHash
	// Listing is set by a dialler whose cluster has the listener as a member, from protocol version 9.
	Listing Listing
}

// Listing describes the listener as a member of the dialler's cluster. The zero value means that there is none.
type Listing struct {
	Address   string // recorded address of the listener
	HasMaster bool   // the dialler is a voter that knows a master
}

// hasListing indicates that a Listing follows the address in a dialler's introduction. It occupies the
// position that otherwise holds a refusal.
const hasListing = 0x80

// TokenHash is the SHA-256 hash of a secret token. The zero value means that there is no token.
type TokenHash [sha256.Size]byte

// Sign sets Proof to an HMAC that is keyed with the secret IDs (incarnations) of the cluster and of
// the receiving node. The HMAC covers the hello and the identity, so an eavesdropper cannot reuse
// it to announce a different address.
func (in *Introduction) Sign(h Hello, cluster, addressee core.Incarnation) {
	mac := hmac.New(sha256.New, slices.Concat(cluster[:], addressee[:]))
	mac.Write(AppendIntroduction(AppendHello(nil, h), Introduction{Identity: in.Identity}))
	copy(in.Proof[:], mac.Sum(nil))
}

// Signed reports whether Proof is valid for the given incarnations. It always returns false if
// cluster is zero.
func (in *Introduction) Signed(h Hello, cluster, own core.Incarnation) bool {
	want := *in
	want.Sign(h, cluster, own)
	return !cluster.IsZero() && hmac.Equal(in.Proof[:], want.Proof[:])
}

// AppendIntroduction appends the wire encoding of in to dst.
func AppendIntroduction(dst []byte, in Introduction) []byte {
	b := le.AppendText(slices.Concat([]byte{byte(in.Refusal)}, in.Disk[:], in.Proof[:]), in.Address)
	if in.Listing.Address != "" {
		b[0] = hasListing
		b = le.AppendBool(le.AppendText(b, in.Listing.Address), in.Listing.HasMaster)
	}
	if in.Program != (TokenHash{}) {
		b = append(b, in.Program[:]...)
	}
	if in.Recovered {
		b = append(b, 1)
	}
	return appendFramed(dst, b)
}

// ReadIntroduction reads exactly one introduction from src and validates it.
func ReadIntroduction(src io.Reader) (in Introduction, err error) {
	b, _, err := Read(src)
	if err != nil {
		return in, frame.MidFrame(err)
	}
	r := le.Reader{Rest: b}
	in.Refusal = Refusal(r.U8())
	copy(in.Disk[:], r.Take(len(in.Disk)))
	copy(in.Proof[:], r.Take(len(in.Proof)))
	in.Address = r.Text()
	if in.Refusal == hasListing {
		in.Refusal = Accepted
		in.Listing = Listing{Address: r.Text(), HasMaster: r.Bool()}
		r.Failed = r.Failed || in.Listing.Address == ""
	}
	if len(r.Rest) >= len(in.Program) {
		copy(in.Program[:], r.Take(len(in.Program)))
	}
	in.Recovered = len(r.Rest) == 1 && r.Rest[0] == 1
	if _, err := address.ParseAnnounced(in.Address); err != nil || r.Failed || len(r.Rest) != 0 && !in.Recovered {
		return Introduction{}, ErrMalformed
	}
	if in.Disk.IsZero() { // a zero fingerprint would match any disk
		return Introduction{}, ErrMalformed
	}
	return in, nil
}
