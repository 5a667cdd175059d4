// Package datacmd implements the commands that read and write keys.
//
// # Reading order
//
//	data_cmd.go      get, set, delete and the other commands for one request
//	keyspace.go      --etcd, and the hints about the other key space
//	list_cmd.go      list
//	watch_cmd.go     watch
//	sequence_cmd.go  sequence, and the syntax of its scripts
//	bench_cmd.go     cluster bench
package datacmd
