package check

import (
	"slices"
)

// A Class states what the failure of a check means for users.
type Class uint8

// Safety and Liveness are guarantees. Performance is an expectation, whose failure loses no data and stops no cluster.
const (
	Safety Class = iota
	Liveness
	Performance
)

// String returns the name of the class as it appears in reports.
func (c Class) String() string { return [...]string{"safety", "liveness", "performance"}[c] }

// A Check describes a property that must hold in every run.
type Check struct {
	ID          string // short name, as printed in failure reports
	Class       Class
	Summary     string // one-line statement of the property
	Explanation string // what a failure means, and its consequences
	Source      string // file that implements the check, relative to sim/
	// Observable is true for a guarantee whose violation is evident from the responses to clients, or from the
	// restore of a backup.
	Observable bool
}

// Internal reports whether c is a guarantee about the state or the messages of the nodes. Such a check fails
// before a client is harmed, and possibly in a run in which no client would be.
func (c Check) Internal() bool { return c.Class == Safety && !c.Observable && c.Source != "" }

// All returns all checks in display order.
func All() []Check { return slices.Clone(registry) }

// Named returns the check with the given ID. It returns a safety check without a description if there is none.
func Named(id string) Check {
	if k := slices.IndexFunc(registry, func(c Check) bool { return c.ID == id }); k >= 0 {
		return registry[k]
	}
	return Check{ID: id}
}

