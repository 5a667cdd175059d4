package replay

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// A table returns the names of a decision's choices, indexed from 0. If a phrase has no table, its
// choices are written as numbers.
type table func(o *config.Options, id choice.Identity) []string

var (
	// adminRequests follows the order of the admin requests in package cluster.
	adminRequests = words("",
		"transfers leadership to the best candidate",
		"transfers leadership to a given node",
		"lets updates commit without a vote from one datacentre",
		"makes updates require a vote from one datacentre again",
		"makes a node remove its old log files",
		"makes a node write a checkpoint",
		"shuts a node down gracefully",
		"makes a node shrink its store file",
		"acknowledges the incidents that a node reports",
		"takes a backup from a node")

	// syncFailures is indexed by simdisk.SyncFault.
	syncFailures = words(
		"returns an error and leaves the writes pending",
		"returns an error and loses writes, which remain visible in the page cache",
		"returns an error and reverts the file to its durable contents",
		"loses writes, but only the next fsync returns the error",
		"returns an error although all writes are durable")

	clockRates = words(
		"at the correct rate",
		"slow by the maximum drift",
		"fast by the maximum drift",
		"slow by half of the maximum drift",
		"fast by half of the maximum drift",
		"fast by a third of the maximum drift")

	restartKinds = words("", "crashes and restarts", "loses power")

	faultTimes = leaseTimes(choice.FaultDurations)
	loopDelays = times(func(*config.Options) choice.Distribution { return choice.LoopDelays() })
	syncTimes  = times(func(o *config.Options) choice.Distribution { return choice.SyncTimes(o.Sync, o.Lease) })
)

// words returns a table that does not depend on the options.
func words(all ...string) table {
	return func(*config.Options, choice.Identity) []string { return all }
}

func numbers[T int | int64](all []T) table {
	var list []string
	for _, n := range all {
		list = append(list, strconv.FormatInt(int64(n), 10))
	}
	return words(list...)
}

// times returns a table of the durations in a distribution.
func times(of func(*config.Options) choice.Distribution) table {
	return func(o *config.Options, _ choice.Identity) []string {
		var list []string
		for _, t := range of(o) {
			list = append(list, timeWord(time.Duration(t)))
		}
		return list
	}
}

// timeWord formats d with four significant digits. Distributions interpolate between round numbers,
// so further digits would only show rounding errors.
func timeWord(d time.Duration) string {
	unit := time.Duration(1)
	for d/unit >= 10_000 {
		unit *= 10
	}
	return strings.ReplaceAll(d.Round(unit).String(), "µ", "u")
}

// delayTimes returns the possible delays of a message. Messages between nodes use the distribution
// of their link, and client messages use the distribution within a datacentre.
func delayTimes(o *config.Options, id choice.Identity) []string {
	name := o.Delay
	if id.Kind == choice.DecideDelay || id.Kind == choice.DecideCopyDelay {
		name = o.DelayBetween(core.Seat(id.A), core.Seat(id.B))
	}
	return times(func(o *config.Options) choice.Distribution { return choice.MessageDelays(name, o.Lease) })(o, id)
}

// from1 shifts a table of choice names by one, so that its first name applies to choice 1 instead
// of choice 0.
func from1(of table) table {
	return func(o *config.Options, id choice.Identity) []string { return append([]string{""}, of(o, id)...) }
}

func thinkTimes(o *config.Options, id choice.Identity) []string {
	return times(func(o *config.Options) choice.Distribution { return choice.ThinkTimes(o.Think, o.Lease) })(o, id)
}

func whatIfNames(*config.Options, choice.Identity) []string {
	var names []string
	for _, f := range check.WhatIfFaults {
		names = append(names, f.String())
	}
	return names
}

// leaseTimes returns a table of the durations in a distribution that depends on the lease period.
func leaseTimes(of func(lease time.Duration) choice.Distribution) table {
	return times(func(o *config.Options) choice.Distribution { return of(o.Lease) })
}

// scaledFaultTimes returns a table of the durations of faults, each multiplied by a fraction.
func scaledFaultTimes(numerator, denominator int64) table {
	return leaseTimes(func(lease time.Duration) (scaled choice.Distribution) {
		for _, t := range choice.FaultDurations(lease) {
			scaled = append(scaled, t*numerator/denominator)
		}
		return scaled
	})
}

// disasterTimes returns a table for a duration within a disaster, whose default is 0.
func disasterTimes(divisor int64) table {
	return func(o *config.Options, id choice.Identity) []string {
		list := scaledFaultTimes(1, divisor)(o, id)
		list[0] = timeWord(0)
		return list
	}
}

func flapTimes(o *config.Options, _ choice.Identity) []string {
	var list []string
	for _, tenths := range cluster.FlapIntervals {
		list = append(list, timeWord(time.Duration(tenths)*o.Lease/10))
	}
	return list
}

func jobTimes(o *config.Options, id choice.Identity) []string {
	if int(id.B) >= replica.JobKinds || !cluster.Writes(replica.JobKind(id.B)) {
		return times(func(*config.Options) choice.Distribution { return choice.JobTimes() })(o, id)
	}
	return syncTimes(o, id)
}

// slotTimes returns the possible start times of a fault, relative to the start of its time slot. A
// slot lasts half a lease period.
func slotTimes(o *config.Options, _ choice.Identity) []string {
	var list []string
	for c := range int64(1001) {
		list = append(list, timeWord(time.Duration(c*int64(o.Lease)/2000)))
	}
	return list
}

func nodeNames(o *config.Options, _ choice.Identity) []string {
	var list []string
	for s := range core.Seat(o.Nodes) {
		list = append(list, config.NodeName(s))
	}
	return list
}

// leftOut returns the names of the ways in which one node can stay faulty while the rest of the
// cluster must recover. In the first half of the list, the node runs with a permanent fault. In the
// second half, it stays down. Within each half, n0 comes last.
func leftOut(o *config.Options, id choice.Identity) []string {
	list := []string{""}
	nodes := nodeNames(o, id)
	for _, how := range []string{", which keeps running with a network fault", ", which stays down"} {
		for k := range nodes {
			list = append(list, nodes[(k+1)%len(nodes)]+how)
		}
	}
	return list
}

// siteNames returns the datacentre names, starting at choice 1.
func siteNames(o *config.Options, _ choice.Identity) []string {
	list := []string{""}
	for s := range core.Seat(o.Datacentres) {
		list = append(list, o.Datacentre(s))
	}
	return list
}

// leftOutModes returns the names of the permanent faults that a node can have while the rest of the
// cluster must recover.
func leftOutModes(*config.Options, choice.Identity) []string {
	var list []string
	for _, way := range cluster.PermanentFaults {
		list = append(list, way.Name)
	}
	return list
}

// askedNodes names the choices for the node that a client contacts. Choices 0 and 1 both select n0.
func askedNodes(o *config.Options, id choice.Identity) []string {
	return append([]string{config.NodeName(0)}, nodeNames(o, id)...)
}

// orderedNodes returns the node names followed by n0 again, so that a non-default choice can also
// select n0.
func orderedNodes(o *config.Options, id choice.Identity) []string {
	return append(nodeNames(o, id), config.NodeName(0))
}

func operationNames(o *config.Options, _ choice.Identity) []string { return workload.KindNames(o) }

func keyNames(o *config.Options, _ choice.Identity) []string {
	var list []string
	for k := range o.Keys {
		list = append(list, fmt.Sprintf("k%d", k))
	}
	return list
}
