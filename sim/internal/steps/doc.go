// Package steps parses and executes the handwritten lines of a schedule: faults, workloads and
// expectations. docs/reference/scenarios.md describes them for users.
//
// The steps are executed as events of a standard run, so that all checks apply, and so that a step cannot
// change the run before the step begins.
//
// # Reading order
//
//	actions.go, conditions.go  the two tables of which the grammar consists
//	step.go                    parsing a line
//	template.go                matching a phrase against a table
//	nodes.go                   parsing and resolving references to nodes
//	run.go                     executing the steps
//	workload.go                sending the requests
//	client.go                  setting and getting named keys
//	clocks.go                  stopping clocks, and making them drift or jump
//	admin.go                   leadership transfers and membership changes
//	progress.go                reporting the steps while they run
package steps
