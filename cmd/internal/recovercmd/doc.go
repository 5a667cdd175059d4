// Package recovercmd implements the commands that start a new cluster after a disaster: "arakoon cluster
// recover" uses the files of survivors, and "arakoon restore" uses a backup. Package recovery writes the
// files. The commands check that this is safe, ask for consent, and report what is kept and lost.
//
// Read recover_cmd.go and recover_report.go, and then restore_cmd.go and restore_report.go.
package recovercmd
