// Package node runs an Arakoon node inside a Go program. It is the one supported way to run a node:
// the command "arakoon server" and the whole-server simulation use it too.
//
// [Open] starts a node, [Node.WaitReady] waits for its cluster, [Node.Client] reads and writes, and
// [Node.Close] stops the node. Package nodetest does all of this for a test. The guide is
// docs/guides/embedding.md.
//
// A node repairs itself as it does under "arakoon server". It reopens its files when a repair
// requires that. If it cannot read them, it sets them aside and copies the data from the other nodes,
// but only after an intact majority of those has responded.
//
// The package installs no signal handler and never exits the process. It changes no process-wide
// setting unless Config.FitProcess is set, and links gRPC only if the program sets Config.Etcd.
//
// # Reading order
//
//	config.go  the settings, and the choice of free ports
//	node.go    opening, reopening and closing
//	rejoin.go  the decision to give up unreadable files
package node
