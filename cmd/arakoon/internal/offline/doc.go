// Package offline looks at a node's files without the node: a Disk that reads a
// directory and keeps every change in memory, so that the node's own code can run
// over its files, recovery included, and leave them byte for byte as they were. It
// needs no right to write.
//
// Read disk.go (the directory), content.go (one copy-on-write file), then running.go (whether a
// node has locked the directory) and store.go (what a store's file holds).
package offline
