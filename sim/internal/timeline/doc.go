// Package timeline records a simulated run for display. It collects messages, periods of leadership
// and leases, injected faults, and the in-memory and durable state of every node. If nodes disagree
// about an instance, it also reports which node held which value.
//
// A [Timeline] receives the events of the trace (events.go) and samples all nodes after every event
// (sample.go). dispute.go finds the values involved in a failure. The command "arakoon-sim show"
// prints a timeline or renders it as a web page.
package timeline
