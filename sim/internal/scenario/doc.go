// Package scenario contains scripted tests of situations that a cluster must handle, such as a
// partitioned master, a voter that has lost its disk, or a first boot with one node missing.
//
// The directory files holds the scenarios that docs/reference/scenarios.md can express. Prefer that
// form for a new scenario, and list it in files.go.
//
// Any other [Scenario] injects its own faults into a [stage.Stage], which has no random faults, and
// reports metrics about the outcome. scenario.go lists the protocol scenarios, some of which are
// implemented in boot.go, lock.go and latency.go. The others are in store.go, frames.go, roles.go,
// sites.go, disks.go, members.go, functions.go, watch.go and forgery.go. power.go tests a power
// loss at every disk operation of one fixed run and of the subsequent recovery.
package scenario
