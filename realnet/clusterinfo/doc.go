// Package clusterinfo defines the types that describe an Arakoon cluster to operators: its members,
// their health and backups, and its users and features. Nodes fill in the reports, and the
// administrative calls of package client return them. The package performs no I/O.
//
// The JSON field names are part of the client protocol and of the responses of the admin port, and
// must not change.
//
// # Reading order
//
//	members.go   Membership, the report of one node, which contains most of the other types
//	health.go    the state of a node
//	backup.go    the state of continuous backup
//	load.go      unfinished bulk loads
//	security.go  users, roles and certificates
//	server.go    features, versions and statistics
package clusterinfo
