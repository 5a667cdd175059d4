// Package admin is what operators see of a node, and how they give it orders: the HTTP admin port,
// the types of its answers, and the log lines about changes of status.
//
//	Backend: Status, Vitals --+
//	peer.Transport -----------+--> Server --> GET /, /statusz, /livez, /readyz, /metrics
//	service.Service ----------+
//	Controller <------------------ Server <-- POST /handover, /locality, /members
//
// Pages are built from what the node has published, so they work while its loop hangs. Only the full
// /statusz may wait for the loop, to get a view of the state.
//
// # Reading order
//
//	backend, server, listener   the node, the routes, the connections
//	access                      which callers may see pages and give orders
//	orders                      the POST requests
//	statuspage, status, html    the JSON types; how they are filled; the page for people (status.html)
//	members, votes              the members, and how many more failures the cluster tolerates
//	health, metrics             /livez and /readyz; /metrics
//	changelog                   log lines about masters, votes and members
package admin
