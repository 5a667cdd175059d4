// Package etcd serves etcd's gRPC API for one node, on the key space of package mvcc. It is the only
// package that imports gRPC; the node knows it through package backend.
//
//	client --> conn --> call --+-- update, keep-alive --> master? --yes--> the node's loop
//	                           |                             +------no---> link ==> relay of the master
//	                           +-- read --> read index (from the master) --> this node's view
//	                           +-- watch --> this node's views; the hub says when
//
// Any node answers any call. An update is sent to another master only while it is certain that nothing was
// done. If its outcome is unknown the client gets the code UNKNOWN, which no client repeats by itself.
//
// # Reading order
//
//	server, call             the port; what stands around every call
//	kv, convert, errors      keys: etcd's messages to requests and back
//	store, node, reads       roles and updates; the way through the loop; linearizable reads at any node
//	master, link, relay      finding the master; both ends of the stream between two nodes
//	watch, watchstream, hub  one watcher; all of one stream; waking those that an event concerns
//	trial                    whether a stream that waits for memory needs any
//	lease, cluster           leases; status, members and maintenance
//	conn, budget             connection slots and memory
//	stats                    figures for the admin port
package etcd
