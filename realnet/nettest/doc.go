// Package nettest provides the helpers that tests with real sockets share: waiting for conditions,
// listeners and log buffers (nettest.go), reserved ports (port_linux.go), and a client that never
// retries (client.go).
//
// These tests must pass on a busy machine, so they follow four rules:
//
//   - Wait for a condition with Eventually instead of sleeping. A node publishes its status and
//     writes its log asynchronously, so both may lag behind a response that it has already sent.
//   - Use Timeout for every timeout that the test does not expect to expire.
//   - Give a cluster a lease period of several seconds, unless the test tolerates a change of
//     master. Even the only node of a cluster steps down if a sync takes longer than that period.
//   - Get ports from Listen or ReservePort, so that no other test takes them during a restart.
package nettest
