// Package datafile opens the backups, dumps and store files that a command line names. It protects them
// from mistakes: it recognises a file of the wrong kind, refuses the store of a running node, and replaces
// an output file only when the new content is complete.
//
// # Reading order
//
//	format.go       recognising a file by its first bytes
//	store.go        opening a store file for reading
//	atomic_file.go  writing to a file, a pipe or standard output
package datafile
