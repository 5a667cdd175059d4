// Package recovercmd implements the commands that start a new cluster after a disaster: "arakoon cluster
// recover" uses the files of survivors, and "arakoon restore" uses a backup. Package recovery writes the
// files. The commands check that this is safe, ask for consent, and report what is kept and lost.
//
// # Reading order
//
//	target.go                          the stopped node, from a file, a data directory or etcd's flags
//	recover_cmd.go, recover_report.go  cluster recover, and its report
//	restore_cmd.go, restore_report.go  restore, and its report
package recovercmd
