// Package serve runs a node in this process, for "arakoon server" and for the legacy option --node. It
// adds logging and signals to package node, and explains why a node cannot start.
// Commands that write the files of a stopped node share its checks of the node's directories.
//
// # Reading order
//
//	server.go         the command, and the life of a node from its start to its shutdown
//	startup_error.go  the checks before a start, and the exit code of a failed start
//	single.go         a single node without a configuration file
//	etcd.go           a node that is started with etcd's flags
//	crash.go          keeping blocked standard streams from blocking the node
package serve
