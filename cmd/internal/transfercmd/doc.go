// Package transfercmd implements the commands that bring existing data into a cluster: "arakoon load"
// for dumps and backups, and "arakoon cluster import" for the files of the OCaml Arakoon.
//
// # Reading order
//
//	load_cmd.go    the steps of a load
//	load_input.go  its input, which must be readable more than once
//	load_plan.go   checking the input and comparing it with the cluster
//	load_write.go  writing the keys
//	import_cmd.go  import
package transfercmd
