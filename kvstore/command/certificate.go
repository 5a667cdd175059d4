package command

import (
	"crypto/sha256"
	"encoding/binary"
)

// FingerprintBytes is the size of a fingerprint, which is the first half of a SHA-256 hash.
const FingerprintBytes = 16

// Fingerprints is a concatenation of fingerprints. They identify public keys or the names of CAs.
type Fingerprints string

// FingerprintsOf returns the fingerprints of public keys (SubjectPublicKeyInfo) or of distinguished
// names, in DER encoding.
func FingerprintsOf(encoded ...[]byte) (all Fingerprints) {
	for _, der := range encoded {
		sum := sha256.Sum256(der)
		all = all.Union(Fingerprints(sum[:FingerprintBytes]))
	}
	return all
}

// Union returns f followed by those fingerprints of other that it lacks.
func (f Fingerprints) Union(other Fingerprints) Fingerprints {
	for ; len(other) >= FingerprintBytes; other = other[FingerprintBytes:] {
		if !f.Overlaps(other[:FingerprintBytes]) {
			f += other[:FingerprintBytes]
		}
	}
	return f
}

// Valid reports whether f consists of whole fingerprints.
func (f Fingerprints) Valid() bool { return len(f)%FingerprintBytes == 0 }

// Overlaps reports whether f and other have a fingerprint in common.
func (f Fingerprints) Overlaps(other Fingerprints) bool {
	for ; len(f) >= FingerprintBytes; f = f[FingerprintBytes:] {
		for rest := other; len(rest) >= FingerprintBytes; rest = rest[FingerprintBytes:] {
			if rest[:FingerprintBytes] == f[:FingerprintBytes] {
				return true
			}
		}
	}
	return false
}

// Certificate identifies a verified client certificate. The zero value stands for no certificate.
type Certificate struct {
	Key     Fingerprints // its public key
	Issuers Fingerprints // the issuers of all certificates in its chain
	Issued  int64        // the start of its validity in Unix seconds, or 0 if a revocation must ignore its date
}

// InVersion returns the part of c that the log of a cluster with the given protocol version can hold.
func (c Certificate) InVersion(version byte) Certificate {
	if version < AuthCallSince {
		c.Issued = 0
	}
	return c
}

func appendCertificate(dst []byte, c Certificate) []byte {
	return appendTime(appendString(appendString(dst, string(c.Key)), string(c.Issuers)), c.Issued)
}

func (d *decoder) certificate() Certificate {
	return Certificate{Key: d.fingerprints(), Issuers: d.fingerprints(), Issued: d.optionalTime()}
}

const timeBytes = 1 + 8

func appendTime(dst []byte, seconds int64) []byte {
	if seconds == 0 {
		return dst
	}
	return binary.LittleEndian.AppendUint64(append(dst, kindTime), uint64(seconds))
}

func (d *decoder) optionalTime() int64 {
	if !d.skip(kindTime) {
		return 0
	}
	seconds := d.u64()
	if seconds == 0 {
		d.fail("the time 0 is not omitted")
	}
	return int64(seconds)
}

func (d *decoder) optionalCertificate() Certificate {
	if !d.skip(kindCertificate) {
		return Certificate{}
	}
	c := d.certificate()
	if c.Key == "" {
		d.fail("a certificate has no key")
	}
	return c
}

// CertificateStatus specifies which of the certificates with a user's name are accepted.
type CertificateStatus uint8

// These are the values of CertificateStatus. In every status, a certificate is also accepted if an outside CA has
// issued it for a new key after the revocation (see Authenticated.Time).
const (
	AnyCertificate     CertificateStatus = iota // all that a trusted CA has signed
	PinnedCertificates                          // those with the keys of the latest SetCertificates
	NoCertificate                               // none, because a user with this name was removed
)

// String returns "any", "pinned" or "revoked".
func (s CertificateStatus) String() string { return [...]string{"any", "pinned", "revoked"}[s] }
