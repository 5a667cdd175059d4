// Package command defines the requests that clients send (updates and queries), their results, and
// the binary encoding of updates. It is shared by the store, the reference model, the wire protocol
// and the clients, so it contains only data types and their encoding, and no state.
//
//	client -> Update -> Limits.Check -> Encode -> log -> Decode -> store -> Result
//	client -> Query -------------------------------------> view of store -> QueryResult
//
// # Updates and queries
//
// An [Update] may change the state. It is replicated through the log and produces a [Result]. A
// [Query] reads one consistent state and produces a [QueryResult]. Both results carry a [Code] from
// Arakoon's table of return codes. For failures that the OCaml Arakoon also reports, the messages
// are the same, apart from the truncation of very long ones, because clients compare some of them.
// [Assert] and [AssertExists] can be used both as a step of a sequence and as a query.
//
// Keys and values are arbitrary bytes, and the empty key is valid. Keys are ordered like Go
// strings: by unsigned bytes, with a prefix sorting before its extensions. Keys are strings because
// they are compared and looked up frequently. Values are byte slices that must not be modified once
// they are part of a command or result. An absent value is represented by [None], never by nil.
//
// # Order of lists
//
// The lists in a [QueryResult] are in their natural order. Range queries return keys in ascending
// order, or descending for [RevRangeEntries]. Other queries return values in the order of the
// requested keys. The Arakoon protocol transmits all of these lists in reverse, except for
// MULTI_GET_OPTION. Package wire performs that reversal.
//
// # Reading order
//
//	update.go       updates
//	query.go        queries and range bounds
//	result.go       results and return codes
//	codec.go        the encoding of updates
//	limits.go       size limits
//	function.go     the contract of user functions
//	describe.go     human-readable descriptions
//	span.go         the keys that a request names
//	user.go         user names and roles (package auth has the rules)
//	userchange.go   updates that change users
//	authcall.go     the calls of etcd's Auth service
//	certificate.go  the fingerprints of certificates
//	password.go     the stored form of passwords
//	caller.go       attaching the caller's identity to a command
//	feature.go      optional features, and the envelope of MVCC updates
//	load.go         bulk loads, and read-only requests to the MVCC store
//	owners.go       listing the owners of leases
package command
