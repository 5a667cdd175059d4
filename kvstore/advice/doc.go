// Package advice explains the condition of a node to its operator, and gives the next step.
//
// Packages core and replica report facts as typed values and know nothing of commands. The functions
// here turn those values into the texts that the ports, the log and the commands show. They are pure
// and safe for concurrent use.
//
// A result is a [remedy.Message], whose optional step has one form for a node with a configuration file and one for
// a node with etcd's flags. The simulator hashes the errors of requests, so rewording one changes the hashes of seeds.
//
// Two kinds of advice are not written here. The text of an incident is stored in a file, and an error
// about opening a file carries its own next step, because many callers wrap it.
//
// # Reading order
//
//	steps.go      the steps that several messages share
//	waiting.go    why a node cannot take part in its cluster
//	errors.go     the errors of requests
//	members.go    refused and delayed changes of membership, and nodes without a vote
//	damage.go     damaged and unreadable files
//	clock.go      a clock that differs from the time of the log
//	hold.go       a protocol version that an operator holds
package advice
