// Package nettest provides the helpers that tests with real sockets share: waiting for conditions,
// listeners and log buffers (nettest.go), reserved ports (port.go), and a client that never
// retries (client.go).
//
// These tests must pass on a busy machine, so they follow these rules:
//
//   - Wait for a condition with Eventually instead of sleeping. A node publishes its status and
//     writes its log asynchronously, so both may lag behind a response that it has already sent.
//   - Use Timeout for every timeout that the test does not expect to expire. This includes the
//     defaults of clients and nodes, such as the limits for a dial, a handshake and a response.
//   - Never assert an upper bound on elapsed real time. Assert the cause or the order of events
//     instead, or use testing/synctest if the test needs no real socket. A test that waits for a
//     short timeout to expire must not need anything else to finish within that timeout.
//   - Give a cluster the lease period LeasePeriod, because even the only node of a cluster steps
//     down if it stalls for a lease period. The first election then takes several seconds, unless
//     the test advances the nodes' clock (realnet/internal/testclock). A test that must wait out
//     a lease in real time uses a short period, and tolerates additional changes of master and
//     updates with an unknown outcome.
//   - Get ports from Listen or ReservePort, so that no other test takes them during a restart.
package nettest
