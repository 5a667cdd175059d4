// Package offlinecmd implements the commands that examine the files of a node without contacting the
// node and without changing the files.
//
// # Reading order
//
//	log_cmd.go    log
//	store_cmd.go  store
//	prove_cmd.go  cluster prove
package offlinecmd