// Explain returns a description of what a failure of the named check means, or "" if there is no
// such check.
func Explain(check string) string { return Named(check).Explanation }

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
	{ID: "one-configuration", Source: "internal/oracle/check_members.go",
		Summary:     "each instance, ballot and lease has one set of voters, derived from chosen entries. Changes happen one at a time, and member ids are never reused",
		Explanation: "Nodes disagree about the set of voters, or a vote was counted in the wrong configuration. Two disjoint majorities may choose different values."},
	{ID: "removed-gets-nothing", Source: "internal/oracle/check_removed.go",
		Summary:     "a node that was removed is sent no entry, snapshot or digest from after its removal, unless it is added again",
		Explanation: "A machine that an operator has removed from the cluster can still read new data."},
	{ID: "removed-is-ignored", Source: "internal/check/hostile.go",
		Summary:     "no message of a removed member changes the log, the vote or the role of a node that knows of the removal and has a master",
		Explanation: "A machine that an operator has removed can still stop the cluster or change its data."},
	{ID: "admitted-only", Source: "internal/check/joining.go",
		Summary:     "a node of another cluster, a copied name, an empty disk at an unknown address and a removed disk get no data and no vote",
		Explanation: "A wrong machine has joined the cluster. It can read and write all keys, and take the vote of the member whose name it uses."},
	{ID: "no-second-cluster", Source: "internal/check/joining.go",
		Summary:     "an empty member that lists only itself does not found a cluster while its own calls it, and stops if the call comes later",
		Explanation: "A member that has lost its disk serves an empty store to the clients of the real cluster."},
	{ID: "true-removal", Source: "internal/check/joining.go",
		Summary:     "a node exits as a removed member only if an operator has removed it",
		Explanation: "A member has exited with status 0, so its supervisor neither restarts it nor reports a failure."},
	{ID: "refusal-is-final", Source: "internal/check/requests.go",
		Summary:     "a membership request that was refused never takes effect",
		Explanation: "The membership has changed although the operator was told that it would not. The cluster may depend on a machine that does not exist."},
	{ID: "update-is-kept", Source: "internal/check/requests.go",
		Summary:     "a member that still advertises its former address does not undo an operator's update",
		Explanation: "A member has undone an operator's update of its address, so the machine at the new address is refused."},
	{ID: "one-history", Source: "internal/oracle/check_branch.go",
		Summary:     "after a rollback of a majority or a recovery, no node mixes two histories, proof of a conflicting update stops the cluster, and a recovered cluster waits for a majority of its voters",
		Explanation: "A node applied one history on top of another, or two histories can accept updates. Acknowledged updates are silently undone."},
	{ID: "true-conflict", Source: "internal/oracle/check_branch.go",
		Summary:     "a node stops only after a rollback of a majority or a recovery, and sets its files aside only if a recovery has kept their updates",
		Explanation: "A healthy cluster has stopped until an operator recovers it, or a node gave up files that the cluster may need."},
	{ID: "only-quiet-yields", Source: "internal/oracle/check_yield.go",
		Summary:     "a history without updates of its own stops no serving master, a node never yields or denies an acknowledged update, and it sends nothing after it has yielded",
		Explanation: "One old disk or one mistaken recovery has stopped a healthy cluster, or a history has continued without an operator although it lacks an acknowledged update."},
	{ID: "intended-majority", Source: "internal/oracle/check_founding.go",
		Summary:     "a cluster that is created from existing data chooses no update while it waits for its voters, never waits again, and acknowledges only what a majority of its intended voters has",
		Explanation: "Fewer disks stand behind an acknowledgement than the operator has configured, or a client's lease can expire while the cluster serves nobody."},
	{ID: "stays-fenced", Source: "internal/oracle/check_recovery.go",
		Summary:     "a node that has learned that its cluster was replaced, or has two histories, never votes, commits or serves consistent reads again",
		Explanation: "A member of a replaced cluster can still acknowledge updates, which the recovered cluster will never contain."},
	{ID: "recovery-keeps", Observable: true, Source: "internal/oracle/check_recovery.go",
		Summary:     "a recovery, even if interrupted, keeps every entry of the survivors' logs that it was not told to skip, and lowers neither the revision nor the term",
		Explanation: "A recovery lost an acknowledged update that had reached a survivor, or lets clients see a revision or a term for the second time."},
	{ID: "archive-restores", Observable: true, Source: "internal/check/archive_restore.go",
		Summary:     "every point that a master's status or the catalog advertises can be restored, by instance and by time, and yields the state of one history",
		Explanation: "The archive offers a point that cannot be restored, or whose restore yields a state that the cluster never had. An operator would find out only after a disaster."},
	{ID: "archive-retains", Observable: true, Source: "internal/check/archive_objects.go",
		Summary:     "only a master with the lease deletes objects, and never the two newest verified backups or anything that a point within the retention period needs",
		Explanation: "An object was deleted or replaced that the operator relies on, so a point within the retention period can no longer be restored."},
	{ID: "archive-continues", Source: "internal/check/archive_restore.go",
		Summary:     "a master leaves a gap in the archive only if no voter that responds could have kept the missing entries",
		Explanation: "The archive has a gap that could have been avoided. The points in that gap can never be restored."},
	{ID: "chosen-entry-kept", Source: "internal/check/durable.go",
		Summary:     "a durable entry of a chosen instance is never lost unless a checkpoint covers it",
		Explanation: "A chosen entry is no longer stored on enough disks. One more disk failure could lose it."},
	{ID: "discard-confirmed", Source: "internal/check/discard.go",
		Summary:     "a node deletes its store for lack of space only after a majority of the other voters has confirmed that it is intact",
		Explanation: "A node deleted its copy of the data while too few other copies were known to exist. One more disk failure could lose the data."},
	{ID: "commit-is-chosen", Source: "internal/oracle/check_commit.go",
		Summary:     "a node commits and executes only chosen values, and its commit index never decreases while its process runs",
		Explanation: "A node committed an instance that is not chosen, or that was chosen with a different value. Its state may not correspond to any prefix of the log."},
	{ID: "applied-in-order", Source: "internal/oracle/check_apply.go",
		Summary:     "instances are applied in order, without gaps, exactly once",
		Explanation: "A node skipped, repeated or reordered an instance, so its state may differ from that of the other nodes."},
	{ID: "chosen-before-applied", Source: "internal/check/state.go",
		Summary:     "no node reports a state beyond its commit index",
		Explanation: "A node executed an update that is not chosen and may still be replaced. Its clients may observe a write that is never committed."},
	{ID: "same-state", Source: "internal/oracle/check_digest.go",
		Summary:     "on every node, the state after an instance equals the result of applying the chosen values to an empty store",
		Explanation: "Two nodes executed the same instances but reached different states, so the result of a read depends on which node serves it. A chain digest covers the applied values and their results, which must depend on nothing but the log."},
	{ID: "exact-recovery", Source: "internal/check/recovery.go",
		Summary:     "after a power loss, recovery returns exactly the durable state",
		Explanation: "The data that a node reads from its disk or from a connection differs from the data that was written. The node would continue from an incorrect state."},
	{ID: "no-log-gap", Source: "internal/check/gap.go",
		Summary:     "there is no gap between checkpoint and log, whichever pending removals become durable",
		Explanation: "There is a gap between the checkpoint and the log, so entries would be missing after a restart."},
	{ID: "one-lease-holder", Source: "internal/oracle/check_lease.go",
		Summary:     "two nodes never hold the master lease at the same instant",
		Explanation: "Two nodes hold the master lease at the same instant, or the holder would serve a state that is older than one that clients have seen. A read could return stale data."},
	{ID: "linearizable", Observable: true, Source: "internal/check/linearizable.go",
		Summary:     "the client history is linearizable, according to both a log-order checker and a search-based checker",
		Explanation: "The client history is not linearizable: no order of the operations produces the observed responses."},
	{ID: "fresh-reads", Observable: true, Source: "internal/oracle/check_serving.go",
		Summary:     "a linearizable read on any node sees all that was visible on some node, and a restarted node serves no state below its commit index",
		Explanation: "A node served a read without first establishing that its state was current. An etcd client would see the revision decrease, or miss an update that another client has seen."},
	{ID: "reads-after-restart", Source: "internal/oracle/check_restart_reads.go",
		Summary:     "a restarted node serves no state older than before, unless it has reached no working master for its grace period",
		Explanation: "A restarted node served a local read too early. A client of that node would see the revision decrease, or miss its own acknowledged update."},
	{ID: "connection-order", Observable: true, Source: "internal/oracle/check_order.go",
		Summary:     "the updates of one connection are executed in the order in which they were sent, and its reads see the preceding updates",
		Explanation: "Updates sent on one connection were executed out of order, or a read on that connection did not reflect exactly the updates sent before it."},
	{ID: "told-once", Observable: true, Source: "internal/oracle/check_watch.go",
		Summary:     "a watcher receives every change to its prefix exactly once and in order, whichever nodes serve it",
		Explanation: "A watcher missed a change, received a change twice, or received a change that never happened. A program that watches its configuration would silently use wrong values."},
	{ID: "mvcc-responses", Observable: true, Source: "internal/oracle/check_mvcc.go",
		Summary:     "on every node, MVCC results match the model: consecutive revisions, historical reads, leases",
		Explanation: "An etcd client received a revision or entries that do not follow from the preceding updates. Its comparisons and range reads cannot be trusted."},
	{ID: "mvcc-events", Observable: true, Source: "internal/oracle/check_mvcc.go",
		Summary:     "an MVCC watcher receives the model's events up to its reported progress: whole revisions, in order, exactly once, with previous values",
		Explanation: "An etcd client's watch missed an event, received a wrong event, or received a progress notification too early. The client's cache would be permanently wrong."},
	{ID: "fence-holds", Observable: true, Source: "internal/oracle/check_mvcc.go",
		Summary:     "the fencing tokens of a lock increase, and no holder's fenced write follows a write of a later holder",
		Explanation: "A program that had lost its lock could still write, or two holders had the same token."},
	{ID: "client-leases", Observable: true, Source: "internal/oracle/check_client_lease.go",
		Summary:     "a client's lease lasts for its TTL after the last acknowledged grant or keep-alive, and keep-alives find it until it expires or is revoked, and no longer",
		Explanation: "A client's lease (TTL) ended while its holder still relied on it, or a keep-alive received a wrong response, so two programs could hold the same lock."},
	{ID: "lock-service", Observable: true, Source: "internal/oracle/check_lock.go",
		Summary:     "a client of the Lock service holds the lock alone until it unlocks, and a call that leaves deletes its own key and no other",
		Explanation: "Two programs could hold the same lock, or the key of a program that had stopped waiting blocked the lock."},
	{ID: "exactly-once", Observable: true, Source: "internal/oracle/submissions.go",
		Summary:     "no update is executed twice, and an update that was reported as not executed is never executed",
		Explanation: "An update was executed more often than clients have requested, or although its client was told that it had failed. A counter would be incremented twice, or an old value would return."},
	{ID: "size-limit", Observable: true, Source: "internal/check/sizelimit.go",
		Summary:     "a node refuses exactly the updates that add data while its size limit is exceeded, and notices by itself when the data crosses that limit",
		Explanation: "A node refused an update that it should have accepted, or let the data grow beyond its limit. Clients may be unable to write although an operator has deleted enough keys."},
	{ID: "log-time", Source: "internal/oracle/check_logtime.go",
		Summary:     "the time of the log is the same on all nodes, never decreases, and stays near the true time while one clock is wrong",
		Explanation: "An entry has a wrong time. A restore to a point in time would include or omit the wrong updates."},
	{ID: "checkers-agree", Source: "internal/check/linearizable.go",
		Summary:     "the two linearizability checkers agree",
		Explanation: "The two linearizability checkers disagree about the client history, so one of them has a bug."},
	{ID: "liveness", Class: Liveness, Observable: true, Source: "internal/check/liveness.go",
		Summary:     "the cluster recovers within a bounded time, and no process exits unexpectedly",
		Explanation: "The cluster did not recover by itself, or a node behaved in a way that prevents recovery. An operator would have to intervene."},
	{ID: "response-in-time", Class: Liveness, Observable: true, Source: "internal/check/response.go",
		Summary:     "every request gets a timely response, and refusals are explicit and accurate",
		Explanation: "A response was late, missing or inaccurate, so the client cannot determine the outcome of its request."},
	{ID: "fair-turns", Class: Performance, Source: "internal/check/overload.go",
		Summary:     "a modest user's update waits for a bounded number of heavy updates, and a keep-alive waits for none",
		Explanation: "One user's load delayed another user for too long. That user's requests would time out, and its leases would expire."},
	{ID: "early-rejection", Class: Performance, Source: "internal/check/overload.go",
		Summary:     "under a stable master, an update is chosen or refused before its deadline, and is refused early only if its user sends too much",
		Explanation: "An overloaded cluster left a client without an outcome, or refused a burst that it might have served in time."},
	{ID: "flow-control", Class: Performance, Source: "internal/check/overload.go",
		Summary:     "the master slows down for a slow follower but keeps a minimum rate, and a node refuses requests if, and only if, it is far behind",
		Explanation: "A slow follower was left behind, stalled the cluster or let its clients wait, or a node that keeps up sent its clients away."},
	{ID: "deterministic", Observable: true, Source: "internal/check/determinism.go",
		Summary:     "the same seed produces the same run",
		Explanation: "The same seed produced two different runs. Some behaviour does not depend on the seed alone, so failures may not be reproducible."},
	{ID: "spec-step", Source: "internal/oracle/check_spec.go",
		Summary:     "every step of every node is allowed by the spec and results in the specified state",
		Explanation: "A node took a step that the protocol specification does not allow, or reached a different state than specified. The variables are those of tla/TLogProof.tla, and ballots have the form round.member."},
	{ID: "bounded-resources", Class: Performance, Source: "internal/check/bounds.go",
		Summary:     "memory, queues, timers and disk use are bounded, no process busy-loops, and an idle cluster holds few elections",
		Explanation: "A process used more memory, disk space, messages or CPU time than allowed, and would eventually exhaust that resource."},
	{ID: "exclusive-jobs", Source: "internal/check/jobs.go",
		Summary:     "jobs that use the same files or state never run at the same time, and none writes after a fatal error",
		Explanation: "A server would run these jobs on different goroutines, where they could corrupt the log or the store."},
	{ID: "eligible-master", Source: "internal/oracle/check_role.go",
		Summary:     "only eligible nodes become master",
		Explanation: "A node became master although the configuration excludes it, for example because it is a witness, a learner or not among the forced masters."},
	{ID: "locality", Source: "internal/oracle/check_locality.go",
		Summary:     "under the locality rule an acknowledged update is in every datacentre that is not waived",
		Explanation: "An update was acknowledged before every datacentre had stored it, as the locality rule requires. Losing one datacentre could lose the update."},
	{ID: "clean-handover", Source: "internal/oracle/check_handover.go",
		Summary:     "a leadership transfer leaves no update in doubt, and no lease is granted to the old ballot afterwards",
		Explanation: "A leadership transfer left updates with an unknown outcome, or the released lease was granted again. Two nodes may act as master at once."},
	{ID: "no-work-left", Class: Performance, Source: "internal/check/nowork.go",
		Summary:     "no runnable work is left at the end of an event loop iteration",
		Explanation: "A process postponed work that was due until its next input arrived, which delays clients unnecessarily."},
	{ID: "expectation", Observable: true, Source: "internal/steps/run.go",
		Summary:     "every expectation of a scenario file is met",
		Explanation: "The cluster did not behave as the scenario expects. Either the expectation is too strict, or the code has a bug."},
	{ID: "no-panic", Observable: true, Source: "internal/cluster/world.go",
		Summary:     "no process panics",
		Explanation: "A process panicked, usually because an internal invariant was violated. The node is down until it is restarted."},
}
