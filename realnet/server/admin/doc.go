// Package admin implements the HTTP admin port of a node, which serves status pages, health checks
// and metrics, and accepts admin requests. It also defines the JSON response types and logs changes
// of the node's status.
//
//	Backend: Status, Vitals --+
//	peer.Transport -----------+--> Server --> GET /, /internals, /keys, /key, /watch, /top, /clients, /sizes,
//	native.Server ------------+                   /statusz, /livez, /readyz, /metrics
//	Controller <------------------ Server <-- POST /handover, /locality, /members, /acknowledge, /backup,
//	                                               /bootstrap, /serve-alone
//
// Pages are built from the state that the node last published, so they remain available if its
// event loop hangs. Only the key browser, /watch and the full /statusz may wait for the event loop,
// because they need a view of the state machine.
//
// The HTML status page shows the whole cluster. The admin ports of other nodes may be bound to
// loopback, so the page sends a membership query to their client ports instead. Each response
// includes the health of the responding node. The page is rendered without scripts: package
// diagnosis identifies problems, package chart plots the last half hour, and package keylist reads
// keys for the key browser.
//
// # Reading order
//
//	backend.go, server.go, listener.go    the interface to the node, routes, and connections
//	shared.go                             the listeners of a node that has no admin port of its own
//	access.go                             authorization for pages, keys and admin requests
//	requests.go                           admin requests (POST)
//	watch.go                              streaming the changes under a prefix as JSON lines
//	statuspage.go, status.go              the JSON types of /statusz, and the code that fills them
//	members.go, votes.go                  the membership, and the votes that this node can count
//	health.go, metrics.go                 /livez, /readyz and /metrics
//	admission.go                          the metrics of the admission controller
//	etcd.go                               the etcd sections of /statusz and /metrics
//	etcdnames.go                          the metrics that have etcd's names
//	backup.go                             requests, status, metrics and log messages of continuous backup
//	incidents.go, loads.go                unacknowledged incidents, and unfinished bulk loads
//	report.go, survey.go                  reporting this node's health, and querying that of other nodes
//	index.go, cards.go, keys.go, html.go  the HTML pages, whose templates are in the directory pages
//	top.go                                the busiest clients and the largest prefixes
//	changelog.go, events.go               logging changes of the status, and keeping them for the status page
package admin
