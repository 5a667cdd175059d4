// Package connect finds the cluster that the global flags, the environment or the default configuration
// files select, and connects a command to it.
//
// A command that reads or writes through the master calls [WithClient]. A command that addresses
// particular nodes calls [WithMembers] or [LookupNode], which first ask the cluster for its members.
//
// # Reading order
//
//	connect.go        finding the configuration, and creating a client
//	load.go           loading a particular file, or the options of the nodes
//	credentials.go    certificates and tokens
//	etcdctl.go        the variables of etcdctl, and the credentials of a member with etcd's flags
//	login.go          logging in with a password
//	nodes.go          the current members, and nodes by name
//	master.go         the membership and health according to the master
//	admin_request.go  requests to the admin port of the master
package connect
