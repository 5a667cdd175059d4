// Package admin is what operators see of a node, and how they give it orders: the HTTP admin port,
// the types of its answers, and the log lines about changes of status.
//
//	Backend: Status, Vitals --+
//	peer.Transport -----------+--> Server --> GET /, /keys, /watch, /statusz, /livez, /readyz, /metrics
//	native.Server ----------+
//	Controller <------------------ Server <-- POST /handover, /locality, /members
//
// Pages are built from what the node has published, so they work while its loop hangs. Only the full
// /statusz and /keys may wait for the loop, to get a view of the state.
//
// The page for people shows the whole cluster. Other nodes' admin ports may be open to their own machines
// only, so it asks their client ports for the members, and each answer has that node's health. It has no
// scripts: package diagnosis says what is wrong, package chart draws the last half hour, and package
// keylist reads keys.
//
// # Reading order
//
//	backend, server, listener   the node, the routes, the connections
//	access                      which callers may see pages, read keys and give orders
//	orders                      the POST requests
//	watch                       a prefix followed as JSON lines
//	statuspage, status          the JSON types; how they are filled
//	members, votes              the members, and how many more failures the cluster tolerates
//	health, metrics             /livez and /readyz; /metrics
//	etcd                        what both /statusz and /metrics say of etcd's clients
//	report, survey              what this node tells others of its health; asking them for theirs
//	index, cards, keys, html    the pages for people, and their templates (folder pages)
//	changelog                   log lines about masters, votes and members
package admin
