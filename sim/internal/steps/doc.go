// Package steps parses and executes the handwritten lines of a schedule: faults, workloads and
// expectations. docs/reference/scenarios.md describes them for users.
//
// The grammar consists of two tables, the actions in actions.go and the conditions in conditions.go.
// step.go parses a line, template.go matches a phrase against a table, and nodes.go parses and resolves
// references to nodes. run.go executes the steps as events of a standard run, so that all checks apply,
// and so that a step cannot change the run before the step begins. workload.go sends the requests.
package steps
