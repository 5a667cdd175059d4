// Package gateway carries the calls of the etcd port as JSON over HTTP, in the format of etcd's
// gateway and within the memory that the guard.Gate grants. It accesses the services through the
// interfaces in package transport, so a JSON call is admitted, authorized and counted like a gRPC call.
// Its HTTP server also serves the port's other pages, such as the health endpoints. Package h2
// passes on the requests that arrive over HTTP/2.
//
// # Reading order
//
//	server.go      the HTTP server, its connections, and the checks for all requests
//	gateway.go     the use of etcd's generated code, which maps paths to methods
//	call.go        one call, from its admission to its last response
//	jsonreader.go  requests in bounded memory
//	jsonwriter.go  responses in bounded memory
//	websocket.go   the same calls over a WebSocket
package gateway
