package client

import (
	"crypto/tls"
	"errors"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// LoadTLS returns a Config.TLS from PEM files: the trusted CAs, and this client's certificate and key,
// which may both be "". New connections use the files as they are then, so a program needs no restart
// when certificates or the CA are replaced. A node must show a certificate with its own name.
func LoadTLS(caFile, certFile, keyFile string) (*tls.Config, error) {
	files, err := certs.Open(certs.Paths{CA: caFile, Cert: certFile, Key: keyFile}, "")
	if err != nil {
		return nil, err
	}
	return files.ClientConfig(certs.Protocol{}, false), nil
}

// Protection is how a node is protected from strangers. A build without TLS leaves it zero.
type Protection struct {
	Certificate *Certificate `json:"certificate"` // nil: it has none
	HasUsers    bool         `json:"has_users"`   // roles say what each client may do
	// Sentences for operators: how far the node is open by its configuration; which ports are used in
	// clear text while tls_optional is on; what is wrong with certificates.
	Open      []string `json:"open"`
	ClearText []string `json:"clear_text"`
	Warnings  []string `json:"warnings"`
}

// Certificate describes the certificate that a node uses.
type Certificate struct {
	Expires  time.Time `json:"expires"`   // its end, or its CA's if that is sooner
	DaysLeft int       `json:"days_left"` // whole days; negative once it has expired
	Issuer   string    `json:"issuer"`
	Trusts   []string  `json:"trusts"` // the names of the CAs that the node trusts
}

// TLSMistake returns the *certs.Error that the first answer on a connection, or the error in its place,
// stands for; else nil. The node has then looked at no request. It is for programs that speak package wire.
func TLSMistake(reply *command.Error, err error) error {
	if reply != nil && reply.Code == command.CodeNotSupported && reply.Message == wire.MsgTLSOnly {
		return &certs.Error{Mistake: certs.SpeaksTLS}
	}
	if e, ok := errors.AsType[*certs.Error](certs.Explain(err)); ok {
		return e
	}
	return nil
}

func isTLSMistake(err error) bool { return errors.As(err, new(*certs.Error)) }

// lockedOut reports whether so many of a cluster's nodes fail for a mistake of TLS that waiting is of no
// use: a majority, while none of the others has answered.
func lockedOut(failures []Failure) bool {
	mistakes := 0
	for _, f := range failures {
		if isTLSMistake(f.Err) {
			mistakes++
		}
	}
	return 2*mistakes > len(failures) && !slices.ContainsFunc(failures, Failure.answered)
}

// failTLS returns the error of a call that TLS has stopped. One node's sentence stands for all.
func (s *attemptLog) failTLS() error {
	f := s.failures[slices.IndexFunc(s.failures, func(f Failure) bool { return isTLSMistake(f.Err) })]
	return &Error{Op: s.op.String(), Key: s.key, Endpoint: f.Endpoint, Failures: s.failures, Err: ErrTLS, Cause: f.Err}
}
