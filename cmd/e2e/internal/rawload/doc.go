// Package rawload generates the heavy loads of the end-to-end tests and of "make bench". It builds on
// package load, which has the closed-loop engine and records the results.
//
// A [Keys] keeps no state per key, so it can describe millions of keys. Its clients send encoded
// requests from a [Source] on a [Conn] and check only the status code of each response, which
// leaves most of the CPU time to the nodes. A [Router] lets them follow the master through failures.
//
//	keys := rawload.Keys{Count: 1_000_000, Value: 100}
//	clients := rawload.ClosedLoop{Router: rawload.NewRouter(findMaster), Cluster: id, Clients: 256, Source: keys.Updates()}
//	window, err := clients.Measure(ctx, time.Second, 10*time.Second, nil)
//
// In an open loop, requests are sent at a fixed rate regardless of the responses, and latency is
// measured from the time at which a request was due. A stall then shows in the percentiles, as it
// would for independent users. [OpenLoop] is the open-loop engine.
//
// # Reading order
//
//	conn.go     the raw client of the native protocol
//	router.go   finding the master, and reconnecting
//	keys.go     keys and requests
//	closed.go   raw clients for the closed-loop engine
//	calls.go    clients for the closed-loop engine that call a function
//	open.go     the open-loop engine
//	batches.go  bulk loading of Keys
//	store.go    a raw connection as a load.Store
package rawload
