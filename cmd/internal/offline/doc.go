// Package offline inspects the files of a node that is not running. Its [Disk] reads from a
// directory and keeps all changes in memory, so the node's own code, including recovery, can run on
// the files without modifying them. No write permission is required.
//
// # Reading order
//
//	disk.go         the directory
//	content.go      a copy-on-write file
//	directories.go  opening the directories of stopped nodes, and closing them together
//	running.go      detecting a running node
//	store.go        inspecting a store file
//	etcd.go         the file that keeps etcd out of a directory
package offline
