// Package model defines the behaviour that clients may observe. It provides a sequential reference
// model of the key-value store, and a linearizability checker for concurrent histories.
//
// # The model
//
// A [Model] is a sorted list of keys and values, and implements each command as simply as possible.
// It shares only package command with the real store, so that a bug in the store is not reproduced
// here. For the same reason, it reimplements the rules for users and roles from package auth.
//
// Those rules include the calls of etcd's Auth service. Access control can be turned off and on again, so a model with
// users may be open. Named roles give no access to native keys. [Model.RightsOf] returns their permissions, which
// package revisions applies to the etcd key space. The limits on the size of users and roles are not modelled.
//
// # Histories
//
// A history is a list of [Op] values. Each records a client's request, its response, and the times
// of call and return, measured on one clock for all clients. [Check] uses Porcupine to search for a
// linearization: an order of all operations that respects real time and in which the model produces
// the same responses.
//
//   - An update with an unknown outcome may take effect at any time after its call, even after the
//     end of the history, or never.
//   - A request that was certainly not executed, for example because the node was not the master,
//     is ignored.
//   - A query without a response is ignored.
//   - A search that exceeds its step limit does not pass. Its verdict is [Undecided].
//
// The search takes exponential time in the worst case. A history is therefore partitioned into
// components that share no keys (see [Footprint]), and each component is checked
// separately. Most components contain a single key. A command that accesses all keys, or that
// changes users, merges the components into one.
//
// If the log instance of each operation is known, [Checker.CheckLogOrder] checks the history in a
// single pass, and [Checker.CheckWithLog] makes the search try the log order first.
//
// The MVCC store has its own model in package revisions.
//
// # Reading order
//
//	model.go, update.go, query.go        the model
//	store.go, users.go, permissions.go   users and access control
//	authcalls.go                         named roles, and the calls of etcd's Auth service
//	certificates.go                      the rules for certificates and for the last admin's credentials
//	footprint.go                         the keys that a command accesses
//	fence.go                             the chosen batches that must not be executed
//	history.go, partition.go, linear.go  the linearizability search
//	logorder.go, guided.go               checks that use the order of the log
package model
