package tlsmatrix

import (
	"slices"
	"strings"
)

// The ports.
const (
	clientPort    = "client"
	adminPort     = "admin"
	messagingPort = "messaging"
)

// The modes of a port.
const (
	none   = "none"   // clear text
	server = "server" // only the node must show a certificate
	mutual = "mutual"
)

// flaw is what is wrong with one side.
type flaw string

const (
	expired       flaw = "expired"
	wrongCA       flaw = "wrong-ca"
	wrongName     flaw = "wrong-name"
	ofUser        flaw = "user-certificate" // with a node's name
	noCertificate flaw = "no-certificate"
	clearText     flaw = "clear-text"
	speaksTLS     flaw = "tls"
)

// cell is one attempt to connect, and what must come of it. In expected words * stands for any text of
// the same line.
type cell struct {
	port, mode   string
	node, caller flaw // at most one
	served       bool
	callerSays   string
	nodeSays     string // "": nothing of this port
}

// name is what --only takes.
func (c cell) name() string {
	what := "right"
	if c.node != "" {
		what = "node-" + string(c.node)
	} else if c.caller != "" {
		what = "caller-" + string(c.caller)
	}
	return strings.Join([]string{c.port, c.mode, what}, "/")
}

// The words are written out here, so that a wrong sentence of package certs doesn't agree with itself.
const (
	isExpired   = "the certificate has expired"
	isOfWrongCA = "the certificate is signed by a CA that isn't trusted"
	hasBadName  = "the certificate has the wrong name"
	ownRefused  = "the other side refuses this side's certificate"
	isTLS       = "the other side speaks TLS, and this one clear text"
	isClearText = "the other side speaks clear text, and this one TLS"
)

var (
	withoutTLS = []cell{
		{served: true},
		{caller: speaksTLS, callerSays: isClearText, nodeSays: "refused*" + isTLS},
	}
	withTLS = []cell{
		{served: true},
		{caller: clearText, callerSays: isTLS, nodeSays: "refused*" + isClearText},
		{node: expired, callerSays: isExpired + "*arakoon_0*tls renew", nodeSays: ownRefused + "*expired"},
		{node: wrongCA, callerSays: isOfWrongCA + "*arakoon_0*tls_ca_cert", nodeSays: ownRefused + "*CA that isn't trusted"},
		{node: wrongName, callerSays: hasBadName + `*"other", not of "arakoon_0"`, nodeSays: ownRefused + "*wrong name"},
	}
	callerMayBeAnybody = []cell{
		{caller: noCertificate, served: true},
		{caller: expired, served: true, nodeSays: "a certificate is ignored*" + isExpired},
		{caller: wrongCA, served: true, nodeSays: "a certificate is ignored*" + isOfWrongCA},
	}
	callerIsChecked = []cell{
		{caller: expired, callerSays: "this side's certificate has expired*tls renew", nodeSays: "refused*" + isExpired},
		{caller: wrongCA, callerSays: "doesn't trust the CA of this side's certificate", nodeSays: "refused*" + isOfWrongCA},
	}
	callerIsUser = []cell{
		{caller: noCertificate, callerSays: "the other side wants a certificate*tls issue", nodeSays: "refused*the other side shows no certificate"},
	}
	// A user's name is wrong once the cluster has users, and it is none of them.
	callerIsUnknown = map[string][]cell{
		clientPort: {{caller: wrongName, callerSays: "other*is no user", nodeSays: "denied a request*other"}},
		adminPort:  {{caller: wrongName, served: true}}, // health needs no role
	}
	callerIsNode = []cell{
		{caller: noCertificate, callerSays: "[arakoon_1] has no tls_cert*tls issue arakoon_1"}, // so it doesn't start
		{caller: wrongName, callerSays: ownRefused + "*not that of node arakoon_1", nodeSays: "refused a peer*" + hasBadName + `*"other", not of "arakoon_1"`},
		{caller: ofUser, callerSays: ownRefused + "*not that of node arakoon_1", nodeSays: "refused a peer*the certificate is not for this use"},
	}
)

// allCells lists the matrix.
func allCells() (all []cell) {
	add := func(port, mode string, cells ...[]cell) {
		for _, c := range slices.Concat(cells...) {
			c.port, c.mode = port, mode
			all = append(all, c)
		}
	}
	for _, port := range []string{clientPort, adminPort} {
		add(port, none, withoutTLS)
		add(port, server, withTLS, callerMayBeAnybody)
		add(port, mutual, withTLS, callerIsChecked, callerIsUser, callerIsUnknown[port])
	}
	add(messagingPort, none, withoutTLS)
	add(messagingPort, mutual, withTLS, callerIsChecked, callerIsNode)
	return all
}
