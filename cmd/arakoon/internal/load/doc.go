// Package load puts a load on a store and verifies what it reads. It is the work of "arakoon bench", and
// of make bench-peers, where the store may also be etcd.
//
//	data := load.NewData(prefix, 10_000, 100)
//	err := data.Fill(ctx, store, timeout)
//	run := data.Start(ctx, load.Load{Kind: load.Updates, Clients: 64, Timeout: timeout}, store)
//	run.Wait(ctx, 10*time.Second)
//	window := run.Take() // answers, latencies, the longest stall
//	err = run.Stop()
//
// A client is a goroutine that sends a request, waits for the answer, and sends the next one. So a store that
// stalls delays only one request of each client: look at the longest stall beside the percentiles.
//
// The files, in reading order:
//
//	store.go   what a load needs of a store
//	data.go    keys, values, and how a wrong or stale value is recognized
//	load.go    the kinds of load, and one client
//	run.go     all clients, from Start to Stop
//	plan.go    "arakoon bench": its bounds, and its keys from first to last
//	result.go  the histogram
package load
