---------------------------- MODULE TLogHistories ----------------------------
(*************************************************************************************************)
(* Conflicting histories after a rollback. Any disk may return to an earlier state, so two       *)
(* majorities can commit different values at one instance. A node that has proof of such a       *)
(* conflict stops durably, and its notices stop the other members. No node discards a history.   *)
(*                                                                                               *)
(* The machines of removed members are often left behind with old disks, and they must not stop  *)
(* the cluster. Three exceptions limit their effect:                                             *)
(*                                                                                               *)
(* - A node ignores the proofs and notices of the nodes that its own history has removed.        *)
(*                                                                                               *)
(* - A node does not stop while it catches up with newer voters that a peer has reported,        *)
(*   because the entries that it lacks may remove the sender of the proof.                       *)
(*                                                                                               *)
(* - A node whose history has removed a member ignores the notice of a sender that has not       *)
(*   committed the node's membership entry, because that sender may have believed the removed    *)
(*   member.                                                                                     *)
(*                                                                                               *)
(* Paxos is one atomic step, in which a majority with equal logs appends one value. A message    *)
(* describes the current state of its sender, and any node can reach any other. TLogStartup      *)
(* covers the elections after a rollback, and TLogFounding covers the recovery after a stop.     *)
(*************************************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS Node,
          FirstVoters,
          OtherVoters,   \* the sets of voters to which a log entry can change
          MaxValues,     \* number of values that may be chosen, in all histories together
          Restorable,    \* the nodes whose disks may be rolled back
          MaxRollbacks,
          WholePrefix,   \* whether nodes compare whole logs, or only their last common instance
          Bug

Has(x) == x \in Bug
MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x
None == 0

VARIABLES log,         \* the committed entries of each node
          cause,       \* None while a node runs, and then the peer whose conflicting history led
                       \* to its stop. The code records only the stop.
          reported,    \* the history up to a newer membership entry that a peer has reported, or
                       \* <<>>. The code keeps only the instance of that entry.
          chosen,      \* every history that a majority has chosen
          values,      \* number of values chosen so far
          rollbacks    \* number of rollbacks so far
vars == <<log, cause, reported, chosen, values, rollbacks>>

Init ==
  /\ log = [n \in Node |-> <<>>]
  /\ cause = [n \in Node |-> None]
  /\ reported = [n \in Node |-> <<>>]
  /\ chosen = {<<>>}
  /\ values = 0
  /\ rollbacks = 0

------------------------------------------------------------------------------
\* An entry has a unique id and a set of new voters, which is empty in an ordinary update.
Changes(h) == {i \in DOMAIN h : h[i].voters # {}}

\* The instance of the last membership entry of history h, or 0 if it has none.
Since(h) == MaxOf({0} \cup Changes(h))

Voters(h) == IF Changes(h) = {} THEN FirstVoters ELSE h[Since(h)].voters

\* The nodes that history h has removed (Excludes). A removed member ID never returns.
Removed(h) == (FirstVoters \cup UNION {h[i].voters : i \in DOMAIN h}) \ Voters(h)

Prefix(h, g) == Len(h) <= Len(g) /\ h = SubSeq(g, 1, Len(h))
Running(n) == cause[n] = None

\* The nodes q are a majority of the voters of history h, and can extend it.
Serves(q, h) ==
  /\ \A n \in q : Running(n) /\ log[n] = h
  /\ q \subseteq Voters(h)
  /\ 2 * Cardinality(q) > Cardinality(Voters(h))

Writable(h) == Serves({n \in Voters(h) : Running(n) /\ log[n] = h}, h)

\* A comparison of the two histories finds no conflict (conflictWith).
Agree(h, g) ==
  LET k == IF Len(h) < Len(g) THEN Len(h) ELSE Len(g)
  IN IF WholePrefix THEN SubSeq(h, 1, k) = SubSeq(g, 1, k) ELSE k > 0 => h[k] = g[k]

\* Node n processes the messages of m (handleSuccession, acceptsBranch).
Listens(n, m) == Running(n) /\ (m \notin Removed(log[n]) \/ Has("removed-believed"))

------------------------------------------------------------------------------
\* The values that may follow history h. A rolled-back disk may still hold a value of another
\* history as accepted, so two histories can choose the same value after different prefixes.
Proposals(h) ==
  LET new == [id : {values + 1}, voters : {{}} \cup (OtherVoters \ {Voters(h)})]
      old == {g[Len(h) + 1] : g \in {g \in chosen : Len(g) > Len(h)}}
  IN {v \in new \cup old : v.voters \cap Removed(h) = {}}

\* The nodes q commit history h. A report is dropped once the node has reached its instance.
Extend(q, h) ==
  /\ log' = [n \in Node |-> IF n \in q THEN h ELSE log[n]]
  /\ reported' = [n \in Node |-> IF n \in q /\ Len(h) >= Len(reported[n]) THEN <<>> ELSE reported[n]]

\* The majority q chooses and commits one value (advanceCommit, learnCommit).
Choose(q) ==
  LET h == log[MaxOf(q)] IN
  /\ values < MaxValues
  /\ Serves(q, h)
  /\ \E v \in Proposals(h) :
       /\ Extend(q, Append(h, v))
       /\ chosen' = chosen \cup {Append(h, v)}
  /\ values' = values + 1
  /\ UNCHANGED <<cause, rollbacks>>

\* A stopped node sends no entries.
CanFetch(n, m) ==
  /\ Listens(n, m)
  /\ Running(m)
  /\ Len(log[n]) < Len(log[m])
  /\ Agree(log[n], log[m])

\* Node n fetches its next entry from m (onEntries).
Fetch(n, m) ==
  /\ CanFetch(n, m)
  /\ Extend({n}, Append(log[n], log[m][Len(log[n]) + 1]))
  /\ UNCHANGED <<cause, chosen, values, rollbacks>>

\* A message from m shows that the membership of n is outdated. The report of a stopped peer must
\* not count. That peer sends no entries, so each of its notices would excuse n from stopping.
ReportsNewer(n, m) ==
  /\ Running(m) \/ Has("stopped-peer-reports")
  /\ Since(log[m]) > Len(log[n])
  /\ Agree(log[n], log[m])

\* Node n records the report of newer voters (acceptsBranch).
NoteNewer(n, m) ==
  /\ Listens(n, m)
  /\ ReportsNewer(n, m)
  /\ reported[n] = <<>>
  /\ reported' = [reported EXCEPT ![n] = SubSeq(log[m], 1, Since(log[m]))]
  /\ UNCHANGED <<log, cause, chosen, values, rollbacks>>

\* A report must expire (stopForConflict). Its sender may have stopped or been rolled back since,
\* and a node that can never catch up would otherwise never stop.
CanExpire(n) == Running(n) /\ reported[n] # <<>> /\ ~Has("report-never-expires")

ExpireReport(n) ==
  /\ CanExpire(n)
  /\ reported' = [reported EXCEPT ![n] = <<>>]
  /\ UNCHANGED <<log, cause, chosen, values, rollbacks>>

\* Node n postpones a stop because it knows that its membership is outdated (stopForConflict).
Postpones(n, m) == (reported[n] # <<>> \/ ReportsNewer(n, m)) /\ ~Has("outdated-stops")

\* Node n believes the notice of the stopped node m (noteRecovery).
BelievesNotice(n, m) ==
  /\ ~Running(m)
  /\ ~Has("notice-ignored")
  /\ \/ Removed(log[n]) = {}
     \/ Len(log[m]) >= Since(log[n])
     \/ Has("lagging-notice-believed")

MustStop(n, m) ==
  /\ Listens(n, m)
  /\ ~Agree(log[n], log[m]) \/ BelievesNotice(n, m)
  /\ ~Postpones(n, m)
  /\ ~Has("history-yields")

\* Node n stops on its own proof of a conflict with m, or on a notice from m (stopForConflict).
Stop(n, m) ==
  /\ MustStop(n, m)
  /\ cause' = [cause EXCEPT ![n] = IF Agree(log[n], log[m]) THEN cause[m] ELSE m]
  /\ UNCHANGED <<log, reported, chosen, values, rollbacks>>

\* The policy of release 0.3.0, which is now an injected bug: a node without a master adopts a
\* conflicting history that has one. Any restart leaves a node without a master.
CanYield(n, m) == Has("history-yields") /\ ~Agree(log[n], log[m]) /\ Writable(log[m])

Yield(n, m) ==
  /\ CanYield(n, m)
  /\ Extend({n}, log[m])
  /\ UNCHANGED <<cause, chosen, values, rollbacks>>

\* The disk of node n returns to an earlier state, which also erases the record of a stop.
RollBack(n) ==
  /\ n \in Restorable
  /\ rollbacks < MaxRollbacks
  /\ \E k \in 0..Len(log[n]) :
       /\ k < Len(log[n]) \/ ~Running(n)
       /\ log' = [log EXCEPT ![n] = SubSeq(@, 1, k)]
  /\ cause' = [cause EXCEPT ![n] = None]
  /\ reported' = [reported EXCEPT ![n] = <<>>]
  /\ rollbacks' = rollbacks + 1
  /\ UNCHANGED <<chosen, values>>

Next ==
  \/ \E q \in SUBSET Node \ {{}} : Choose(q)
  \/ \E n \in Node : ExpireReport(n) \/ RollBack(n)
  \/ \E n \in Node : \E m \in Node \ {n} : Fetch(n, m) \/ NoteNewer(n, m) \/ Stop(n, m) \/ Yield(n, m)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* All nodes have exchanged messages and all timers have expired, so only a new value or a rollback
\* changes a log or stops a node. In release 0.3.0, a node that follows a master does not yield.
Settled ==
  \A n \in Node :
    /\ ~CanExpire(n)
    /\ \A m \in Node \ {n} :
         /\ ~CanFetch(n, m)
         /\ ~MustStop(n, m)
         /\ CanYield(n, m) => Writable(log[n])

WritableLogs == {h \in {log[n] : n \in Node} : Writable(h)}

\* No node stops unless a disk was rolled back.
NoFalseStop == rollbacks = 0 => \A n \in Node : Running(n)

\* Every log is a history that a majority has chosen, and never a mixture of two.
NoMixing == \A n \in Node : log[n] \in chosen

\* Only a rollback takes a committed entry from a node.
NothingDiscarded == [][rollbacks' = rollbacks => \A n \in Node : Prefix(log[n], log'[n])]_vars

\* Once the nodes have exchanged messages, at most one history accepts updates.
OneWriter == Settled => Cardinality(WritableLogs) <= 1

\* That history contains every entry that one of its voters has committed.
NoKnownLoss == Settled => \A h \in WritableLogs : \A n \in Voters(h) : Prefix(log[n], h)

\* The conflicting history of a removed node never stops a node that has committed the removal or
\* holds a report of it, neither directly nor through the notices of other nodes.
RemovedStopsNobody == \A n \in Node : cause[n] \notin Removed(log[n]) \cup Removed(reported[n])

\* A stop reaches every node whose history has removed no member.
StopSpreads ==
  Settled => \A n, m \in Node : Removed(log[n]) = {} /\ ~Running(m) => ~Running(n)

------------------------------------------------------------------------------
\* Violated when a conflict has stopped every node.
NeverAllStopped == \E n \in Node : Running(n)

\* Violated when a history keeps accepting updates although a removed node has stopped one of its
\* voters. That voter had not learned of the removal, and it stays stopped.
NeverOutlivesNotice ==
  ~(Settled /\ \E h \in WritableLogs : \E n \in Voters(h) : cause[n] \in Removed(h))

\* The remaining properties are violated by the known limits of the rules.

\* Violated when two histories keep accepting updates, because each has removed the other's voters.
NeverTwoWriters == OneWriter

\* Violated when a node appends the entries of one history to those of another. The two histories
\* hold the same value at their last common instance, and WholePrefix is FALSE.
NeverMixed == NoMixing

\* Violated when a history keeps accepting updates without an entry that a node still holds,
\* because it has removed that node.
NeverIgnoresHolder == Settled => \A h \in WritableLogs : \A n \in Node : Prefix(log[n], h)

\* Violated when a node stops although it has removed every node that may be rolled back. A lagging
\* voter has fetched the conflicting history from a removed node, and now holds the proof itself.
NeverStoppedThroughVoter == \A n \in Node : Running(n) \/ ~(Restorable \subseteq Removed(log[n]))
==============================================================================
