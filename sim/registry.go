package sim

import "slices"

// Check is one of the things that must hold in every run.
type Check struct {
	ID          string // its name: what must hold, in a word or four
	Summary     string // what must hold, in one line
	Explanation string // what has gone wrong when it fires, and why that matters
	Source      string // the file that judges it
}

// Checks lists all checks, in the order in which tables show them.
func Checks() []Check { return slices.Clone(registry) }

// Means says in plain words what it means when a check fires; "" if there is no check of that name.
func Explain(check string) string {
	for _, c := range registry {
		if c.ID == check {
			return c.Explanation
		}
	}
	return ""
}

var registry = []Check{
	{ID: "agreement", Source: "internal/oracle/check_agreement.go",
		Summary:     "one value is chosen per instance, counted from durable bytes",
		Explanation: "Two different values were chosen for one instance: nodes will disagree about what happened, for ever."},
	{ID: "promises-only-grow", Source: "internal/oracle/check_promise.go",
		Summary:     "a log's durable promise and longest lease never decrease; no entry is accepted below the promise",
		Explanation: "A node's disk went back on a promise, or took a value below it: others rely on what it said, and two values may be chosen."},
	{ID: "durable-before-send", Source: "internal/oracle/check_externalize.go",
		Summary:     "what a message or an answer claims is durable on its sender's disk when it leaves",
		Explanation: "A node told others something that its disk did not hold yet. If it ends now it forgets that, and may contradict itself: use a ballot twice, or vote for another value."},
	{ID: "one-value-per-ballot", Source: "internal/oracle/check_ballot.go",
		Summary:     "one value per ballot and instance; a ballot belongs to one process of one node",
		Explanation: "One ballot was used twice: it may get two values for one instance, and nodes would execute different ones."},
	{ID: "proposal-from-quorum", Source: "internal/oracle/check_proposal.go",
		Summary:     "every proposal follows from a quorum of durable promises",
		Explanation: "A proposal does not follow from its promises: another value might have been chosen there before."},
	{ID: "one-configuration", Source: "internal/oracle/check_members.go",
		Summary:     "one set of voters per instance, ballot and lease, taken from chosen entries; one change at a time; no member id is given twice",
		Explanation: "Nodes don't agree on which nodes vote, or a vote counts among voters that it wasn't given to: two majorities without a node in common may choose different values."},
	{ID: "chosen-entry-kept", Source: "check_durable.go",
		Summary:     "a durable entry of a chosen instance is never lost unless a checkpoint covers it",
		Explanation: "Something that was chosen is no longer held by enough disks: one more loss, and it is gone."},
	{ID: "commit-is-chosen", Source: "internal/oracle/check_commit.go",
		Summary:     "what a node reports as chosen, or executes, is chosen; its commit index never decreases while its process runs",
		Explanation: "A node takes something for chosen that is not, or that was chosen with another value: its state may be one that never was."},
	{ID: "applied-in-order", Source: "internal/oracle/check_apply.go",
		Summary:     "instances are applied in order, without a gap, once",
		Explanation: "A node did not execute the log in order, each instance once: its state is no longer that of the others."},
	{ID: "chosen-before-applied", Source: "check_early.go",
		Summary:     "no node reports a state beyond its commit index",
		Explanation: "A node executed an update that may yet be replaced by another one: its clients have seen what never happened."},
	{ID: "same-state", Source: "internal/oracle/check_digest.go",
		Summary:     "the state after an instance is everywhere what the chosen values make of an empty store",
		Explanation: "Two nodes executed the same instances and came to different states: what a client reads depends on the node that it asks."},
	{ID: "exact-recovery", Source: "check_recovery.go",
		Summary:     "after a power loss, recovery returns exactly the durable state",
		Explanation: "What a node reads back, from its disk or a connection, is not what was written: it would go on from something that never was."},
	{ID: "no-log-gap", Source: "check_cover.go",
		Summary:     "checkpoint and log leave no gap, whatever of the pending removals becomes durable",
		Explanation: "Between checkpoint and log there is a gap: after a restart, something would be missing."},
	{ID: "one-lease-holder", Source: "internal/oracle/check_lease.go",
		Summary:     "at no instant of true time would two nodes serve consistent reads",
		Explanation: "Two nodes would answer consistent reads at the same instant of true time: one of them with old data."},
	{ID: "linearizable", Source: "internal/cluster/history.go",
		Summary:     "what clients saw is linearizable, by two checkers: one follows the instances, one searches",
		Explanation: "What clients saw has no explanation: no order of their operations gives these answers."},
	{ID: "connection-order", Source: "internal/oracle/check_order.go",
		Summary:     "the updates of one connection are executed in the order in which they were sent, and its reads see those before them",
		Explanation: "Updates that a client sent one after the other on one connection were executed in another order, or a read there saw other updates than those before it."},
	{ID: "told-once", Source: "internal/oracle/check_watch.go",
		Summary:     "a watcher is told the model's changes to its prefix in order, none missing, none twice, whichever nodes serve it",
		Explanation: "A watcher missed a change, or heard one twice, or one that never happened: a program that follows its configuration has a wrong one, and doesn't know."},
	{ID: "revised-answers", Source: "internal/oracle/check_revised.go",
		Summary:     "results in the revised key space are the model's, on every node: revisions without gaps, old states, leases, linearizable reads at followers",
		Explanation: "An etcd client got another revision or other entries than the updates before it make: its comparisons and lists can't be trusted."},
	{ID: "revised-events", Source: "internal/oracle/check_revised.go",
		Summary:     "a watcher of revised keys hears the model's events up to its progress: whole revisions, in order, once, with previous values",
		Explanation: "An etcd client's watch missed an event, heard a wrong one, or was told that it had heard more than it had: its cache is wrong for good."},
	{ID: "fence-holds", Source: "internal/oracle/check_revised.go",
		Summary:     "the tokens of a lock rise, and no fenced write of a holder lies behind one of a later holder",
		Explanation: "A program that had lost its lock could still write, or two holders had the same token."},
	{ID: "checkers-agree", Source: "internal/cluster/history.go",
		Summary:     "the two checkers of linearizable agree",
		Explanation: "Two ways to judge what clients saw disagree: one of them is wrong."},
	{ID: "liveness", Source: "internal/cluster/liveness.go",
		Summary:     "the cluster recovers within a bounded time, without a storm, and no process stops by itself",
		Explanation: "The cluster did not recover by itself, or a node did what keeps it from that: people would have to step in."},
	{ID: "answer-in-time", Source: "internal/cluster/check_refusal.go",
		Summary:     "every request gets an answer in time; refusals are explicit and true",
		Explanation: "A request was not answered as it should: too late, not at all, or with something that is not true. Its client can't know where it stands."},
	{ID: "deterministic", Source: "check_determinism.go",
		Summary:     "the same seed gives the same run",
		Explanation: "The same seed gave two different runs: something depends on more than the seed, and a failure could not be replayed."},
	{ID: "spec-step", Source: "internal/oracle/check_spec.go",
		Summary:     "every step of every node is one that the spec allows, and leads where the spec says",
		Explanation: "A node took a step that the specification of the protocol does not have, or ended it in another state: what holds for the specification need not hold here."},
	{ID: "bounded-resources", Source: "internal/cluster/check_bounds.go",
		Summary:     "memory, queues, timers and disk use are bounded; no process spins",
		Explanation: "A process used more memory, disk, messages or processor time than it may: sooner or later there is none left."},
	{ID: "eligible-master", Source: "internal/oracle/check_role.go",
		Summary:     "only eligible nodes become master",
		Explanation: "A node leads that the configuration excludes: it may be far away, or meant to hold data only."},
	{ID: "locality", Source: "internal/oracle/check_locality.go",
		Summary:     "under the locality rule an acknowledged update is in every datacentre that is not waived",
		Explanation: "An update was acknowledged that not every datacentre holds, although the rule says so: with one datacentre it may be lost."},
	{ID: "clean-handover", Source: "internal/oracle/check_handover.go",
		Summary:     "a hand-over leaves no update in doubt, and its ballot is never granted again",
		Explanation: "A master that handed over left updates in doubt, or what it gave back was granted again: two nodes may lead at once."},
	{ID: "no-work-left", Source: "internal/cluster/check_due.go",
		Summary:     "no runnable work is left when a turn ends",
		Explanation: "A process left something undone until whatever came next, though it was due: clients wait for nothing."},
	{ID: "bounded-backlog", Source: "internal/oracle/check_same.go",
		Summary:     "a node with a slow disk queues no message twice",
		Explanation: "A node kept the same message again and again while its disk was slow, and sent them all at once."},
	{ID: "no-panic", Source: "internal/cluster/world.go",
		Summary:     "no process ends in a panic",
		Explanation: "The code found itself in a state that must not be, and stopped: the node is down until it is started again."},
}
