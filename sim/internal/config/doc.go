// Package config says what a simulated run is like: its cluster, its clients, and how often
// which fault is injected.
//
// A seed draws its own [Options] ([Swarm]), so that runs differ in kind and not only in luck:
// many leave whole classes of faults out, and some are drawn for one subject ([PresetOf]).
// Options have a text form, name=value,…, by which a run is repeated or changed.
//
// options.go has them all, with their text form; swarm.go, theme.go, bare.go and spec_options.go
// draw them; fault.go lists the classes of faults; roles.go says what each node is.
package config
