// Package load generates load on a cluster and records rates, latencies and stalls. It implements
// "arakoon cluster bench", and the end-to-end tests and "make bench" build on it.
//
// # The closed loop
//
// In a closed loop, each client sends a request, waits for the response, and then sends the next
// request. This measures the highest rate that a cluster sustains. [Run] is the closed-loop engine.
// A stall of the cluster delays only one request per client, so it barely affects the percentiles
// and must be read from [Window.Stall].
//
// A Run reports to a [Recorder], which returns its measurements one [Window] at a time.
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
// # Reading order
//
//	recorder.go   Recorder and Window
//	run.go        the closed-loop engine
//	store.go      the Store interface and its implementation
//	data.go       keys and values of verified workloads
//	worker.go     verifying clients for the closed-loop engine
//	plan.go       "arakoon cluster bench": its limits and its steps
//	histogram.go  the histogram that "arakoon cluster bench" prints
package load
