// Package configfile finds, writes and changes a cluster's configuration file, so that nobody has to
// begin with an editor.
//
// The files, in reading order:
//
//	locate.go  which file is meant, and which of its nodes, if nobody says
//	single.go  the file of a node that is started without any
//	write.go   a new file
//	nodes.go   more nodes in an existing one
package configfile
