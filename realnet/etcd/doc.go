// Package etcd serves etcd's gRPC API and its JSON gateway on one node, backed by package mvcc. It is
// the only package that imports gRPC. The node accesses it through the interfaces in package
// backend.
//
//	client --> conn --> call --+-- update ------> Replica.Forward
//	                           +-- keep-alive --> Replica.QueryLeader
//	                           +-- read --------> Replica.ReadAnywhere --> local view
//	                           +-- watch -------> local views, woken by package watchers
//
// Any node accepts any request. Package replica finds the master, forwards the request and repeats
// it after a change of master, so those rules run under the simulator. This package converts
// messages, authorizes callers and charges them at the guard.Gate. If the outcome of an update is unknown,
// the client receives the status code UNKNOWN.
//
// # Reading order
//
//	server, call                    the gRPC server and the interceptor for all calls
//	identify, auth, session         tokens, password checks, and the logins of a connection
//	kv, convert, errors             the KV service, and conversion of messages and errors
//	store, node, reads              authorization and updates, event loop calls, linearizable reads
//	watch, watchstream, watchround  single watchers, watch streams, and reading their events
//	lease, cluster                  the Lease, Cluster and Maintenance services
//	lock, lockwaiter, lockwatch     the Lock and Election services, which run the rules of package locks
//	moveleader, unsupported         leadership transfers, and the alternatives to the missing calls
//	snapshot                        the Snapshot call, which converts one of the node's backups
//	conn, frames, stream, codec     connections, flow control, the claims of a call, and encoding
//	listener, http, probes          detection of the protocol, the HTTP server, and health endpoints
//	gateway, httpcall               the JSON gateway, whose calls pass through the same interceptor
//	jsonreader, jsonwriter          JSON requests and responses in bounded memory
//	stats                           metrics for the admin port
package etcd
