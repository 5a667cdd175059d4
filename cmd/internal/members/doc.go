// Package members implements the client side of cluster membership for the command line.
//
// The configuration file is only a list of nodes to contact first. The cluster itself is the
// authority on its members.
//
//	configuration ─► RunSurvey ─► Best ─► Changer.Do ─► the master's admin port
//	                               └────► File, Warnings
//
// # Reading order
//
//	survey.go    discovers the members and compares them with the configuration file
//	file.go      generates a configuration file that matches the membership
//	newcomer.go  checks that a node can join
//	change.go    sends a membership request to the master and waits for its completion
//	outcome.go   determines from a membership whether a request has completed
//	recovery.go  checks the nodes and their addresses before a recovery
package members
