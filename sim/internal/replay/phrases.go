package replay

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// A phrase is a sentence template for one kind of decision. Each placeholder in braces expands to
// one word: either a field of the decision's identity or, for {C}, the chosen value. A phrase
// applies only to identities whose remaining fields equal those in fixed. A phrase without {C}
// applies only to choice 1.
//
// [Placeholders] lists the placeholders, and identityFields maps them to the fields of the identity.
type phrase struct {
	kind   choice.DecisionKind
	text   string
	fixed  choice.Identity
	choice table
}

// Placeholders explains the placeholders of the sentence templates to users.
const Placeholders = `{A} {B}           a node, such as n0
{client}          a client, such as c1
{N} {M}           an ordinal, such as 3rd
{n}               the number of a time slot, starting at 1
{fault} {class}   a fault class, such as kill-master
{msg} {response}  a kind of message, such as Accept
{job}             a kind of job, such as sync
{part}            a detail of a disaster, such as delay
{C}               the chosen value: a node, a number, a name, or a duration from a fixed table`

// A table returns the names of a decision's choices, indexed from 0. If a phrase has no table, its
// choices are written as numbers.
type table func(o *config.Options, id choice.Identity) []string

// phrases lists all sentence templates in the order in which they are tried. A decision that
// matches none of them is written with Decision.String. The texts are part of the schedule file
// format, so changing one breaks saved schedules.
var phrases = []phrase{
	{kind: choice.DecideLose, text: "lose the {N} {msg} from {A} to {B}"},
	{kind: choice.DecideInject, text: "inject {class} at the {N} {msg} from {A} to {B}"},
	{kind: choice.DecideDuplicate, text: "deliver the {N} {msg} from {A} to {B} twice"},
	{kind: choice.DecideDelay, text: "the {N} {msg} from {A} to {B} takes {C}", choice: delayTimes},
	{kind: choice.DecideCopyDelay, text: "the copy of the {N} {msg} from {A} to {B} takes {C}", choice: delayTimes},
	{kind: choice.DecideLoopDelay, text: "{A} takes {C} before its {N} turn", choice: times(func(*config.Options) choice.Distribution { return choice.LoopDelays() })},
	{kind: choice.DecideJobTime, text: "the {N} {job} of {A} takes {C}", choice: jobTimes},
	{kind: choice.DecideResultDelay, text: "the result of the {N} {job} of {A} comes {C} late", choice: from1(times(func(o *config.Options) choice.Distribution { return choice.SyncTimes(o.Sync, o.Lease) }))},
	{kind: choice.DecideStall, text: "the {N} {job} of {A} stalls for {C}", choice: times(func(o *config.Options) choice.Distribution { return choice.StallTimes(o.Lease) })},
	{kind: choice.DecideJobCrash, text: "{A} dies in its {N} {job} before operation {C}"},
	{kind: choice.DecideRenameCrash, text: "{A} dies right behind its {N} renaming of a file"},
	{kind: choice.DecideOpenCrash, text: "{A} dies in its {N} start before operation {C}"},
	{kind: choice.DecideCrashPower, text: "the {N} death of {A} is a power loss"},
	{kind: choice.DecideCrashOps, text: "before its {N} death the jobs of {A} do {C} more operations", choice: numbers(cluster.CrashOps[:])},
	{kind: choice.DecideImage, text: "the {N} power loss of {A} loses the {M} pending operation"},
	{kind: choice.DecideImage, text: "a power loss behind the {N} death of {A} loses the {M} pending operation", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideTorn, text: "the {N} power loss of {A} tears the {M} pending operation at {C}"},
	{kind: choice.DecideTorn, text: "a power loss behind the {N} death of {A} tears the {M} pending operation at {C}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideDown, text: "{A} stays down for {C} after its {N} death", choice: times(func(o *config.Options) choice.Distribution { return choice.Downtimes(o.Lease) })},
	{kind: choice.DecideFault, text: "slot {n} brings {fault}"},
	{kind: choice.DecideFaultAt, text: "{fault} of slot {n} comes after {C}", choice: slotTimes},
	{kind: choice.DecideFaultTarget, text: "{fault} of slot {n} strikes {C}", choice: orderedNodes},
	{kind: choice.DecideFaultDuration, text: "{fault} of slot {n} lasts {C}", choice: faultTimes},
	{kind: choice.DecideClockRate, text: "the {N} piece of the clock of {A} is {C}",
		choice: words("right", "slow", "fast", "half-slow", "half-fast", "third-fast")},
	{kind: choice.DecideClockRateDuration, text: "the {N} piece of the clock of {A} lasts {C}", choice: times(func(o *config.Options) choice.Distribution { return choice.ClockRateDurations(o.Lease) })},
	{kind: choice.DecideLoopPause, text: "{A} stops for {C} after its {N} turn", choice: faultTimes},
	{kind: choice.DecideReadPause, text: "{A} stops for {C} within its {N} read", choice: faultTimes},
	{kind: choice.DecideReadAlone, text: "only the reader stops within the {N} read of {A}"},
	{kind: choice.DecideLeaveOut, text: "the {N} node that is left out is {C}", choice: leftOut},
	{kind: choice.DecideDiverge, text: "in slot {n} the store of {C} goes astray", choice: from1(nodeNames)},
	{kind: choice.DecideLoseSite, text: "the {N} time that a datacentre might stay away {C} does", choice: siteNames},
	{kind: choice.DecideClientOp, text: "the {N} operation of {client} is {C}", choice: operationNames},
	{kind: choice.DecideClientKey, text: "the {N} operation of {client} draws {C} for its {M} key", choice: keyNames},
	{kind: choice.DecideClientArg, text: "the {N} operation of {client} draws {C} for its {M} argument"},
	{kind: choice.DecideClientNode, text: "after its {N} request {client} asks {C}", choice: askedNodes},
	{kind: choice.DecideClientNode, text: "after its {N} request {client} reads at {C}", fixed: choice.Identity{M: 1}, choice: askedNodes},
	{kind: choice.DecideClientDelay, text: "the {N} request of {client} takes {C}", choice: delayTimes},
	{kind: choice.DecideClientDelay, text: "the answer to the {N} request of {client} takes {C}", fixed: choice.Identity{M: 1}, choice: delayTimes},
	{kind: choice.DecideClientLose, text: "lose the {N} request of {client}"},
	{kind: choice.DecideClientLose, text: "lose the answer to the {N} request of {client}", fixed: choice.Identity{M: 1}},
	{kind: choice.DecideClientThink, text: "{client} waits {C} before its {N} operation", choice: thinkTimes},
	{kind: choice.DecideClientThink, text: "{client} waits {C} behind its {N} request", fixed: choice.Identity{M: 1}, choice: thinkTimes},
	{kind: choice.DecideSyncFault, text: "a sync of {A} that goes wrong {C}", choice: words(simdisk.SyncFails.String(), simdisk.SyncKeeps.String(),
		simdisk.SyncReverts.String(), simdisk.SyncLate.String(), simdisk.SyncFalseAlarm.String())},
	{kind: choice.DecideSyncLost, text: "the {N} sync of {A} that goes wrong loses the {M} write"},
	{kind: choice.DecideWritebackError, text: "what the {N} crash of {A} leaves can't be written back"},
	{kind: choice.DecideWritebackError, text: "what the {N} crash of {A} leaves lacks the {M} write"},
	{kind: choice.DecideEvict, text: "memory of {A} drops what failed the {N} time after {C}", choice: faultTimes},
	{kind: choice.DecideEvict, text: "memory of {A} drops of what failed the {N} time the {M} write"},
	{kind: choice.DecidePartialWrite, text: "of the write in which {A} ends the {N} time {C} bytes are there", choice: numbers(cluster.CutWrites[:])},
	{kind: choice.DecideMisread, text: "a read of the {N} {job} of {A} gives {C}", choice: cluster.MisreadWords},
	{kind: choice.DecideMisreadAt, text: "it is read {C} of the {N} {job} of {A}", choice: numbers(cluster.MisreadAt[:])},
	{kind: choice.DecideMisreadAgain, text: "it is the first that looks again in the {N} {job} of {A}"},
	{kind: choice.DecideBulk, text: "the {N} update of the load draws {C} for its {M} part"},
	{kind: choice.DecideAdminRequest, text: "slot {n} brings an order to {C}", choice: words("", "hand-over", "hand-over-to",
		"waive", "restore", "collapse", "checkpoint", "stop", "shrink", "acknowledge", "backup")},
	{kind: choice.DecideBackupHold, text: "the backup of slot {n} is read after a quarter of {C}", choice: faultTimes},
	{kind: choice.DecideAdminTarget, text: "the order of slot {n} is for {C}", choice: orderedNodes},
	{kind: choice.DecideFull, text: "the disk of {A} has {C} bytes left when it is full the {N} time", choice: numbers(cluster.FreeBytesWhenFull[:])},
	{kind: choice.DecideLoseKind, text: "lose the {N} {msg} from {A} to {B} for its kind"},
	{kind: choice.DecideBurst, text: "the {N} {msg} from {A} to {B} begins a bad patch of {C} messages", choice: from1(numbers(simnet.BurstLengths[:]))},
	{kind: choice.DecideBurstLose, text: "the bad patch swallows the {N} {msg} from {A} to {B}"},
	{kind: choice.DecideFrameDamage, text: "the frame of the {N} {msg} from {A} to {B} is damaged in way {C}"},
	{kind: choice.DecideReset, text: "the connection breaks behind the {N} {msg} from {A} to {B} seen by {C}",
		choice: words("", "both", "sender", "receiver", "nobody")},
	{kind: choice.DecideResetLoss, text: "the {N} break from {A} to {B} takes {C} eighths of what is under way"},
	{kind: choice.DecideRedial, text: "the {N} break from {A} to {B} lasts {C}", choice: times(func(o *config.Options) choice.Distribution { return choice.RedialDelays(o.Lease) })},
	{kind: choice.DecideReplay, text: "the {N} {msg} from {A} to {B} comes again after {C}",
		choice: from1(times(func(o *config.Options) choice.Distribution { return choice.ReplayDelays(o.Lease) }))},
	{kind: choice.DecideLeaseReplay, text: "the {N} {msg} from {A} to {B} comes again for the {M} time after {C}",
		choice: from1(times(func(o *config.Options) choice.Distribution { return choice.ReplayDelays(o.Lease) }))},
	{kind: choice.DecideStaleResponse, choice: staleResponseTimes,
		text: "the {N} {msg} from {A} to {B} brings back an old {response} after {C}"},
	{kind: choice.DecideInheritedResponse, choice: staleResponseTimes,
		text: "the {N} {msg} from {A} to {B} brings back the {response} for an earlier process after {C}"},
	{kind: choice.DecideMidChange, text: "the {N} step of {A} in a change of members brings {C}", choice: cluster.MidChangeWords},
	{kind: choice.DecideHostile, text: "the {N} turn of {A} begins with forgery {C} of a removed member"},
	{kind: choice.DecideDisaster, text: "slot {n} brings the disaster {class}"},
	{kind: choice.DecideDisasterPart, text: "the disaster of slot {n} has {part} {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideAllClocksJump, text: "slot {n} sets all wall clocks a year ahead"},
	{kind: choice.DecideOutage, text: "slot {n} brings {class} for twice {C}", choice: faultTimes},
	{kind: choice.DecideOutageTarget, text: "{class} of slot {n} affects only {C}", choice: from1(nodeNames)},
	{kind: choice.DecideDestinationDelay, text: "the {N} {job} of {A} waits {C} for the destination", choice: faultTimes},
	{kind: choice.DecideDestinationFault, text: "inject {class} in way {C} at the {N} request of {A} to the destination"},
	{kind: choice.DecideBackupRequest, text: "slot {n} brings a request for a full backup"},
	{kind: choice.DecideClockJump, text: "slot {n} sets the unreliable wall clock {C}", choice: words(cluster.ClockJumpWords...)},
	{kind: choice.DecideLeasePeriod, text: "the {N} process of {A} starts with the other lease period"},
	{kind: choice.DecideOldVersion, text: "the {N} process of {A} is of the build before"},
	{kind: choice.DecideSlowJob, text: "the {N} {job} of {A} crawls for {C}", choice: from1(times(func(o *config.Options) choice.Distribution { return choice.SlowJobDelays(o.Lease) }))},
	{kind: choice.DecideSyncTarget, text: "the {N} sync of {A} that goes wrong is of {C}", choice: words("", "the-store", "its-meta-page", "its-meta-page-again")},
	{kind: choice.DecideLeftOutMode, text: "the {N} node that is left out stays {C}", choice: leftOutModes},
	{kind: choice.DecideLeftOutMode, text: "the {N} node that is left out has a rhythm of {C}", fixed: choice.Identity{M: 1}, choice: numbers(cluster.FlapIntervals)},
	{kind: choice.DecideLeftOutPeer, text: "the {N} node that is left out meets member {C}"},
	{kind: choice.DecideReadHold, text: "{client} holds what answers its {N} request for {C}", choice: faultTimes},
	{kind: choice.DecideWeakRead, text: "the {N} operation of {client} wants a state that is {C}", choice: words("", workload.Dirty.String(), workload.AtLeast.String())},
	{kind: choice.DecideRequestBatch, text: "from its {N} request on {client} sends {C} more together"},
	{kind: choice.DecideLateRequests, text: "the last {C} requests of connections reach {A} too late for its {N} turn"},
	{kind: choice.DecideCancel, text: "{client} cancels its {N} request after a quarter of {C}", choice: faultTimes},
	{kind: choice.DecideRetry, text: "{client} repeats its {N} request, whose outcome it doesn't know"},
	{kind: choice.DecideLockOp, text: "{client} wants a lock in its {N} operation"},
	{kind: choice.DecideUsers, text: "{client} changes or lists users in its {N} operation"},
	{kind: choice.DecideMixed, text: "{client} does several things at once in its {N} operation"},
	{kind: choice.DecideTimersFirst, text: "{A} looks at its clock first when it goes on the {N} time"},
	{kind: choice.DecideLeftOutLoss, text: "lose the {N} {msg} from {A} to {B} for good"},
	{kind: choice.DecideCorrupt, text: "make the {N} wound of the disk of {A}"},
	{kind: choice.DecideCorrupt, text: "make the {N} wound of the disk of {A} beyond the budget", fixed: choice.Identity{M: 1}},
	{kind: choice.DecideCorruptFile, text: "the {N} wound of the disk of {A} is in file {C}"},
	{kind: choice.DecideCorruptOffset, text: "the {N} wound of the disk of {A} is {C} 65536ths into the file"},
	{kind: choice.DecideCorruptBatchHeader, text: "the {N} wound of the disk of {A} is in the header of a batch at {C}"},
	{kind: choice.DecideCorruptFileHeader, text: "the {N} wound of the disk of {A} is in the file's beginning at {C}"},
	{kind: choice.DecideCorruptBit, text: "the {N} wound of the disk of {A} flips bit {C}"},
	{kind: choice.DecideCorrupt, text: "ask the {N} time what damage would do to the disk of {A}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideCorrupt, text: "the {N} damage that {A} is asked about is {C}", fixed: choice.Identity{B: 1, M: 1}, choice: whatIfNames},
	{kind: choice.DecideCorruptFile, text: "the {N} damage that {A} is asked about is in file {C}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideCorruptOffset, text: "the {N} damage that {A} is asked about is {C} 65536ths into the file", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideCorruptBatchHeader, text: "the {N} damage that {A} is asked about is in the header of a batch at {C}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideCorruptFileHeader, text: "the {N} damage that {A} is asked about is in the file's beginning at {C}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideCorruptBit, text: "the {N} damage that {A} is asked about flips bit {C}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideCorrupt, text: "the {N} damage that {A} is asked about meets a read that gives {C}", fixed: choice.Identity{B: 1, M: 2}, choice: cluster.MisreadWords},
	{kind: choice.DecideCorruptOffset, text: "the {N} damage that {A} is asked about meets the read {C} 65536ths into a start", fixed: choice.Identity{B: 1, M: 2}},
	{kind: choice.DecideAfterCorruption, text: "with the {N} wound of its disk {A} {C}", choice: words("", "restarts", "loses-power")},
	{kind: choice.DecideCorruptBatchHeader, text: "the {N} damage that spreads to {A} is in the header of a batch at {C}", fixed: choice.Identity{B: 3}},
	{kind: choice.DecideCorruptBit, text: "the {N} damage that spreads to {A} flips bit {C}", fixed: choice.Identity{B: 3}},
	{kind: choice.DecideAfterCorruption, text: "with the {N} damage that spreads to it {A} {C}", choice: words("", "restarts", "loses-power"), fixed: choice.Identity{B: 3}},
	{kind: choice.DecideCorrupt, text: "the {N} damage that spreads to {A} exceeds the loss budget", fixed: choice.Identity{B: 3, M: 1}},
	{kind: choice.DecideImages, text: "the {N} power loss of {A} leaves image {C}"},
	{kind: choice.DecideImages, text: "the {N} power loss of {A} by its rule begins at {C}", fixed: choice.Identity{M: 1}},
	{kind: choice.DecideImages, text: "a power loss behind the {N} death of {A} leaves image {C}", fixed: choice.Identity{B: 1}},
	{kind: choice.DecideImages, text: "a power loss behind the {N} death of {A} by its rule begins at {C}", fixed: choice.Identity{B: 1, M: 1}},
}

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

func faultTimes(o *config.Options, id choice.Identity) []string {
	return times(func(o *config.Options) choice.Distribution { return choice.FaultDurations(o.Lease) })(o, id)
}

var staleResponseTimes = from1(times(func(o *config.Options) choice.Distribution {
	return choice.StaleResponseDelays(o.Lease)
}))

func jobTimes(o *config.Options, id choice.Identity) []string {
	if int(id.B) >= replica.JobKinds || !cluster.Writes(replica.JobKind(id.B)) {
		return times(func(*config.Options) choice.Distribution { return choice.JobTimes() })(o, id)
	}
	return times(func(o *config.Options) choice.Distribution { return choice.SyncTimes(o.Sync, o.Lease) })(o, id)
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
	for _, how := range []string{"-broken", "-down"} {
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
		list = append(list, strings.ReplaceAll(way.Name, " ", "-"))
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
