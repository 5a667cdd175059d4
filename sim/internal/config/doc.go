// Package config defines the parameters of a simulated run: the cluster, the clients, and the rate
// at which each fault is injected.
//
// [Swarm] derives a different set of [Options] from each seed (swarm testing). Many runs disable
// whole classes of faults, and some use a preset that targets one subsystem (see [PresetOf]).
// Options have a text form, a comma-separated list of name=value pairs, which is used to repeat or
// modify a run.
//
// # Reading order
//
//	options.go       all options and their text form
//	derived.go       values that follow from the options
//	fault.go         classes of faults
//	kinds.go         groups of message kinds that the network can drop selectively
//	roles.go         roles and locations of the nodes
//	routing.go       the requests that clients send to any node
//	functions.go     the user functions of the simulated nodes
//	swarm.go         random options for a seed
//	presets.go       presets that target one subsystem
//	focused.go       short runs with a single kind of fault
//	mixture.go       the workloads and limits that a run takes from other presets
//	rare.go          the sets of rare sites, and their hooks
//	shares.go        the focused runs that accompany each seed of a sweep
//	members.go       membership changes
//	disasters.go     runs in which a majority is rolled back or lost
//	overload.go      runs with greedy users
//	archive.go       continuous backup
//	mvcc.go          the MVCC store and the leases of its clients
//	sizelimit.go     the limit on the size of the live data
//	spec_options.go  runs that are validated against the TLA+ specification
package config
