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
//	options.go        all options and their text form
//	fault.go          classes of faults
//	roles.go          roles and locations of the nodes
//	swarm.go          random options for a seed
//	presets.go        presets that target one subsystem
//	focused.go        short runs with a single kind of fault
//	mvcc.go           the MVCC store and the leases of its clients
//	spec_options.go   runs that are validated against the TLA+ specification
package config
