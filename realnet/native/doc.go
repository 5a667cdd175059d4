// Package native serves Arakoon's client protocol (package wire) for one node, which it knows as
// a Backend. Each connection is a session with a reader goroutine and, once an answer to an
// update can't be written directly, a writer goroutine.
//
//	socket --> reader --updates--> fair queue --> Backend.Submit --> loop: Call.HandTo
//	             |                                                     |
//	             | reads: evaluated on a view from Backend.Reads       | chosen, applied
//	socket <-----+                                                     v
//	socket <-- writer <---------------------------------------- DeliverResponses
//
// The reader writes to the socket only when all earlier updates are answered, so answers keep the
// order of their requests. Views are reference-counted and pin pages of the store; the reader
// releases them before it writes.
//
// Waking two goroutines costs more than a small request itself. So a session with nothing in its buffer
// rests in an event loop, which serves small updates and reads of one key for many sessions at a time, and
// DeliverResponses writes to its socket directly. Whatever is large, refused, incomplete or has to wait wakes
// the session, and takes the way above.
//
// # Reading order
//
//	backend, service, session    the node, the port, one connection
//	reader, requests             from bytes to a submitted update
//	call, writer                 through the loop and back to the socket
//	rest, eventloop              the short way for small requests
//	reads                        consistent and dirty reads
//	access                       in whose name a request comes; orders and their audit
//	commands, maintenance        PING, WHO_MASTER and the like; collapse and backup
//	watch, watcher, hub          WATCH; the messages of one watcher; waking those that a change concerns
//	budget                       memory for requests and answers
//	fairqueue, quota             a fair share of the node for each connection's updates, and for its reads
//	counters, statistics         STATISTICS and the figures for metrics
package native
