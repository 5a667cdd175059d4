// Package certs contains the TLS code shared by nodes and clients. It reloads certificates when
// their files change, maps certificates to identities, and translates TLS failures into actionable
// error messages. It depends only on the standard library.
//
//	CA, certificate, key --Open--> Files --Current--> Bundle --Identify--> Identity
//	                                 |
//	                                 +--ClientConfig--> tls.Config --Handshake--> connection, or *Error
//
// A certificate has a single name, which is its common name or else its first DNS name. It
// identifies a node if it is valid for server authentication (it has the extended key usage
// serverAuth, or no such extension), and a user otherwise. Network addresses are used for
// authentication only under a [PeerRule].
//
// # Reading order
//
//	bundle.go, files.go  a loaded set of certificates, and reloading it
//	dial.go              the client side of a connection
//	peers.go             etcd's rule for the certificates of peers
//	protocol.go          TLS versions and cipher suites
//	explain.go           translating crypto/tls errors into messages for operators
package certs
