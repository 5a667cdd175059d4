// Package timeline records a simulated run for display. It collects messages, periods of leadership
// and leases, injected faults, and the in-memory and durable state of every node. If nodes disagree
// about an instance, it also reports which node held which value.
//
// The command "arakoon-sim show" prints a timeline or renders it as a web page.
//
// # Reading order
//
//	timeline.go  Timeline, the record of one run
//	events.go    receiving the events of the trace
//	sample.go    sampling all nodes after every event
//	dispute.go   finding the values involved in a failure
package timeline
