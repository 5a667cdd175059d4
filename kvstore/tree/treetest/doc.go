// Package treetest tests the crash safety of package tree. It runs a random sequence of
// checkpoints, called a history, on an in-memory disk, simulates a power loss at every disk
// operation and a full disk at every write, and compares the recovered file with a model. Each seed
// determines one history.
//
// # Reading order
//
//	history.go  the workload
//	crash.go    power loss injection and recovery checks
//	full.go     full disks and retries
//	model.go    the expected contents of the file
package treetest
