// Package offlinecmd implements the commands that examine the files of a node without contacting the
// node and without changing the files.
//
// # Reading order
//
//	inspect_cmd.go  node inspect
//	log.go          its reports about a transaction log
//	store.go        its reports about a store file
//	prove_cmd.go    cluster check-datacentre
package offlinecmd
