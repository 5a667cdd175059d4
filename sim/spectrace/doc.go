// Package spectrace writes down a run of the simulator as steps of the TLA+ specs: one line per
// action of the protocol, with every choice that a spec leaves open, as small numbers
// (tla/README.md). TLC then says whether the spec allows the run (make tla ARGS='--traces 100').
package spectrace
