// Package load generates load on a cluster and records rates, latencies and stalls. It implements
// "arakoon bench", and it is the load generator of the end-to-end tests and of "make bench".
//
// # Closed and open loops
//
// In a closed loop, each client sends a request, waits for the response, and then sends the next
// request. This measures the highest rate that a cluster sustains. [Run] is the closed-loop engine.
// A stall of the cluster delays only one request per client, so it barely affects the percentiles
// and must be read from [Window.Stall].
//
// In an open loop, requests are sent at a fixed rate regardless of the responses, and latency is
// measured from the time at which a request was due. A stall then shows in the percentiles, as it
// would for independent users. [Open] is the open-loop engine.
//
// Both engines report to a [Recorder], which returns its measurements one [Window] at a time.
//
// # Verified workloads
//
// A [Data] tracks the versions of its keys, so that every value that is read can be checked. Its
// clients use a [Store], which may be the client library, a raw connection or another database.
//
//	data := load.NewData(prefix, 10_000, 100)
//	err := data.Fill(ctx, store, timeout)
//	run := data.Start(ctx, load.Load{Kind: load.Mixed, Clients: 64, Timeout: timeout}, store)
//	run.Wait(ctx, 10*time.Second)
//	window := run.Take()
//	err = run.Stop() // wraps ErrWrong after a wrong or stale read
//
// # Raw workloads
//
// A [Keys] keeps no state per key, so it can describe millions of keys. Its clients send encoded
// requests from a [Source] on a [Conn] and check only the status code of each response, which
// leaves most of the CPU time to the nodes. A [Router] lets them follow the master through failures.
//
//	keys := load.Keys{Count: 1_000_000, Value: 100}
//	clients := load.Closed{Router: load.NewRouter(findMaster), Cluster: id, Clients: 256, Source: keys.Updates()}
//	window, err := clients.Measure(ctx, time.Second, 10*time.Second, nil)
//
// # Reading order
//
//	recorder.go   Recorder and Window
//	run.go        the closed-loop engine
//	conn.go       the raw client of the native protocol
//	router.go     finding the master, and reconnecting
//	keys.go       keys and requests of raw workloads
//	closed.go     raw clients for the closed-loop engine
//	calls.go      clients for the closed-loop engine that call a function
//	open.go       the open-loop engine
//	batches.go    bulk loading of Keys
//	store.go      the Store interface and its implementations
//	data.go       keys and values of verified workloads
//	worker.go     verifying clients for the closed-loop engine
//	plan.go       "arakoon bench": its limits and its steps
//	histogram.go  the histogram that "arakoon bench" prints
package load
