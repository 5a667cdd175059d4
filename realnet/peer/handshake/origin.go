package handshake

import (
	"crypto/hmac"
	"crypto/sha256"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
)

// Origin is the message with which a dialler identifies its cluster to a node of a recovered
// cluster. It reveals no incarnation.
type Origin struct {
	// Proof is an HMAC of the hello that is keyed with the incarnation of the dialler's cluster.
	Proof [16]byte
	// Exceeds identifies a recovered cluster that may lack updates that the dialler holds, or is zero.
	Exceeds Fingerprint
}

// OriginProof returns the value of Origin.Proof for a dialler of the given cluster.
func OriginProof(h Hello, cluster core.Incarnation) [16]byte {
	mac := hmac.New(sha256.New, cluster[:])
	mac.Write(AppendHello(nil, h))
	return [16]byte(mac.Sum(nil))
}

// Ancestor returns the ancestor of g to which the dialler belongs, or nil if there is none.
func (o *Origin) Ancestor(h Hello, g *core.Genesis) *core.Ancestor {
	for k := range g.Ancestors {
		if want := OriginProof(h, g.Ancestors[k].Cluster); hmac.Equal(o.Proof[:], want[:]) {
			return &g.Ancestors[k]
		}
	}
	return nil
}

// AppendOrigin appends the wire encoding of o to dst.
func AppendOrigin(dst []byte, o Origin) []byte {
	return appendFramed(dst, slices.Concat(o.Proof[:], o.Exceeds[:]))
}

// ReadOrigin reads exactly one Origin from src.
func ReadOrigin(src io.Reader) (o Origin, err error) {
	b, _, err := Read(src)
	if err != nil {
		return o, frame.MidFrame(err)
	}
	if len(b) != len(o.Proof)+len(o.Exceeds) {
		return o, ErrMalformed
	}
	return Origin{Proof: [16]byte(b), Exceeds: Fingerprint(b[len(o.Proof):])}, nil
}

// AppendSuccessor appends the response to an Origin. g is the listener's genesis if the dialler belongs to
// one of its ancestors, and nil otherwise. The argument quiet is true if the listener holds no update since
// that genesis. It requires protocol version 9.
func AppendSuccessor(dst []byte, g *core.Genesis, quiet bool) []byte {
	switch {
	case g == nil:
		return appendFramed(dst, []byte{0})
	case quiet:
		return appendFramed(dst, core.EncodeGenesis([]byte{2}, g))
	default:
		return appendFramed(dst, core.EncodeGenesis([]byte{1}, g))
	}
}

// ReadSuccessor reads exactly one response to an Origin from src. The genesis may be nil.
func ReadSuccessor(src io.Reader) (g *core.Genesis, quiet bool, err error) {
	b, _, err := readAtMost(src, maxHandshake+core.MaxGenesisBytes)
	switch {
	case err != nil:
		return nil, false, frame.MidFrame(err)
	case len(b) == 1 && b[0] == 0:
		return nil, false, nil
	case len(b) == 0 || b[0] != 1 && b[0] != 2:
		return nil, false, ErrMalformed
	default:
		g, err = core.DecodeGenesis(b[1:])
		return g, b[0] == 2, err
	}
}
