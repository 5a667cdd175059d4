// Package devcmd implements "arakoon dev", which runs a local cluster for development. Package
// localcluster starts the processes.
//
// # Reading order
//
//	dev.go     the command
//	devdir.go  checking that no other user can tamper with the cluster's directory
//	demo.go    the demonstration of a failover
package devcmd
