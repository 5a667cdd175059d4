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
)

// Mistake is a reason why TLS fails until somebody changes a file or an option.
type Mistake uint8

// The mistakes. Those called Own are the other side's verdict on this side.
const (
	Expired Mistake = iota
	UnknownCA
	WeakSignature
	WrongName
	NotANode
	NoCertificate
	SpeaksClearText
	SpeaksTLS
	NothingInCommon
	OwnExpired
	OwnUnknownCA
	OwnRefused
	OwnMissing
)

// sentences say what each mistake is, and what to do about it.
var sentences = [...]struct{ what, next string }{
	Expired:         {"the certificate has expired or is not valid yet", "arakoon tls renew, or correct the clock"},
	UnknownCA:       {"the certificate is signed by a CA that isn't trusted", "give both sides the same tls_ca_cert, and certificates of that CA"},
	WeakSignature:   {"the certificate is signed with SHA-1 or MD5, which can be forged", "sign it anew with SHA-256"},
	WrongName:       {"the certificate has the wrong name", "check the node's address and its tls_cert; arakoon tls issue NODE makes one"},
	NotANode:        {"the certificate is not for this use: a node's must allow serverAuth and clientAuth", "arakoon tls issue NODE"},
	NoCertificate:   {"the other side shows no certificate", "give it one: arakoon tls issue NAME"},
	SpeaksClearText: {"the other side speaks clear text, and this one TLS", "give both the same tls options; while they differ, tls_optional = true"},
	SpeaksTLS:       {"the other side speaks TLS, and this one clear text", "give both the same tls options; a node reads them when it starts"},
	NothingInCommon: {"the two sides have no version or cipher suite of TLS in common", "check tls_version and tls_cipher_list"},
	OwnExpired:      {"the other side says that this side's certificate has expired or is not valid yet", "arakoon tls renew, or correct the clock"},
	OwnUnknownCA:    {"the other side doesn't trust the CA of this side's certificate", "give both sides the same tls_ca_cert, and certificates of that CA"},
	OwnRefused:      {"the other side refuses this side's certificate", "check its CA, name and dates with arakoon tls show"},
	OwnMissing:      {"the other side wants a certificate, and this one has none", "arakoon tls issue NAME makes one; name it with tls_cert and tls_key"},
}

// String says what the mistake is, without any detail.
func (m Mistake) String() string { return sentences[m].what }

// Next says what to do about the mistake.
func (m Mistake) Next() string { return sentences[m].next }

// Error is a mistake with what is known of it.
type Error struct {
	Mistake Mistake
	Detail  string // may be empty; may quote a stranger's certificate
}

// Error is one line with the cause and the next step.
func (e *Error) Error() string {
	if e.Detail == "" {
		return fmt.Sprintf("TLS: %v. Next: %s", e.Mistake, e.Mistake.Next())
	}
	return fmt.Sprintf("TLS: %v (%s). Next: %s", e.Mistake, e.Detail, e.Mistake.Next())
}

// Explain returns the *Error that an error of a TLS connection stands for, or else err itself.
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

// explainCertificate explains why this side refuses a certificate.
func explainCertificate(err error) *Error {
	if e, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && e.Cert != nil {
		if slices.Contains(weakSignatures, e.Cert.SignatureAlgorithm) {
			return &Error{WeakSignature, fmt.Sprintf("that of %.64q", Name(e.Cert))}
		}
		return &Error{UnknownCA, fmt.Sprintf("that of %.64q, by %.64q", Name(e.Cert), e.Cert.Issuer.CommonName)}
	}
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return &Error{WrongName, fmt.Sprintf("it is that of %.64q, not of %q", Name(e.Certificate), e.Host)}
	}
	e, ok := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case ok && e.Reason == x509.Expired:
		return &Error{Expired, fmt.Sprintf("that of %.64q is valid from %s to %s", Name(e.Cert), e.Cert.NotBefore.Format(time.RFC3339), e.Cert.NotAfter.Format(time.RFC3339))}
	case ok && e.Reason == x509.IncompatibleUsage:
		return &Error{NotANode, fmt.Sprintf("it is that of %.64q", Name(e.Cert))}
	}
	return nil
}

// alerts are those of RFC 8446, section 6, that stand for a mistake.
var alerts = []struct {
	alert   tls.AlertError
	mistake Mistake
}{{40, NothingInCommon}, {42, OwnRefused}, {45, OwnExpired}, {46, OwnRefused}, {48, OwnUnknownCA}, {70, NothingInCommon}, {116, OwnMissing}}

// explainAlert explains the other side's refusal. crypto/tls doesn't export the type of a received
// alert, but gives it the text of the AlertError with the same number.
func explainAlert(err error) *Error {
	e, ok := errors.AsType[*net.OpError](err)
	if !ok || e.Op != "remote error" {
		return nil
	}
	for _, a := range alerts {
		if a.alert.Error() == e.Err.Error() {
			return &Error{Mistake: a.mistake}
		}
	}
	return nil
}

// explainHandshake explains the remaining errors. For most of them crypto/tls has no type; if their
// wording changes, its own text is shown.
func explainHandshake(err error) *Error {
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok && e.Conn != nil { // set for the first record only
		return &Error{Mistake: SpeaksClearText}
	}
	switch text := fmt.Sprint(err); {
	case strings.Contains(text, "didn't provide a certificate"):
		return &Error{Mistake: NoCertificate}
	case strings.Contains(text, "unsupported versions"), strings.Contains(text, "no cipher suite supported"), strings.Contains(text, "unsupported protocol version"):
		return &Error{Mistake: NothingInCommon}
	}
	return nil
}

// BeginsTLS reports whether the first byte of a connection is that of a TLS handshake. None of our
// protocols begins with it.
func BeginsTLS(first byte) bool { return first == 0x16 }

// ClearTextAnswer is what a port without TLS answers to a handshake. It is no TLS record, from which
// every TLS library concludes that the port speaks something else.
const ClearTextAnswer = "this port speaks clear text, not TLS\n"
