// Package simtest tests applications against a simulated Arakoon cluster with injected faults.
//
//	func TestTransfer(t *testing.T) {
//		simtest.Run(t, simtest.Config{Seeds: 200}, func(t *testing.T, c *simtest.Cluster) {
//			bank := bank.New(c.Client()) // a regular *client.Client
//			...                          // goroutines, timers and contexts use virtual time
//		})
//	}
//
// [Run] calls the test function once per seed, each time with a new cluster. The nodes run the
// production code for consensus, logging, storage and the client protocol on simulated disks and a
// simulated network. The seed determines which nodes crash, which connections break and which
// responses are lost. When a seed fails, the report shows the seed, the cluster events that
// preceded the failure, and a command that replays the run.
//
// In this documentation, "the program" is the test function together with the application code that
// it calls. See docs/guides/simtest.md for a tutorial, and the examples directory for complete
// programs such as a lock and a work queue.
//
// # Virtual time
//
// Each seed runs in a bubble of package [testing/synctest]. Virtual time advances only while every
// goroutine in the bubble is blocked on the cluster, on a timer, or on a channel, sync.Cond or
// sync.WaitGroup that belongs to the bubble. The program must therefore follow three rules:
//
//   - Do not block on real sockets.
//   - Do not call the client or sleep while holding a sync.Mutex that another goroutine may wait
//     for. Use a channel with a capacity of 1 as the lock instead.
//   - Do not leak goroutines. Stop them when t.Context() is canceled.
//
// A test that violates a rule does not hang. It fails with the source locations of the offending
// goroutines and a suggested fix.
//
// The test function must not call t.Run, t.Parallel or synctest.Wait. Clients, contexts and
// channels that it creates must not be used outside it, and it must not use any that were created
// outside.
//
// # Determinism
//
// A seed always produces the same run, provided that each goroutine has its own client and that the
// program depends neither on map iteration order nor on randomness other than [Cluster.Seed]. If
// goroutines share a client, the Go scheduler determines the order of their requests. A replay that
// diverges from the failed run reports the first request that differs.
//
// # Flags
//
// The package adds these flags to go test:
//
//	-simtest.seed=17    run only this seed
//	-simtest.seeds=500  run this many seeds, overriding Config.Seeds
//	-simtest.page       write an HTML timeline of the failed seed, or of the selected seed
//	-simtest.twice      run each seed twice, and count the seeds whose runs are identical
//
// # Implementation
//
//	program ─► client ─► conn ─► network ─► conn ─► realnet/native ─► process ─► sim/internal/cluster
//	                                │                                                  │
//	                             history       loop: one goroutine runs the simulation ┘
//
// The nodes live in a single-threaded discrete-event simulation, called the world. Clients and the
// nodes' protocol servers are ordinary goroutines. Read the files in this order:
//
//	run.go, fails.go        running all seeds of a test, and tests that are expected to fail
//	seed.go, goroutines.go  running one seed in a bubble, and diagnosing a stuck bubble
//	cluster.go, loop.go     the Cluster type, and the loop that alternates world and goroutines
//	process.go, disk.go     adapting a simulated node to the native protocol server
//	observer.go             receiving events from the world
//	functions.go            detecting nondeterministic user functions
//	conn.go, network.go     simulated client connections
//	faults.go, injector.go  manual faults and random faults
//	history.go              recording requests and responses, and checking linearizability
//	format.go               formatting requests and responses for reports
//	invariant.go            the program's invariants
//	report.go, replay.go    failure reports, timelines, and comparison of runs
package simtest
