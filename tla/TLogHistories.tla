---------------------------- MODULE TLogHistories ----------------------------
(*************************************************************************************************)
(* Conflicting histories after a rollback (core/branch.go, core/yield.go). Any disk may return   *)
(* to an earlier state, so two majorities can commit different values at one instance. No node   *)
(* discards a history. A node with proof of a conflict compares its own log with the sender's:   *)
(*                                                                                               *)
(* - If it holds no update since the histories parted, it yields, unless the sender holds none   *)
(*   either and has older voters. It stops durably and sends nothing, so it stops no other node. *)
(*                                                                                               *)
(* - If it holds such an update and the sender holds none, it keeps running.                     *)
(*                                                                                               *)
(* - If both hold one, or if the parting point is unknown, it stops durably, and its notices     *)
(*   stop the other members.                                                                     *)
(*                                                                                               *)
(* The machines of removed members are often left behind with old disks, and they must not stop  *)
(* the cluster. Three exceptions limit their effect:                                             *)
(*                                                                                               *)
(* - A node ignores the proofs and notices of the nodes that its own history has removed. Such a *)
(*   node yields if it holds no update since the parting, and stops otherwise.                   *)
(*                                                                                               *)
(* - A node without a vote does not stop while its log is empty or a peer has reported newer     *)
(*   voters, because the entries that it lacks may remove the sender of the proof. This          *)
(*   exception does not expire, and it never applies to a voter.                                 *)
(*                                                                                               *)
(* - A node whose history has removed a member ignores the notice of a sender that has not       *)
(*   committed the node's membership entry, because that sender may have believed the removed    *)
(*   member.                                                                                     *)
(*                                                                                               *)
(* Paxos is one atomic step, in which a majority with equal logs appends one value. A message    *)
(* describes the current state of its sender, and every pair of nodes exchanges messages. Each   *)
(* node keeps one name and one disk. TLogStartup covers the elections after a rollback, and      *)
(* TLogFounding covers the recovery after a stop.                                                *)
(*************************************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS Node,
          FirstVoters,
          OtherVoters,   \* the sets of voters to which a log entry can change
          MaxValues,     \* number of values that may be chosen, in all histories together
          Restorable,    \* the nodes whose disks may be rolled back
          MaxRollbacks,
          WholePrefix,   \* whether nodes compare whole logs, or only their last common instance
          PartingKnown,  \* whether the lineages show the instance at which two histories parted
          Bug

Has(x) == x \in Bug
MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x

VARIABLES log,         \* the committed entries of each node
          stopped,     \* the nodes that have stopped durably and send notices
          yielded,     \* the nodes that have stopped durably and send nothing
          blamed,      \* the removable nodes whose proofs and notices have led to the stop of
                       \* each node. The code records only the stop.
          reported,    \* the history up to the newest voters that a peer has reported, or <<>> if
                       \* the node has those. The code keeps only their epoch (newestEpoch).
          chosen,      \* every history that a majority has chosen
          values,      \* number of values chosen so far
          rollbacks    \* number of rollbacks so far
vars == <<log, stopped, yielded, blamed, reported, chosen, values, rollbacks>>

Init ==
  /\ log = [n \in Node |-> <<>>]
  /\ stopped = {}
  /\ yielded = {}
  /\ blamed = [n \in Node |-> {}]
  /\ reported = [n \in Node |-> <<>>]
  /\ chosen = {<<>>}
  /\ values = 0
  /\ rollbacks = 0

------------------------------------------------------------------------------
\* An entry has a unique id. It is a client's update, a set of new voters, or a barrier, which is
\* neither. The barrier that precedes the first entry of a master is part of that entry.
Changes(h) == {i \in DOMAIN h : h[i].voters # {}}

\* The instance of the last membership entry of history h, or 0 if it has none.
Since(h) == MaxOf({0} \cup Changes(h))

Epoch(h) == Cardinality(Changes(h))

Voters(h) == IF Changes(h) = {} THEN FirstVoters ELSE h[Since(h)].voters

\* The nodes that history h has removed (Excludes). A removed member ID never returns.
Removed(h) == (FirstVoters \cup UNION {h[i].voters : i \in DOMAIN h}) \ Voters(h)

Removable == {n \in Node : \E v \in OtherVoters : n \notin v}

Prefix(h, g) == Len(h) <= Len(g) /\ h = SubSeq(g, 1, Len(h))
Running(n) == n \notin stopped \cup yielded
Votes(n) == n \in Voters(log[n])

\* The nodes q are a majority of the voters of history h, and can extend it.
Serves(q, h) ==
  /\ \A n \in q : Running(n) /\ log[n] = h
  /\ q \subseteq Voters(h)
  /\ 2 * Cardinality(q) > Cardinality(Voters(h))

Writable(h) == Serves({n \in Voters(h) : Running(n) /\ log[n] = h}, h)

\* A comparison of the two histories finds no conflict (provesConflict).
Agree(h, g) ==
  LET k == IF Len(h) < Len(g) THEN Len(h) ELSE Len(g)
  IN IF WholePrefix THEN SubSeq(h, 1, k) = SubSeq(g, 1, k) ELSE k > 0 => h[k] = g[k]

\* History h holds an update at or after the first instance at which it differs from g.
HasUpdates(h, g) == \E i \in DOMAIN h : h[i].update /\ ~Prefix(SubSeq(h, 1, i), g)

\* History h prevails over the conflicting history g.
Outranks(h, g) ==
  IF Has("epoch-outranks-updates") /\ Epoch(h) # Epoch(g) THEN Epoch(h) > Epoch(g)
  ELSE /\ ~HasUpdates(g, h)
       /\ HasUpdates(h, g) \/ (Epoch(h) > Epoch(g) /\ ~Has("epoch-ignored"))

\* The reaction of node n to the conflicting log of m. A node without updates never sends notices,
\* not even after a tie or its removal. It may merely lag, and either history may acknowledge an
\* update before the notices arrive. They would then stop the nodes that hold that update.
\*
\* A history that has removed n ignores it, and so never yields to it. Node n must therefore not
\* continue even if it outranks that history, or both would accept updates (sendRemoval).
Verdict(n, m) ==
  LET h == log[n]
      g == log[m]
      ignored == n \in Removed(g) /\ ~Has("removed-continues")
  IN IF ~PartingKnown \/ Has("quiet-history-stops") THEN "stop"
     ELSE IF ignored /\ Has("quiet-removed-stops") THEN "stop"
     ELSE IF Outranks(h, g) /\ ~ignored THEN "continue"
     ELSE IF Outranks(g, h) THEN "yield"
     ELSE IF HasUpdates(h, g) \/ Has("tie-stops") THEN "stop"
     ELSE "yield"

------------------------------------------------------------------------------
\* The values that may follow history h. A rolled-back disk may still hold a value of another
\* history as accepted, so two histories can choose the same value after different prefixes.
\* A barrier differs from an update only if the parting point is known.
Proposals(h) ==
  LET new == [id : {values + 1}, voters : {{}}, update : IF PartingKnown THEN BOOLEAN ELSE {TRUE}]
               \cup [id : {values + 1}, voters : OtherVoters \ {Voters(h)}, update : {FALSE}]
      old == {g[Len(h) + 1] : g \in {g \in chosen : Len(g) > Len(h)}}
  IN {v \in new \cup old : v.voters \cap Removed(h) = {}}

\* The nodes q commit history h. A report is dropped once the voters of the node are as new.
Extend(q, h) ==
  /\ log' = [n \in Node |-> IF n \in q THEN h ELSE log[n]]
  /\ reported' = [n \in Node |-> IF n \in q /\ Since(h) >= Len(reported[n]) THEN <<>> ELSE reported[n]]

\* The majority q chooses and commits one value (advanceCommit, learnCommit).
Choose(q) ==
  LET h == log[MaxOf(q)] IN
  /\ values < MaxValues
  /\ Serves(q, h)
  /\ \E v \in Proposals(h) :
       /\ Extend(q, Append(h, v))
       /\ chosen' = chosen \cup {Append(h, v)}
  /\ values' = values + 1
  /\ UNCHANGED <<stopped, yielded, blamed, rollbacks>>

\* A stopped node sends no entries. A removed node is a possible source, because a node without a
\* master may depend on it (mayNeedRemoved).
CanFetch(n, m) ==
  /\ Running(n)
  /\ Running(m)
  /\ Len(log[n]) < Len(log[m])
  /\ Agree(log[n], log[m])

\* Node n fetches its next entry from m (onEntries).
Fetch(n, m) ==
  /\ CanFetch(n, m)
  /\ Extend({n}, Append(log[n], log[m][Len(log[n]) + 1]))
  /\ UNCHANGED <<stopped, yielded, blamed, chosen, values, rollbacks>>

\* Node n learns that m has newer voters (noteEpoch). The probes of a stopped node report them too.
\* A restart erases the report, which leads to no state that omitting this step does not reach.
NoteNewer(n, m) ==
  /\ Running(n)
  /\ m \notin yielded
  /\ Agree(log[n], log[m])
  /\ Since(log[m]) > MaxOf({Since(log[n]), Len(reported[n])})
  /\ reported' = [reported EXCEPT ![n] = SubSeq(log[m], 1, Since(log[m]))]
  /\ UNCHANGED <<log, stopped, yielded, blamed, chosen, values, rollbacks>>

\* Node n has proof of a conflict with m, and believes it (onConflict).
BelievesProof(n, m) ==
  /\ m \notin yielded
  /\ ~Agree(log[n], log[m])
  /\ m \notin Removed(log[n]) \/ Has("removed-stops")
  /\ ~Has("conflict-ignored")

\* Node n believes the notice of the stopped node m (handleSuccession, onConflictNotice).
BelievesNotice(n, m) ==
  /\ m \in stopped \/ (m \in yielded /\ Has("yielded-notifies"))
  /\ m \notin Removed(log[n])
  /\ ~Has("notice-ignored")
  /\ \/ Removed(log[n]) = {}
     \/ Len(log[m]) >= Since(log[n])
     \/ Has("outdated-notice-believed")

\* Node n has no vote and may lack changes of the members, so it keeps running (stopForConflict).
\* A voter must not do so. The peer that has reported the changes may have stopped since, and the
\* voter would then help to extend its history forever.
Defers(n) ==
  /\ \/ ~Votes(n) /\ (log[n] = <<>> \/ reported[n] # <<>>)
     \/ Has("voter-defers") /\ reported[n] # <<>>
  /\ ~Has("empty-node-stops")

\* A notice that proves a conflict counts as that proof, whatever the two logs hold (branchClaims).
StopsOnProof(n, m) == BelievesProof(n, m) /\ (Verdict(n, m) = "stop" \/ m \in stopped)

MustStop(n, m) ==
  /\ Running(n)
  /\ StopsOnProof(n, m) \/ BelievesNotice(n, m)
  /\ ~Defers(n)
  /\ ~Has("history-yields")

\* Node n stops on its own proof of a conflict with m, or on a notice from m (stopForConflict).
Stop(n, m) ==
  LET sources == IF StopsOnProof(n, m) THEN {m} ELSE {m} \cup blamed[m] IN
  /\ MustStop(n, m)
  /\ stopped' = stopped \cup {n}
  /\ blamed' = [blamed EXCEPT ![n] = sources \cap Removable]
  /\ UNCHANGED <<log, yielded, reported, chosen, values, rollbacks>>

MustYield(n, m) ==
  /\ Running(n)
  /\ BelievesProof(n, m)
  /\ Verdict(n, m) = "yield"
  /\ ~Defers(n)
  /\ ~Has("quiet-history-continues")

\* Node n yields to the history of m. Each other node of its history decides by its own log
\* (onConflict).
Yield(n, m) ==
  /\ MustYield(n, m)
  /\ yielded' = yielded \cup {n}
  /\ blamed' = [blamed EXCEPT ![n] = {m} \cap Removable]
  /\ UNCHANGED <<log, stopped, reported, chosen, values, rollbacks>>

\* The policy of release 0.3.0, which is now an injected bug: a node without a master adopts a
\* conflicting history that has one. Any restart leaves a node without a master.
CanOverwrite(n, m) == Has("history-yields") /\ ~Agree(log[n], log[m]) /\ Writable(log[m])

Overwrite(n, m) ==
  /\ CanOverwrite(n, m)
  /\ Extend({n}, log[m])
  /\ UNCHANGED <<stopped, yielded, blamed, chosen, values, rollbacks>>

\* The disk of node n returns to an earlier state, which also erases the record of a stop.
RollBack(n) ==
  /\ n \in Restorable
  /\ rollbacks < MaxRollbacks
  /\ \E k \in 0..Len(log[n]) :
       /\ k < Len(log[n]) \/ ~Running(n)
       /\ log' = [log EXCEPT ![n] = SubSeq(@, 1, k)]
  /\ stopped' = stopped \ {n}
  /\ yielded' = yielded \ {n}
  /\ blamed' = [blamed EXCEPT ![n] = {}]
  /\ reported' = [reported EXCEPT ![n] = <<>>]
  /\ rollbacks' = rollbacks + 1
  /\ UNCHANGED <<chosen, values>>

Next ==
  \/ \E q \in SUBSET Node \ {{}} : Choose(q)
  \/ \E n \in Node : RollBack(n)
  \/ \E n \in Node : \E m \in Node \ {n} :
       Fetch(n, m) \/ NoteNewer(n, m) \/ Stop(n, m) \/ Yield(n, m) \/ Overwrite(n, m)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* All nodes have exchanged messages, so only a new value or a rollback changes a log or stops a
\* node. In release 0.3.0, a node that follows a master keeps its log.
Settled ==
  \A n \in Node : \A m \in Node \ {n} :
    /\ ~CanFetch(n, m)
    /\ ~MustStop(n, m)
    /\ ~MustYield(n, m)
    /\ CanOverwrite(n, m) => Writable(log[n])

WritableLogs == {h \in {log[n] : n \in Node} : Writable(h)}

\* No node stops unless a disk was rolled back.
NoFalseStop == rollbacks = 0 => \A n \in Node : Running(n)

\* Every log is a history that a majority has chosen, and never a mixture of two.
NoMixing == \A n \in Node : log[n] \in chosen

\* Only a rollback takes a committed entry from a node.
NothingDiscarded == [][rollbacks' = rollbacks => \A n \in Node : Prefix(log[n], log'[n])]_vars

\* Once the nodes have exchanged messages, at most one history accepts updates.
OneWriter == Settled => Cardinality(WritableLogs) <= 1

\* That history contains every update that one of its voters has committed, and every other entry
\* too if the parting point is unknown.
NoKnownLoss ==
  Settled => \A h \in WritableLogs : \A n \in Voters(h) :
               IF PartingKnown THEN ~HasUpdates(log[n], h) ELSE Prefix(log[n], h)

\* The chosen histories that conflict with h.
Rivals(h) == {g \in chosen : ~Prefix(h, g) /\ ~Prefix(g, h)}

\* A history has acknowledged an update since it parted from another one, which has done so too or
\* has removed a node.
Contested == \E h \in chosen : \E g \in Rivals(h) : HasUpdates(h, g) /\ (HasUpdates(g, h) \/ Removed(g) # {})

\* Histories without updates since the parting never stop a node that holds some, neither directly
\* nor through other nodes. This property and the next two require PartingKnown.
UpdatesPrevail ==
  \A n \in stopped \cup yielded :
    Rivals(log[n]) = {} \/ Contested \/ \E g \in Rivals(log[n]) : ~HasUpdates(log[n], g)

\* A node that holds an acknowledged update never yields to a history that lacks it.
UpdatesNeverYield == \A n \in yielded : \E g \in Rivals(log[n]) : ~HasUpdates(log[n], g)

\* A node never yields to a history that has older voters and no updates, unless that history has
\* removed it.
NewerVotersPrevail ==
  \A n \in yielded : \E g \in Rivals(log[n]) :
    HasUpdates(g, log[n]) \/ Epoch(g) >= Epoch(log[n]) \/ n \in Removed(g)

\* A removed node never stops a node that has committed the removal, neither directly nor through
\* the notices of other nodes.
RemovedStopsNobody == \A n \in Node : blamed[n] \cap Removed(log[n]) = {}

\* Nor does it stop a node without a vote that is empty or holds a report of the removal.
JoinerKeepsRunning ==
  \A n \in stopped \cup yielded :
    Votes(n) \/ (log[n] # <<>> /\ blamed[n] \cap Removed(reported[n]) = {})

\* A stop reaches every voter whose history has removed no member.
StopSpreads ==
  Settled /\ stopped # {} => \A n \in Node : Votes(n) /\ Removed(log[n]) = {} => ~Running(n)

------------------------------------------------------------------------------
\* Violated when a conflict has stopped every node.
NeverAllStopped == \E n \in Node : Running(n)

\* Violated when a history with updates keeps accepting them after a rolled-back voter has yielded.
NeverOutlivesRollback ==
  ~(Settled /\ \E h \in WritableLogs : \E n \in yielded \cap Voters(h) : HasUpdates(h, log[n]))

\* The remaining properties are violated by the known limits of the rules.

\* Violated when a lagging node yields although only its own history has updates.
NeverLaggingYields ==
  \A n \in yielded : \A m \in Node :
    ~(/\ Running(m)
      /\ Prefix(log[n], log[m])
      /\ \A g \in Rivals(log[n]) : HasUpdates(log[m], g) /\ ~HasUpdates(g, log[m]))

\* Violated when the only history with updates stops, because the other one has removed its node.
NeverRemovalOutranks ==
  \A n \in stopped : Rivals(log[n]) = {} \/ \E g \in Rivals(log[n]) : HasUpdates(g, log[n]) \/ ~HasUpdates(log[n], g)

\* Violated when nodes of two histories have yielded, and neither history has a majority left.
NeverBothYield ==
  ~(Settled /\ stopped = {} /\ WritableLogs = {} /\ \E n, m \in yielded : ~Agree(log[n], log[m]))

\* Violated when a history accepts updates although it lacks one that a yielded voter holds. The
\* history to which that voter has yielded had the update, and was then rolled back too.
NeverIgnoresYielded == NoKnownLoss

\* Violated when a history keeps accepting updates although a removed node has stopped one of its
\* voters. That voter had not committed the removal, and it stays stopped.
NeverOutlivesNotice ==
  ~(Settled /\ \E h \in WritableLogs : \E n \in Voters(h) : blamed[n] \cap Removed(h) # {})

\* Violated when a removed node stops a voter that is already fetching the entry that removes it.
NeverStoppedWhileFetching == \A n \in Node : blamed[n] \cap Removed(reported[n]) = {}

\* Violated when a node without a vote keeps running with committed entries after all other nodes
\* have stopped. It waits for changes of the members that no stopped node sends.
NeverLeftRunning ==
  ~(Settled /\ \E n \in Node : stopped = Node \ {n} /\ log[n] # <<>> /\ Removed(log[n]) = {})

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
