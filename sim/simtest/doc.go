// Package simtest tests your own program against an Arakoon cluster that fails.
//
//	func TestTransfer(t *testing.T) {
//		simtest.Run(t, simtest.Config{Seeds: 200}, func(t *testing.T, c *simtest.Cluster) {
//			bank := bank.New(c.Client()) // the ordinary client
//			...                          // goroutines, time.Sleep, contexts: all in virtual time
//		})
//	}
//
// The function runs once per seed, each time against a new cluster: production's consensus, log, store
// and client port, on simulated disks and links. The seed decides which nodes crash, which links break
// and which answers get lost. A failure prints the seed, what the cluster did at that time, and the
// command that replays it. docs/guides/simtest.md is the guide; the folder examples has recipes.
//
// # Three rules
//
// Time is virtual (package testing/synctest): it advances only while every goroutine of the test waits
// for the cluster, a timer, or a channel, sync.Cond or sync.WaitGroup of the test. So:
//
//   - Don't block on real sockets.
//   - Don't call the client or sleep while you hold a sync.Mutex that another goroutine wants. A channel
//     with room for one value does the same job.
//   - Leave no goroutine behind. End them by t.Context().
//
// A test that breaks a rule doesn't hang: it fails with the lines in question, and the way out. Inside
// the function t.Run, t.Parallel and synctest.Wait can't be used, and clients, contexts and channels must
// not cross its border, in either direction.
//
// # Same seed, same run
//
// That holds if each goroutine has a client of its own, and the program takes nothing from the order of
// a map, or from randomness other than [Cluster.Seed]. Goroutines that share a client may send in any
// order. A replay that takes another way says so, with the first request that differs.
//
// # Flags of go test
//
//	-simtest.seed=17    only this seed
//	-simtest.seeds=500  so many, whatever Config.Seeds says
//	-simtest.page       write a picture of the seed that fails, or of the one asked for
//	-simtest.twice      run each seed twice, and count those that are the same
//
// # Reading the code
//
//	program ─► client ─► conn ─► network ─► conn ─► realnet/native ─► process ─► sim/internal/cluster
//	                                │                                                  │
//	                             history            loop: one goroutine runs the world ┘
//
//	run.go, fails.go     all seeds of a test; a test that must fail
//	seed.go, stuck.go    one seed in its bubble of virtual time; what keeps it from ending
//	cluster.go, loop.go  what a test gets; how the program and the world take turns
//	process.go, disk.go  a simulated node as the service for clients sees it
//	observer.go          what the world tells of its nodes; functions.go compares their user functions
//	conn.go, network.go  connections, and the way of their bytes
//	faults.go, seeded.go faults by hand, and by the seed
//	history.go           what clients sent and saw; linearizability
//	words.go             requests and answers for people
//	invariant.go         the program's own checks of the store
//	report.go, replay.go what a failure prints and draws; whether a run is the same
package simtest
