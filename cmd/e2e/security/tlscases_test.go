//go:build e2e

package security

import "slices"

// The ports of a node.
const (
	clientPort    = "client"
	adminPort     = "admin"
	messagingPort = "messaging"
)

// The TLS modes of a port.
const (
	modePlaintext = "plaintext"
	modeServer    = "server" // only the node must present a certificate
	modeMutual    = "mutual"
)

// mistake is an error in the TLS configuration of one side.
type mistake string

const (
	expired            mistake = "expired"
	wrongCA            mistake = "wrong-ca"
	wrongName          mistake = "wrong-name"
	userCertificate    mistake = "user-certificate" // issued to a user with the name of a node
	missingCertificate mistake = "no-certificate"
	usesPlaintext      mistake = "plaintext"
	usesTLS            mistake = "tls"
)

// tlsCase is one attempt to connect to a node, and its expected result.
type tlsCase struct {
	port, mode string
	// node and caller are the mistakes of the two sides. At most one is set.
	node, caller mistake
	served       bool
	// callerOutput and nodeLog are patterns for the messages of the two sides, in which * matches
	// any text within a line. An empty nodeLog means that the node must not log a complaint.
	callerOutput, nodeLog string
}

func (c tlsCase) name() string {
	variant := "correct"
	switch {
	case c.node != "":
		variant = "node-" + string(c.node)
	case c.caller != "":
		variant = "caller-" + string(c.caller)
	}
	return c.port + "/" + c.mode + "/" + variant
}

// The messages are spelled out here instead of being imported from package certs, so that a wrong
// message in that package fails the test.
const (
	msgExpired       = "the certificate has expired"
	msgWrongCA       = "the certificate is signed by an untrusted CA"
	msgWrongName     = "the certificate has the wrong name"
	msgOwnRefused    = "the remote side rejected the local certificate"
	msgPeerTLS       = "the remote side uses TLS, but the local side uses plaintext"
	msgPeerPlaintext = "the remote side uses plaintext, but the local side uses TLS"
)

func tlsCases() []tlsCase {
	plaintextPort := []tlsCase{
		{served: true},
		{caller: usesTLS, callerOutput: msgPeerPlaintext, nodeLog: "refused*" + msgPeerTLS},
	}
	tlsPort := []tlsCase{
		{served: true},
		{caller: usesPlaintext, callerOutput: msgPeerTLS, nodeLog: "refused*" + msgPeerPlaintext},
		{node: expired, callerOutput: msgExpired + "*arakoon_0*tls renew", nodeLog: msgOwnRefused + "*expired"},
		{node: wrongCA, callerOutput: msgWrongCA + "*arakoon_0*tls_ca_cert", nodeLog: msgOwnRefused + "*untrusted CA"},
		{node: wrongName, callerOutput: msgWrongName + `*"other", expected "arakoon_0"`, nodeLog: msgOwnRefused + "*wrong name"},
	}
	unverifiedCaller := []tlsCase{
		{caller: missingCertificate, served: true},
		{caller: expired, served: true, nodeLog: "ignored a client certificate*" + msgExpired},
		{caller: wrongCA, served: true, nodeLog: "ignored a client certificate*" + msgWrongCA},
	}
	verifiedCaller := []tlsCase{
		{caller: expired, callerOutput: "the local certificate has expired*tls renew", nodeLog: "refused*" + msgExpired},
		{caller: wrongCA, callerOutput: "does not trust the CA of the local certificate", nodeLog: "refused*" + msgWrongCA},
	}
	userCaller := []tlsCase{
		{caller: missingCertificate, callerOutput: "the remote side requires a certificate*tls issue", nodeLog: "refused*the remote side presented no certificate"},
	}
	// A name is wrong if the cluster has users and none of them has that name. The health check on
	// the admin port requires no role.
	unknownUser := map[string][]tlsCase{
		clientPort: {{caller: wrongName, callerOutput: "other*is not a known user", nodeLog: "denied a request*other"}},
		adminPort:  {{caller: wrongName, served: true}},
	}
	nodeCaller := []tlsCase{
		// A node without a certificate refuses to start.
		{caller: missingCertificate, callerOutput: "[arakoon_1] has no tls_cert*tls issue arakoon_1"},
		{caller: wrongName, callerOutput: msgOwnRefused + "*does not belong to node arakoon_1", nodeLog: "refused a peer*" + msgWrongName + `*"other", expected "arakoon_1"`},
		{caller: userCertificate, callerOutput: msgOwnRefused + "*does not belong to node arakoon_1", nodeLog: "refused a peer*the certificate has the wrong key usage"},
	}

	var all []tlsCase
	add := func(port, mode string, groups ...[]tlsCase) {
		for _, c := range slices.Concat(groups...) {
			c.port = port
			c.mode = mode
			all = append(all, c)
		}
	}
	for _, port := range []string{clientPort, adminPort} {
		add(port, modePlaintext, plaintextPort)
		add(port, modeServer, tlsPort, unverifiedCaller)
		add(port, modeMutual, tlsPort, verifiedCaller, userCaller, unknownUser[port])
	}
	add(messagingPort, modePlaintext, plaintextPort)
	add(messagingPort, modeMutual, tlsPort, verifiedCaller, nodeCaller)
	return all
}
