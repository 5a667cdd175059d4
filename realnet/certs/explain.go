package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Reason classifies a TLS failure that persists until an operator changes a certificate file or an
// option.
type Reason uint8

// The reasons for a TLS failure. Names that start with Own mean that the remote side rejected the
// local certificate, or that no certificate was presented.
const (
	Expired Reason = iota
	UnknownCA
	WeakSignature
	WrongName
	// WrongAddress and NotAllowed mean that the certificate of a peer violates the PeerRule.
	WrongAddress
	NotAllowed
	NotANode
	NoCertificate
	PeerUsesPlaintext
	PeerUsesTLS
	NothingInCommon
	OwnExpired
	OwnUnknownCA
	OwnRefused
	OwnMissing
	NodeRemoved
	Revoked
)

// The steps of this package differ for a node with etcd's flags, whose certificates do not come from "arakoon tls".
var (
	askIssuer    = remedy.Do("obtain a certificate from the CA of the cluster")
	replaceFiles = remedy.Do("replace the certificate and key files, which a node reloads without a restart")
	sameScheme   = remedy.Do("use the same scheme, http or https, on both sides")
	renew        = remedy.Command("arakoon tls renew")

	// Renew is the next step for a certificate that is about to expire.
	Renew = remedy.Either(renew, replaceFiles)
	// Issue is the next step for a client without a certificate.
	Issue = remedy.Either(remedy.Command("arakoon tls issue NAME"), askIssuer)

	issueNode    = remedy.Command("arakoon tls issue NODE")
	renewExpired = remedy.Do("%s, or correct the clock",
		remedy.Either(remedy.Do("%s and install the new bundles", renew), replaceFiles))
	useSameCA = remedy.Either(
		remedy.Do("use the same tls_ca_cert on both sides, with certificates signed by that CA. If the CA was replaced: %s",
			remedy.Command("arakoon install NAME.bundle --update")),
		remedy.Do("compare the issuer with --trusted-ca-file, --peer-trusted-ca-file or the client's CA file"))
)

// reasonTexts holds the description and the suggested remedy for each Reason.
var reasonTexts = [...]struct {
	what string
	next remedy.Step
}{
	Expired:       {"the certificate has expired or is not valid yet", renewExpired},
	UnknownCA:     {"the certificate is signed by an untrusted CA", useSameCA},
	WeakSignature: {"the certificate is signed with SHA-1 or MD5, which can be forged", remedy.Do("reissue it with SHA-256")},
	WrongAddress: {"the peer's certificate is not valid for its address", remedy.Do("add that address to the certificate. " +
		"If a proxy or NAT changes the address of a caller, pass --peer-skip-client-san-verification")},
	NotAllowed: {"the peer's certificate is not allowed",
		remedy.Do("compare it with --peer-cert-allowed-cn and --peer-cert-allowed-hostname")},
	WrongName: {"the certificate has the wrong name", remedy.Either(
		remedy.Do("check the node's address and its tls_cert, or create a certificate with %s", issueNode),
		remedy.Do("use a certificate that lists the host of the URL"))},
	NotANode: {"the certificate has the wrong key usage: a node certificate must allow serverAuth and clientAuth",
		remedy.Either(issueNode, askIssuer)},
	NoCertificate: {"the remote side presented no certificate", remedy.Either(remedy.Do("create one with %s", Issue), askIssuer)},
	PeerUsesPlaintext: {"the remote side uses plaintext, but the local side uses TLS", remedy.Either(
		remedy.Do("use the same tls options on both sides, or set tls_optional = true while they differ"), sameScheme)},
	PeerUsesTLS: {"the remote side uses TLS, but the local side uses plaintext", remedy.Either(
		remedy.Do("use the same tls options on both sides, and restart a node after changing them"), sameScheme)},
	NothingInCommon: {"the two sides have no TLS version or cipher suite in common", remedy.Either(
		remedy.Do("check tls_version and tls_cipher_list"), remedy.Do("check --tls-min-version and --cipher-suites"))},
	OwnExpired:   {"the remote side reports that the local certificate has expired or is not valid yet", renewExpired},
	OwnUnknownCA: {"the remote side does not trust the CA of the local certificate", useSameCA},
	OwnRefused: {"the remote side rejected the local certificate", remedy.Either(
		remedy.Do("check its CA, name and dates with %s, and ask an admin whether it was revoked", remedy.Command("arakoon tls show")),
		remedy.Do("read the reason in the log of the remote side, and check the CA, addresses and dates of the certificate"))},
	OwnMissing: {"the remote side requires a certificate, but none is configured", remedy.Either(
		remedy.Do("create one with %s, and set tls_cert and tls_key", Issue),
		remedy.Do("%s, and pass it with --tls-cert and --tls-key", askIssuer))},
	NodeRemoved: {"the certificate belongs to a node that was removed from the cluster",
		remedy.Do("shut that node down, or add it again with %s", remedy.Command("arakoon member add NODE"))},
	Revoked: {"the certificate has been revoked",
		remedy.Do("use the newest certificate, or create one with %s", remedy.Command("arakoon user cert NAME"))},
}

