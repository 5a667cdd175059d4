// Package tlsmatrix makes each mistake in the set-up of TLS, on each port and in each mode, and reads what
// both sides say of it. It is the first part of "arakoon-lab tls".
//
// Each cell has a node of its own, since a node logs a cause once a minute and takes a bad certificate only
// at its start. The caller has its own configuration file. It is "arakoon get" on the client port,
// "arakoon node health" on the admin port, and a second node on the messaging port.
//
// A cell is red unless the caller is served or refused as it should be, well within its time-out, and both
// the caller and the node's log have the expected words.
//
// Reading order: cells (what is expected), setup (files), matrix (running and judging), log.
package tlsmatrix
