// Package h2 serves HTTP/2 (RFC 9113) on the etcd port, within the memory that the guard.Gate grants.
// It routes each request by its content type, because a proxy sends gRPC calls, health checks and JSON
// requests over one connection. It accesses the services through the interfaces in package transport.
//
//	                               +-- application/grpc --> transport.Call
//	socket --> reader --> stream --+
//	socket <-- writer <-- stream   +-- anything else -----> Config.HTTP
//
// The servers of gRPC and net/http cannot do this job. gRPC refuses other requests, buffers at least
// 64 KiB for every stream, and does not report when a response has left its queue. net/http cannot
// open the window of one stream for one message. Parsing frames and compressing headers is left to
// golang.org/x/net/http2.
//
// # Memory
//
// Every stream is admitted as a call, and counts until its handler has returned and its responses have
// been written or dropped. Its window opens beyond the initial size only when the memory for a request has
// been granted, and the connection pays for large initial windows (see window.go). A stream keeps the claim for a
// response until the writer has taken the last byte. Frames that belong to no admitted stream wait in a small
// buffer, and the reader pauses while that buffer is full.
//
// # Reading order
//
//	server.go  the settings, and the pool of goroutines
//	reader.go  incoming frames
//	conn.go    the life of a connection, and routing and admitting a request
//	writer.go  outgoing frames, and the client's windows
//	stream.go  the state of a stream
//	window.go  the server's windows, and the memory for input that has not been admitted
//	goaway.go  the end of a connection
//	grpc.go    the headers, messages and status of a gRPC call
//	http.go    any other request
//	codec.go   protobuf and gzip in bounded memory
package h2
