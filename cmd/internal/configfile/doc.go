// Package configfile locates, generates and edits a cluster's configuration file, so that users do
// not have to write one by hand.
//
// # Reading order
//
//	locate.go     the default configuration file and the default node
//	colocated.go  the files of clusters that share machines, and conflicts between them
//	dev.go        announcing the development cluster as the user's last default
//	single.go     the file generated for a node that is started without one
//	write.go      generating a new file
//	nodes.go      adding and moving nodes in an existing file
//	lock.go       excluding concurrent changes to a file
package configfile
