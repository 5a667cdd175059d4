package native

import (
	"encoding/binary"
	"net"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// FirstByte begins every connection of the native protocol, and no connection of HTTP or TLS.
const FirstByte = byte(wire.Magic & 0xff)

// SharedPort serves the native protocol on the listeners of the etcd port. It implements backend.Native.
type SharedPort struct {
	Server *Server // must have been started
	// NeedsCertificate refuses a TLS client without a certificate. A separate client port does that in the
	// handshake, but the etcd port must let such a client log in with a password.
	NeedsCertificate bool
}

// Recognizes implements backend.Native.
func (SharedPort) Recognizes(first []byte) bool {
	return binary.LittleEndian.Uint32(first) == wire.Magic
}

// OperatorSlots implements backend.Native.
func (p SharedPort) OperatorSlots() *guard.Slots { return p.Server.operatorSlots }

// Adopt implements backend.Native.
func (p SharedPort) Adopt(nc net.Conn, first []byte) {
	if c := tlslistener.Describe(nc); p.NeedsCertificate && c.Encrypted && !c.Identity.Verified {
		p.Server.warnings.Warn("refused a connection: "+guard.Cause(certs.NoCertificate.String()),
			"remote", nc.RemoteAddr().String(), "next", certs.NoCertificate.Next())
		guard.WriteLast(nc, wire.AppendError(nil, command.CodeNotSupported, wire.MsgNoCertificate))
		_ = nc.Close() // the socket may already be closed
		return
	}
	p.Server.startSession(nc, first)
}
