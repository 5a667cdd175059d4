// Package wire implements the client and server sides of the Arakoon client protocol. The encoding
// is byte-for-byte compatible with the original OCaml implementation.
//
// A connection starts with a prologue (magic number, protocol version 1, cluster ID), to which the
// server does not respond. The client then sends commands, and the server responds to them in
// order. A client may pipeline commands without waiting for earlier responses.
//
//	command     := word i32 (opcode | 0xb1ff0000), then the fields of that opcode
//	response    := code i32 = 0, then the result   |   code i32 > 0, message string
//	i32, i64    := little endian, signed
//	string      := length i32, bytes
//	bool        := 00 | 01
//	option T    := 00 | 01 T
//	list T      := count i32, T ...   (see "List order" below)
//	consistency := 00 (consistent) | 01 (no guarantees) | 02 index i64 (at least)
//
// An update passes through the following functions. Queries use AppendQuery and AppendQueryResult
// instead.
//
//	client                      server
//	AppendUpdate ── command ──► Scanner.Scan ─► DecodeRequest
//	ReadReply    ◄─ response ── AppendResult ◄─ command.Result
//
// # List order
//
// Most lists are transmitted in reverse, and all existing clients depend on this. The results of
// RANGE, PREFIX_KEYS and RANGE_ENTRIES and the keys of a range assertion are sent in descending
// order. REV_RANGE_ENTRIES results are sent in ascending order, and MULTI_GET results in reverse
// request order. Only MULTI_GET_OPTION results are sent in request order. This package reverses the
// lists as needed, so the types of package command always use the natural order.
//
// # Reading order
//
//	op.go                     opcodes and the field layout of each command
//	messages.go               fixed error messages
//	prologue.go               the connection prologue, and the hint for HTTP clients
//	identify.go               protocol extension for clients that do not know the cluster ID
//	scan.go                   Scanner, which finds command boundaries in a byte stream
//	request.go                command decoding
//	encode.go                 command encoding
//	sequence.go               encoding and decoding of the SEQUENCE payload
//	response.go               response encoding
//	reply.go, replyreader.go  response decoding
//	users.go                  protocol extension for users and roles
//	features.go               protocol extension for optional features
//	watch.go                  protocol extension for watches
//	backup.go                 protocol extension for backups
//	load.go                   protocol extension for bulk loads
//	stats.go                  the STATISTICS payload
//	codec.go                  primitive types
package wire
