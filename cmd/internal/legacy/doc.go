// Package legacy implements the command line of the OCaml Arakoon, such as "arakoon --node N -config F",
// with that program's output and exit codes.
//
// # Reading order
//
//	arakoon_options.go  the table of options
//	arakoon_parse.go    parsing
//	arakoon_run.go      dispatch, and the actions of a client
//	arakoon_node.go     running a node
//	arakoon_remote.go   maintenance of a running node
//	arakoon_store.go    tools for store and log files
//	arakoon_head.go     replacing head.db, and comparing the stores of a cluster
package legacy
