// Package server holds the tests that simulate the whole server. It has no other code.
//
// Three production nodes, with their event loops, workers, peer transport, TLS and both client ports,
// run under the random faults of package simtest. The real native client and etcd's Go client run a
// workload against them. Each seed checks these properties:
//
//   - Both key spaces are linearizable, and no update is executed more often than it was sent.
//   - Watches deliver their events in order, completely and without duplicates. No progress
//     notification is ahead of its events.
//   - Leases never expire early, and always expire eventually.
//   - The Lock service has at most one holder.
//   - No request succeeds without the role that it requires.
//   - Once the faults have stopped, every node votes again and every call is answered.
//   - No goroutine outlives its connection or its node.
//
// "go test" runs a fixed set of seeds. This command runs fresh ones:
//
//	go test -v -timeout 0 -run 'TestServer$' ./sim/simtest/server -simtest.from=random -simtest.for=30m
//
// # Reading order
//
//	server_test.go    the phases of a seed, and the checks for progress and leaks
//	actor_test.go     the goroutines of the workload, and their clients
//	keys_test.go      reads and updates in both key spaces
//	watch_test.go     watches in both key spaces
//	lease_test.go     leases, locks and elections
//	roles_test.go     users whose roles change, logins, and an intruder
//	operator_test.go  admin requests, backups and the JSON gateway
//	mutants_test.go   the injected bugs that the checks must find
package server
