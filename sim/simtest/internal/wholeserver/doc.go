// Package wholeserver holds the tests that simulate the whole server. It has no other code.
//
// Three production nodes, with their event loops, workers, peer transport, TLS and both client ports,
// run under the random faults of package simtest. A workload uses them through the native client, etcd's
// gRPC API and the JSON gateway. Each seed enables a random subset of the sites of package rare.
//
// # Checks
//
// All responses are compared with one reference: the states that a store in memory passes through when it
// executes the log of the cluster. A response, including an error that states a reason, must be explained by
// one of the states during its call. If the call may return stale data, any earlier state is also accepted.
// Package history searches for that state. It compares the reads and updates of keys itself, and gets a
// predicate for every other response. A response of the etcd API for which there is no check fails the seed.
//
// Each seed also checks these properties:
//
//   - No update is executed more often than it was sent, and the requests of a connection take effect in order.
//   - An update that was refused is never executed.
//   - Watches deliver their events in order, completely and without duplicates. No progress
//     notification is ahead of its events.
//   - Leases never expire early, and the holder of a lock keeps it until its lease ends.
//   - No request succeeds without the role or the login that it requires.
//   - Once the faults have stopped, every node votes again and every call is answered. Events, expiries and
//     the handover of a lock then have a deadline. Silent periods keep later updates from concealing a miss.
//   - No goroutine, memory, stream or watcher outlives its connection or its node.
//   - A follower that restarts under the same master can forward an update at once.
//
// "go test" runs a fixed set of seeds. This command runs fresh ones:
//
//	go test -v -timeout 0 -run 'TestServer$' ./sim/simtest/internal/wholeserver -simtest.from=random -simtest.for=30m
//
// # Reading order
//
//	server_test.go     the phases of a seed, its limits, and the checks for progress and leaks
//	rare_test.go       the tiny limits and the rare paths of a seed
//	actor_test.go      the goroutines of the workload, their clients and their bursts
//	exchange_test.go   recording the calls of the etcd API
//	gateway_test.go    sending these calls through the JSON gateway
//	verifier_test.go   comparing the records with the log
//	keys_test.go       reads and updates in both key spaces
//	pipeline_test.go   pipelined requests of the native protocol
//	watch_test.go      native watches
//	etcdwatch_test.go  watch streams of the etcd API
//	lease_test.go      leases
//	lock_test.go       locks and elections
//	roles_test.go      users whose roles change, forbidden requests, logins, and an intruder
//	auth_test.go       changes of users and roles through etcd's API
//	stale_test.go      connections that outlive their master or their token
//	outcome_test.go    invalid updates, and the errors that must reach a client
//	operator_test.go   admin requests, snapshots and backups
//	coverage_test.go   the calls and commands that a sweep must use
//	mutants_test.go    the injected bugs that the checks must find
package wholeserver
