// Package nodelog is what a running node writes for people: its log, to files or the console, and
// the crash log. No output can block the node.
//
// Read log.go (sinks and levels), handlers.go (which lines pass, and Arakoon's form of them), crashlog.go
// (the last lines), then file.go (rotation) and spool.go (outputs that hang).
package nodelog
