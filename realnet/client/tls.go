package client

import (
	"crypto/tls"
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// LoadTLS returns a configuration for [Config.TLS] that is backed by PEM files. caFile contains the
// trusted CA certificates. certFile and keyFile contain the client's certificate and private key,
// and may both be empty if the client has no certificate.
//
// New connections use the current contents of the files, so certificates and the CA can be rotated
// without restarting the program. Each node must present a certificate that contains its node name.
func LoadTLS(caFile, certFile, keyFile string) (*tls.Config, error) {
	files, err := certs.Open(certs.Paths{CA: caFile, Cert: certFile, Key: keyFile}, "")
	if err != nil {
		return nil, err
	}
	return files.ClientConfig(certs.Protocol{}, false), nil
}

// TLSMistake checks whether the first exchange on a connection failed because TLS is misconfigured.
// reply is the error response, if any, and err is the error from reading the response, if any. It
// returns a [*certs.Error] that describes the problem, or nil if the failure has another cause. If
// the result is non-nil, the node has not processed any request on the connection.
//
// TLSMistake is intended for programs that use package wire directly.
func TLSMistake(reply *command.Error, err error) error {
	if reply != nil && reply.Code == command.CodeNotSupported && reply.Message == wire.MsgTLSOnly {
		return &certs.Error{Reason: certs.PeerUsesTLS}
	}
	if reply != nil && reply.Code == command.CodeNotSupported && reply.Message == wire.MsgNoCertificate {
		return &certs.Error{Reason: certs.OwnMissing}
	}
	if e, ok := errors.AsType[*certs.Error](certs.Explain(err)); ok {
		return e
	}
	return nil
}

func isTLSMistake(err error) bool { return errors.As(err, new(*certs.Error)) }

// tlsMisconfigured reports whether a majority of the failures are TLS configuration errors and no
// node has responded. In that case retrying is pointless.
func tlsMisconfigured(failures []Failure) bool {
	mistakes := 0
	for _, f := range failures {
		if isTLSMistake(f.Err) {
			mistakes++
		}
	}
	return 2*mistakes > len(failures) && !slices.ContainsFunc(failures, Failure.responded)
}

// failTLS returns the ErrTLS error for a call, using the first recorded TLS failure as its cause.
func (s *attemptLog) failTLS() error {
	f := s.failures[slices.IndexFunc(s.failures, func(f Failure) bool { return isTLSMistake(f.Err) })]
	return &Error{Op: s.op.String(), Key: s.key, Endpoint: f.Endpoint, Failures: s.failures, Err: ErrTLS, Cause: f.Err}
}
