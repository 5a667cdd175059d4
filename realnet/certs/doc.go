// Package certs is what nodes and clients share of TLS: certificates that are read anew when their
// files change, the rule that says whose a certificate is, and a sentence for each mistake. It needs
// the standard library only.
//
//	CA, certificate, key --Open--> Files --Current--> Bundle --Identify--> Identity
//	                                 |
//	                                 +--ClientConfig--> tls.Config --Handshake--> connection, or *Error
//
// A certificate has one name: its common name, or without one its first DNS name. It is a node's if it
// may serve (extended key usage serverAuth, or no such extension), and a user's otherwise. Addresses
// prove nothing and are never compared.
//
// # Reading order
//
//	bundle, files   one reading of the files; reading them again
//	dial            the connecting side
//	protocol        versions and cipher suites
//	explain         from an error of crypto/tls to a sentence
package certs
