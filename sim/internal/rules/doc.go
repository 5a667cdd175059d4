// Package rules defines limits on the behaviour of a single process, such as how long it may wait
// for a snapshot chunk, which jobs it may start, and how often it may write while the cluster is
// idle. Each rule is a function that takes an observation of a node and returns an
// [oracle.Violation] or nil. Rules that need per-process state keep it in a small struct.
//
// snapshots.go has the rules for lagging nodes, and work.go those for jobs, messages and idle
// clusters. Package cluster calls the rules. Checks that do not rely on a node's own status are in
// package oracle.
package rules
