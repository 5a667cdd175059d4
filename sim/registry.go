package sim

import "slices"

// A Check describes a property that must hold in every run.
type Check struct {
	ID          string // short name, as printed in failure reports
	Summary     string // one-line statement of the property
	Explanation string // what a failure means, and its consequences
	Source      string // file that implements the check, relative to sim/
}

// Checks returns all checks in display order.
func Checks() []Check { return slices.Clone(registry) }

// Explain returns a description of what a failure of the named check means, or "" if there is no
// such check.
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
		Summary:     "one value is chosen per instance, as computed from the durable bytes on disk",
		Explanation: "Two different values were chosen for one instance, so the nodes will permanently disagree about the log."},
	{ID: "promises-only-grow", Source: "internal/oracle/check_promise.go",
		Summary:     "a log's durable promise never decreases, its lease period covers every grant in use, and no entry is accepted below the promise",
		Explanation: "A node's durable promise decreased, the node accepted a value in a lower ballot, or it stored a lease period shorter than a grant in use. Other nodes rely on this state, so two values may be chosen or two masters may serve reads."},
	{ID: "durable-before-send", Source: "internal/oracle/check_durable.go",
		Summary:     "the state that a message or response reports is durable on the sender's disk before it is sent",
		Explanation: "A node sent a message that depends on state that was not yet durable. If the node crashes now, it loses that state and may reuse a ballot or vote for a different value."},
	{ID: "one-value-per-ballot", Source: "internal/oracle/check_ballot.go",
		Summary:     "each ballot proposes one value per instance, and belongs to one process of one node",
		Explanation: "A ballot was used twice. It may propose two values for one instance, and nodes would then execute different values."},
	{ID: "proposal-from-quorum", Source: "internal/oracle/check_proposal.go",
		Summary:     "every proposal follows from a quorum of durable promises",
		Explanation: "A proposal is not justified by the promises for its ballot. A different value may already have been chosen for that instance."},
	{ID: "one-configuration", Source: "internal/oracle/check_members.go",
		Summary:     "each instance, ballot and lease has one set of voters, derived from chosen entries. Changes happen one at a time, and member ids are never reused",
		Explanation: "Nodes disagree about the set of voters, or a vote was counted in the wrong configuration. Two disjoint majorities may choose different values."},
	{ID: "removed-gets-nothing", Source: "internal/oracle/check_removed.go",
		Summary:     "a node that was removed is sent no entry, snapshot or digest from after its removal, unless it is added again",
		Explanation: "A machine that an operator has removed from the cluster can still read new data."},
	{ID: "chosen-entry-kept", Source: "check_durable.go",
		Summary:     "a durable entry of a chosen instance is never lost unless a checkpoint covers it",
		Explanation: "A chosen entry is no longer stored on enough disks. One more disk failure could lose it."},
	{ID: "commit-is-chosen", Source: "internal/oracle/check_commit.go",
		Summary:     "a node commits and executes only chosen values, and its commit index never decreases while its process runs",
		Explanation: "A node committed an instance that is not chosen, or that was chosen with a different value. Its state may not correspond to any prefix of the log."},
	{ID: "applied-in-order", Source: "internal/oracle/check_apply.go",
		Summary:     "instances are applied in order, without gaps, exactly once",
		Explanation: "A node skipped, repeated or reordered an instance, so its state may differ from that of the other nodes."},
	{ID: "chosen-before-applied", Source: "check_applied.go",
		Summary:     "no node reports a state beyond its commit index",
		Explanation: "A node executed an update that is not chosen and may still be replaced. Its clients may observe a write that is never committed."},
	{ID: "same-state", Source: "internal/oracle/check_digest.go",
		Summary:     "on every node, the state after an instance equals the result of applying the chosen values to an empty store",
		Explanation: "Two nodes executed the same instances but reached different states, so the result of a read depends on which node serves it."},
	{ID: "exact-recovery", Source: "check_recovery.go",
		Summary:     "after a power loss, recovery returns exactly the durable state",
		Explanation: "The data that a node reads from its disk or from a connection differs from the data that was written. The node would continue from an incorrect state."},
	{ID: "no-log-gap", Source: "check_gap.go",
		Summary:     "there is no gap between checkpoint and log, whichever pending removals become durable",
		Explanation: "There is a gap between the checkpoint and the log, so entries would be missing after a restart."},
	{ID: "one-lease-holder", Source: "internal/oracle/check_lease.go",
		Summary:     "two nodes never serve consistent reads at the same instant",
		Explanation: "Two nodes would serve consistent reads at the same instant, so one of them could return stale data."},
	{ID: "linearizable", Source: "internal/cluster/history.go",
		Summary:     "the client history is linearizable, according to both a log-order checker and a search-based checker",
		Explanation: "The client history is not linearizable: no order of the operations produces the observed responses."},
	{ID: "fresh-reads", Source: "internal/oracle/check_serving.go",
		Summary:     "a linearizable read on any node sees all that was visible on some node, and a restarted node serves no state below its commit index",
		Explanation: "A node served a read from the past. An etcd client would see the revision decrease, or miss an update that another client has seen."},
	{ID: "connection-order", Source: "internal/oracle/check_order.go",
		Summary:     "the updates of one connection are executed in the order in which they were sent, and its reads see the preceding updates",
		Explanation: "Updates sent on one connection were executed out of order, or a read on that connection did not reflect exactly the updates sent before it."},
	{ID: "told-once", Source: "internal/oracle/check_watch.go",
		Summary:     "a watcher receives every change to its prefix exactly once and in order, whichever nodes serve it",
		Explanation: "A watcher missed a change, received a change twice, or received a change that never happened. A program that watches its configuration would silently use wrong values."},
	{ID: "revised-answers", Source: "internal/oracle/check_mvcc.go",
		Summary:     "on every node, MVCC results match the model: consecutive revisions, historical reads, leases",
		Explanation: "An etcd client received a revision or entries that do not follow from the preceding updates. Its comparisons and range reads cannot be trusted."},
	{ID: "revised-events", Source: "internal/oracle/check_mvcc.go",
		Summary:     "an MVCC watcher receives the model's events up to its reported progress: whole revisions, in order, exactly once, with previous values",
		Explanation: "An etcd client's watch missed an event, received a wrong event, or received a progress notification too early. The client's cache would be permanently wrong."},
	{ID: "fence-holds", Source: "internal/oracle/check_mvcc.go",
		Summary:     "the fencing tokens of a lock increase, and no holder's fenced write follows a write of a later holder",
		Explanation: "A program that had lost its lock could still write, or two holders had the same token."},
	{ID: "client-leases", Source: "internal/oracle/check_client_lease.go",
		Summary:     "a client's lease lasts for its TTL after the last acknowledged grant or keep-alive, and keep-alives find it until it expires",
		Explanation: "A lease ended while its holder still relied on it, so two programs could hold the same lock."},
	{ID: "exactly-once", Source: "internal/oracle/submissions.go",
		Summary:     "no update is executed twice, and an update that was reported as not executed is never executed",
		Explanation: "An update was executed more often than clients have requested. A counter would be incremented twice, or an old value would return."},
	{ID: "checkers-agree", Source: "internal/cluster/history.go",
		Summary:     "the two linearizability checkers agree",
		Explanation: "The two linearizability checkers disagree about the client history, so one of them has a bug."},
	{ID: "liveness", Source: "internal/cluster/liveness.go",
		Summary:     "the cluster recovers within a bounded time, without excessive elections or messages, and no process exits unexpectedly",
		Explanation: "The cluster did not recover by itself, or a node behaved in a way that prevents recovery. An operator would have to intervene."},
	{ID: "answer-in-time", Source: "internal/cluster/check_response.go",
		Summary:     "every request gets a timely response, and refusals are explicit and accurate",
		Explanation: "A response was late, missing or inaccurate, so the client cannot determine the outcome of its request."},
	{ID: "deterministic", Source: "check_determinism.go",
		Summary:     "the same seed produces the same run",
		Explanation: "The same seed produced two different runs. Some behaviour does not depend on the seed alone, so failures may not be reproducible."},
	{ID: "spec-step", Source: "internal/oracle/check_spec.go",
		Summary:     "every step of every node is allowed by the spec and results in the specified state",
		Explanation: "A node took a step that the protocol specification does not allow, or reached a different state than specified. Properties verified for the specification may not hold for the code."},
	{ID: "bounded-resources", Source: "internal/cluster/check_bounds.go",
		Summary:     "memory, queues, timers and disk use are bounded, and no process busy-loops",
		Explanation: "A process used more memory, disk space, messages or CPU time than allowed, and would eventually exhaust that resource."},
	{ID: "eligible-master", Source: "internal/oracle/check_role.go",
		Summary:     "only eligible nodes become master",
		Explanation: "A node became master although the configuration excludes it, for example because it is remote or only meant to store data."},
	{ID: "locality", Source: "internal/oracle/check_locality.go",
		Summary:     "under the locality rule an acknowledged update is in every datacentre that is not waived",
		Explanation: "An update was acknowledged before every datacentre had stored it, as the locality rule requires. Losing one datacentre could lose the update."},
	{ID: "clean-handover", Source: "internal/oracle/check_handover.go",
		Summary:     "a leadership transfer leaves no update in doubt, and no lease is granted to the old ballot afterwards",
		Explanation: "A leadership transfer left updates with an unknown outcome, or the released lease was granted again. Two nodes may act as master at once."},
	{ID: "no-work-left", Source: "internal/cluster/check_nowork.go",
		Summary:     "no runnable work is left at the end of an event loop iteration",
		Explanation: "A process postponed work that was due until its next input arrived, which delays clients unnecessarily."},
	{ID: "bounded-backlog", Source: "internal/oracle/check_backlog.go",
		Summary:     "a node with a slow disk queues no message twice",
		Explanation: "A node queued many copies of the same message while its disk was slow, and then sent them all at once."},
	{ID: "no-panic", Source: "internal/cluster/world.go",
		Summary:     "no process panics",
		Explanation: "A process panicked, usually because an internal invariant was violated. The node is down until it is restarted."},
}
