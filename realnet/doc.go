// Package realnet has no code. Its subdirectories hold everything that uses real sockets, files and
// clocks: the client library, the node that programs embed, its ports, and the thin adapter that runs
// the deterministic replica. README.md in this directory groups them by subject.
//
// Programs import one of these packages:
//
//   - [github.com/openvstorage/arakoon-go/realnet/client] to use a cluster,
//   - [github.com/openvstorage/arakoon-go/realnet/node] to run a node in their own process.
package realnet
