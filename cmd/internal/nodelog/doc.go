// Package nodelog writes the diagnostic log of a running node to files or the console, and keeps
// recent lines for the crash log. Output is buffered so that a slow sink cannot block the node.
//
// # Reading order
//
//	log.go       sinks and levels
//	handlers.go  filtering, and the line format of the OCaml Arakoon
//	crashlog.go  recent lines
//	file.go      rotation
//	spool.go     asynchronous output
package nodelog
