// Package h2 carries the calls of the etcd port over gRPC, within the memory that the guard.Gate
// grants. It accesses the services through the interfaces in package transport.
//
// On its own, gRPC would buffer at least 64 KiB for every stream, would open the window for a whole
// message without asking the handler, and would not report when a response has left its queue. This
// package therefore sits between the socket and gRPC, and takes over a part of HTTP/2:
//
//	           +-- DATA frames ----> stream --- requests ---> handler
//	socket --> conn                                              |
//	           +-- other frames ---> gRPC <---- responses -------+
//	socket <-- conn <--------------- gRPC
//
// A stream opens its window only when the memory for a request has been granted. It keeps the claim
// for a response until conn has seen gRPC write or drop that response.
//
// # Upgrading gRPC
//
// This design depends on behaviour that gRPC does not document. grpc_test.go describes each assumption
// beside a test that checks it against the library, and the code names the test where it relies on
// one. Run these tests first after an upgrade, and add one for any new assumption.
//
// # Reading order
//
//	server  gRPC's options, and the two functions that gRPC calls
//	conn    a connection and its set of streams
//	frames  reading and writing frames, and the window of the connection
//	stream  the messages of a call, their claims, and the window of the stream
//	codec   protobuf decoding and encoding in bounded memory
package h2
