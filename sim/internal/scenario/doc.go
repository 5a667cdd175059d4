// Package scenario plays situations that a cluster must master, told step by step: a master that
// is cut off, a voter whose disk was lost, a first boot with one node missing.
//
// Each [Scenario] brings its own faults to a [sim.Stage], where nothing else goes wrong, and says
// in figures what came of it. scenario.go lists those about the protocol; boot.go, store.go,
// roles.go, sites.go, frames.go, lock.go, pace.go and strangers.go have the others. power.go lets
// power fail at every disk operation of one fixed run, and of the recovery from it.
package scenario
