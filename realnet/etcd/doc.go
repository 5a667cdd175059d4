// Package etcd serves etcd's API on one node, backed by package mvcc. This package holds the services.
// Packages h2 and gateway carry their calls as gRPC and as JSON, and package transport defines the
// interfaces between the two sides. No other part of the server imports gRPC. The node accesses the
// port through the interfaces in package backend.
//
//	client --+-- h2 -------+--> call --+-- update ------> Replica.Forward
//	         +-- gateway --+           +-- keep-alive --> Replica.QueryLeader
//	                                   +-- read --------> Replica.ReadAnywhere --> local view
//	                                   +-- watch -------> local views, woken by package watchers
//
// Any node accepts any request. Package replica finds the master, forwards the request and repeats
// it after a change of master, so those rules run under the simulator. This package converts
// messages, authorizes callers and charges them at the guard.Gate. If the outcome of an update is unknown,
// the client receives the status code UNKNOWN.
//
// # Adding a call
//
// Add a method with the call's name to Server, in the file of its service, and remove the call from
// the list in unsupported.go. That serves it over both gRPC and JSON, with admission control and
// metrics. The method must authorize the caller, as Server.query and Server.update do. Server.Put in
// kv.go is a short example. A whole new service must also be listed in methods.go.
//
// # Reading order
//
//	server.go, methods.go                    starting and stopping, and the table of methods for both protocols
//	listener.go, conn.go                     detection of the protocol, and connections
//	admit.go, call.go                        the limits on concurrent calls, and the steps of every call
//	identify.go, auth.go, session.go         tokens, password checks, and the logins of a connection
//	users.go                                 the calls that manage users and roles
//	kv.go, convert.go, errors.go             the KV service, and conversion of messages and errors
//	store.go, node.go, reads.go              authorization and updates, event loop calls, linearizable reads
//	watch.go, watchstream.go, watchround.go  single watchers, watch streams, and reading their events
//	lease.go, keepalive.go                   the Lease service
//	members.go, cluster.go                   the Cluster and Maintenance services
//	lock.go, lockwaiter.go, lockwatch.go     the Lock and Election services, which run the rules of package locks
//	moveleader.go, unsupported.go            leadership transfers, and the alternatives to the missing calls
//	snapshot.go                              the Snapshot call, which converts one of the node's backups
//	pages.go, health.go, stats.go            the HTTP pages, the health service of gRPC, and metrics
//
// # Subpackages
//
//	internal/transport  the contract between the services and the protocols
//	internal/h2         HTTP/2 and gRPC: frames, streams and flow control
//	internal/gateway    JSON over HTTP
package etcd
