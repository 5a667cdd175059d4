// Package etcd serves etcd's gRPC API on one node, backed by the MVCC store of package mvcc. It is
// the only package that imports gRPC. The node accesses it through the interfaces in package
// backend.
//
//	client --> conn --> call --+-- update, keep-alive --> master? --yes--> event loop
//	                           |                             +------no---> forwarder ==> master
//	                           +-- read --> read index (from the master) --> local view
//	                           +-- watch --> local views, woken by the hub
//
// Any node accepts any request. An update is retried on another master only if it has certainly not
// been executed. If its outcome is unknown, the client receives the status code UNKNOWN, which
// clients do not retry automatically.
//
// # Reading order
//
//	server, call                    the gRPC server and the interceptor for all calls
//	kv, convert, errors             the KV service, and conversion of messages and errors
//	store, node, reads              authorization and updates, event loop calls, linearizable reads
//	master                          locating the master and retrying requests
//	forward_client, forward_server  the stream that forwards requests between nodes
//	watch, watchstream, hub         single watchers, watch streams, and waking watchers
//	dryrun                          letting small watch responses skip the memory queue
//	lease, cluster                  the Lease, Cluster and Maintenance services
//	conn, budget                    connection slots and memory limits
//	stats                           metrics for the admin port
package etcd
