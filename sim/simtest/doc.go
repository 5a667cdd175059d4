// Package simtest tests applications against a simulated Arakoon cluster with injected faults.
//
//	func TestTransfer(t *testing.T) {
//		simtest.Run(t, simtest.Config{Seeds: 200}, func(t *testing.T, c *simtest.Cluster) {
//			bank := bank.New(c.Client()) // a regular *client.Client
//			...                          // goroutines, timers and contexts use virtual time
//		})
//	}
//
// [Run] calls the test function once per seed, each time with a new cluster. The nodes are unmodified
// production servers on simulated disks and a simulated network. The seed determines which nodes crash,
// which connections break and which responses are lost. When a seed fails, Run leaves out the faults that
// the failure does not need. The report starts with the update that broke the invariant and the previous write
// of its keys. It then shows the remaining faults, the program's last calls on the keys involved, its watches and
// leases, and a command that replays the run.
//
// For programs that use etcd's Go client, add package etcdsim. This package does not link gRPC.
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
// goroutines and a suggested fix. So does a program with a busy loop, a deadlock or a panic in any goroutine.
//
// The test function must not call t.Run, t.Parallel or synctest.Wait. Clients, contexts and
// channels that it creates must not be used outside it, and it must not use any that were created
// outside.
//
// # Determinism
//
// The simulation releases one network or disk event at a time, but the Go runtime makes random choices
// of its own, such as the order of a select statement or of a map. With plain go test, a seed therefore
// usually produces the same run, but not always. This command takes the same arguments as go test, and
// makes those choices depend on the seed:
//
//	go run github.com/openvstorage/arakoon-go/cmd/tools/exacttest
//
// A replay that diverges from the failed run reports the first event or call that differs.
//
// # Flags
//
// The package adds these flags to go test:
//
//	-simtest.seed=17       run only this seed
//	-simtest.faults=t1,t4  with -simtest.seed, inject only these random faults
//	-simtest.seeds=500     run this many seeds, overriding Config.Seeds
//	-simtest.from=1000     start at this seed, or at a random one with the value "random"
//	-simtest.for=10m       start new seeds for this long in each call of Run
//	-simtest.shard=2/8     run only every eighth seed, starting with the second
//	-simtest.minimize=30s  time limit for minimizing a failure, or 0 to turn that off
//	-simtest.page          write an HTML timeline of the failed seed, or of the selected seed
//	-simtest.dir=/tmp/out  with -simtest.page, write the timeline to this directory
//	-simtest.log           print the log output of the nodes
//	-simtest.twice         run each seed in two processes, and count the seeds whose runs are identical
//
// # Implementation
//
// This package selects seeds and writes reports. The packages below it do the rest:
//
//	internal/sched        the loop that runs one event at a time
//	internal/vnet         the network
//	internal/host         nodes, disks, faults, and the supervision of a run
//	internal/history      calls, the log, and the linearizability check
//	etcdsim               etcd's client
//	internal/wholeserver  the tests that use all of this to check Arakoon itself
//
// # Reading order
//
//	run.go, flags.go                     running the seeds of a test
//	cluster.go, faults.go, invariant.go  the methods of Cluster
//	fails.go                             tests that are expected to fail
//	trial.go, minimize.go                running a seed in a child process, and leaving out faults
//	crash.go, trail.go                   reporting a panic that ends the process
//	report.go, trigger.go                failure reports
//	page.go, replay.go                   timelines, and comparison of runs
package simtest