// String returns a general description of the failure, which contains no data from the connection.
func (m Reason) String() string { return reasonTexts[m].what }

// Next returns the suggested remedy for the failure.
func (m Reason) Next() remedy.Step { return reasonTexts[m].next }

// Error describes a TLS failure that is caused by a misconfiguration.
type Error struct {
	Reason Reason
	Detail string // optional, may contain untrusted text from the remote certificate
}

// Error returns a single line that gives the cause and the next step.
func (e *Error) Error() string {
	if e.Detail == "" {
		return fmt.Sprintf("TLS: %v. Next: %s", e.Reason, e.Reason.Next())
	}
	return fmt.Sprintf("TLS: %v (%s). Next: %s", e.Reason, e.Detail, e.Reason.Next())
}

// NextStep returns the step with which the text of the error ends.
func (e *Error) NextStep() remedy.Step { return e.Reason.Next() }

// Explain converts an error from a TLS connection to an *Error. If the cause is not recognized, it
// returns err unchanged.
func Explain(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	for _, explain := range []func(error) *Error{explainCertificate, explainAlert, explainHandshake} {
		if e := explain(err); e != nil {
			return e
		}
	}
	return err
}

var weakSignatures = []x509.SignatureAlgorithm{x509.MD5WithRSA, x509.SHA1WithRSA, x509.ECDSAWithSHA1}

// explainCertificate converts an error from the local verification of a certificate to an *Error.
// It returns nil for other errors.
func explainCertificate(err error) *Error {
	if e, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && e.Cert != nil {
		if slices.Contains(weakSignatures, e.Cert.SignatureAlgorithm) {
			return &Error{WeakSignature, fmt.Sprintf("issued to %.64q", Name(e.Cert))}
		}
		return &Error{UnknownCA, fmt.Sprintf("issued to %.64q by %.64q", Name(e.Cert), e.Cert.Issuer.CommonName)}
	}
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return &Error{WrongName, fmt.Sprintf("issued to %.64q, expected %q", Name(e.Certificate), e.Host)}
	}
	e, ok := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case ok && e.Reason == x509.Expired:
		return &Error{Expired, fmt.Sprintf("issued to %.64q, valid from %s to %s", Name(e.Cert), e.Cert.NotBefore.Format(time.RFC3339), e.Cert.NotAfter.Format(time.RFC3339))}
	case ok && e.Reason == x509.IncompatibleUsage:
		return &Error{NotANode, fmt.Sprintf("issued to %.64q", Name(e.Cert))}
	}
	return nil
}

// alerts maps the TLS alerts that indicate a misconfiguration to their reasons. See RFC 8446,
// section 6.
var alerts = []struct {
	alert  tls.AlertError
	reason Reason
}{{40, NothingInCommon}, {42, OwnRefused}, {45, OwnExpired}, {46, OwnRefused}, {48, OwnUnknownCA}, {70, NothingInCommon}, {116, OwnMissing}}

// explainAlert converts a TLS alert from the remote side to an *Error, or returns nil. It compares
// error strings because crypto/tls does not export the type of a received alert. A received alert
// has the same text as the tls.AlertError with the same number.
func explainAlert(err error) *Error {
	e, ok := errors.AsType[*net.OpError](err)
	if !ok || e.Op != "remote error" {
		return nil
	}
	for _, a := range alerts {
		if a.alert.Error() == e.Err.Error() {
			return &Error{Reason: a.reason}
		}
	}
	return nil
}

// explainHandshake converts the remaining handshake errors to an *Error, or returns nil. Most of
// them have no type in crypto/tls and are matched by their text. If that text changes, users see
// the original error instead.
func explainHandshake(err error) *Error {
	// e.Conn is non-nil only if the first record was invalid
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok && e.Conn != nil {
		return &Error{Reason: PeerUsesPlaintext}
	}
	switch text := fmt.Sprint(err); {
	case strings.Contains(text, "didn't provide a certificate"):
		return &Error{Reason: NoCertificate}
	case strings.Contains(text, "unsupported versions"), strings.Contains(text, "no cipher suite supported"), strings.Contains(text, "unsupported protocol version"):
		return &Error{Reason: NothingInCommon}
	}
	return nil
}

// BeginsTLS reports whether the first byte of a connection starts a TLS handshake. None of
// Arakoon's protocols starts with that byte.
func BeginsTLS(first byte) bool { return first == 0x16 }

// PlaintextResponse is sent in response to a TLS handshake on a port that does not use TLS. It is
// not a valid TLS record, so the client's TLS library reports that the server uses a different
// protocol.
const PlaintextResponse = "this port uses plaintext, not TLS\n"
