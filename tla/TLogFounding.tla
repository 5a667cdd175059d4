---------------------------- MODULE TLogFounding -----------------------------
(*************************************************************************************************)
(* The start of a recovered cluster (core/founding.go). An operator recovers one node, the       *)
(* survivor, which becomes the only voter of a successor of the old cluster. Nothing prevents    *)
(* the operator from doing so on several nodes, or while the old cluster still runs. Three rules *)
(* limit the damage:                                                                             *)
(*                                                                                               *)
(* - A successor elects no master until a majority of the former voters has joined it, unless    *)
(*   the operator overrides the wait. A node joins by being emptied and storing the new genesis. *)
(*                                                                                               *)
(* - A node stops when it receives the genesis of a sibling, which is another successor of the   *)
(*   same cluster, from a node whose log shows an elected master. A sibling that still waits     *)
(*   stops nobody.                                                                               *)
(*                                                                                               *)
(* - A stopped node sends its genesis only to the sibling that has stopped it, and only until it *)
(*   restarts. It therefore cannot stop the cluster that the operator recovers next.             *)
(*                                                                                               *)
(* The module has no logs, because the rules only ask whether a log shows a master. The former   *)
(* voters are fixed, and the survivor stays the only voter of its cluster. A message describes   *)
(* the current state of its sender, and every pair of nodes exchanges messages. Clones have no   *)
(* ancestors and never stop each other, so only the first rule applies to them.                  *)
(*************************************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS Node,
          Voter,            \* the voters of the old cluster, whose other nodes are learners
          MaxRecoveries,
          MaxSecondWipes,   \* how often a node that belongs to a successor may be emptied again
          MaxRemovals,      \* how many nodes the successors may remove
          Override,         \* whether the operator may override the wait
          Restarts,         \* whether a stopped node may restart
          Bug

Has(x) == x \in Bug
Maj(S) == 2 * Cardinality(S) > Cardinality(Voter)

\* A cluster is identified by the sequence of survivors that leads to it from the old cluster.
Old == <<>>
Survivor(k) == k[Len(k)]
IsAncestor(j, k) == Len(j) < Len(k) /\ j = SubSeq(k, 1, Len(j))
Siblings(j, k) == j # k /\ ~IsAncestor(j, k) /\ ~IsAncestor(k, j)

VARIABLES cluster,   \* the cluster to which the disk of each node belongs
          stopped,   \* the nodes that have stopped durably
          sibling,   \* the sibling that has stopped the process of each node, or Old if none has
          joined,    \* the pairs <<k, n>> for which the survivor of k has counted node n
          removed,   \* the pairs <<k, n>> for which successor k has removed node n
          elected,   \* the successors that have ever elected a master
          aware,     \* the nodes whose log shows that their successor has elected a master
          wipes      \* number of second wipes so far
vars == <<cluster, stopped, sibling, joined, removed, elected, aware, wipes>>

Init ==
  /\ cluster = [n \in Node |-> Old]
  /\ stopped = {}
  /\ sibling = [n \in Node |-> Old]
  /\ joined = {}
  /\ removed = {}
  /\ elected = {}
  /\ aware = {}
  /\ wipes = 0

Successors == {p[1] : p \in joined}

\* The survivor of successor k still has its disk and has not stopped.
Alive(k) == cluster[Survivor(k)] = k /\ Survivor(k) \notin stopped

------------------------------------------------------------------------------
\* Node n starts with a new disk that holds the genesis of k.
Enter(n, k) ==
  /\ cluster' = [cluster EXCEPT ![n] = k]
  /\ stopped' = stopped \ {n}
  /\ sibling' = [sibling EXCEPT ![n] = Old]
  /\ aware' = aware \ {n}
  /\ joined' = joined \cup {<<k, n>>}
  /\ UNCHANGED <<removed, elected>>

\* The operator recovers node n, or restores a backup on it (package kvstore/recovery). A successor
\* is recovered only after all nodes have stopped, and that recovery is the last one.
Recover(n) ==
  /\ cluster[n] = Old \/ stopped = Node
  /\ \A k \in Successors : Len(k) = 1
  /\ Cardinality(Successors) < MaxRecoveries
  /\ Enter(n, Append(cluster[n], n))
  /\ UNCHANGED wipes

\* Node n is emptied and stores the genesis of successor k (adopt). The survivor keeps counting it
\* even if it is emptied again, which the code does for one lease period (hasApplicant).
Join(n, k) ==
  /\ Alive(k)
  /\ cluster[n] # k
  /\ <<k, n>> \notin removed
  /\ wipes' = IF cluster[n] = Old THEN wipes ELSE wipes + 1
  /\ wipes' <= MaxSecondWipes
  /\ Enter(n, k)

\* Successor k must still wait (awaitsVoters). The survivor counts only if it was a voter.
AwaitsVoters(k) ==
  LET counted == IF Has("survivor-always-counts") THEN Voter \cup {Survivor(k)} ELSE Voter
  IN ~Maj({n \in counted : <<k, n>> \in joined}) /\ ~Override /\ ~Has("founds-alone")

\* The survivor of successor k becomes its first master (becomeMaster).
Found(k) ==
  /\ Alive(k)
  /\ ~AwaitsVoters(k)
  /\ elected' = elected \cup {k}
  /\ aware' = aware \cup {Survivor(k)}
  /\ UNCHANGED <<cluster, stopped, sibling, joined, removed, wipes>>

\* Node n commits the first entry of its successor (onEntries).
LearnElection(n) ==
  /\ n \notin stopped
  /\ cluster[n] \in elected
  /\ Alive(cluster[n])
  /\ aware' = aware \cup {n}
  /\ UNCHANGED <<cluster, stopped, sibling, joined, removed, elected, wipes>>

\* The operator removes node n, which has not joined, from successor k.
Remove(n, k) ==
  /\ Cardinality(removed) < MaxRemovals
  /\ k \in elected
  /\ Alive(k)
  /\ cluster[n] # k
  /\ removed' = removed \cup {<<k, n>>}
  /\ UNCHANGED <<cluster, stopped, sibling, joined, elected, aware, wipes>>

\* Node n belongs to an ancestor of the cluster of m (noteRecovery). A stopped node still sends its
\* genesis to such a node (onAncestorMessage). Otherwise two successors could stop each other and
\* leave the old cluster running.
Fenced(n, m) ==
  /\ IsAncestor(cluster[n], cluster[m])
  /\ ~(m \in stopped /\ Has("stopped-successor-silent"))

\* Node m has stopped and sends a notice to n, which belongs to the same cluster (noteRecovery).
Notified(n, m) == cluster[n] = cluster[m] /\ m \in stopped

\* Node m sends its genesis to n, which belongs to a sibling (replyWithIdentity, meetSibling). If a
\* stopped node never did so, the successor that receives the first message would be the only one to
\* stop, and the other would keep serving without its updates.
SendsGenesis(m, n) ==
  \/ m \notin stopped
  \/ sibling[m] = cluster[n] /\ ~Has("stopped-sibling-silent")
  \/ Has("stopped-sibling-tells-all")

\* Node n learns from m that a sibling has elected a master (meetSibling). A node does not believe a
\* removed node, but sends it the genesis (sendRemoval).
MeetsSibling(n, m) ==
  /\ Siblings(cluster[n], cluster[m])
  /\ <<cluster[n], m>> \notin removed
  /\ SendsGenesis(m, n)
  /\ m \in aware \/ Has("waiting-sibling-stops")
  /\ ~Has("sibling-ignored")

MayHalt(n, m) == n \notin stopped /\ (Fenced(n, m) \/ Notified(n, m) \/ MeetsSibling(n, m))

\* Node n stops durably because of a message from m (becomeObsolete).
Halt(n, m) ==
  /\ MayHalt(n, m)
  /\ stopped' = stopped \cup {n}
  /\ sibling' = [sibling EXCEPT ![n] = IF MeetsSibling(n, m) THEN cluster[m] ELSE Old]
  /\ UNCHANGED <<cluster, joined, removed, elected, aware, wipes>>

\* A stopped node restarts. Its log records the stop, but not the sibling.
ForgetSibling(n) ==
  /\ Restarts
  /\ sibling' = [sibling EXCEPT ![n] = Old]
  /\ UNCHANGED <<cluster, stopped, joined, removed, elected, aware, wipes>>

Next ==
  \/ \E k \in Successors : Found(k)
  \/ \E n \in Node :
       \/ Recover(n) \/ LearnElection(n) \/ ForgetSibling(n)
       \/ \E k \in Successors : Join(n, k) \/ Remove(n, k)
       \/ \E m \in Node : Halt(n, m)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* Node n has joined a successor and may still be empty, so it may ignore a notice (stopForConflict).
MayBeEmpty(n) == cluster[n] # Old /\ n # Survivor(cluster[n]) /\ n \notin aware

\* All nodes have exchanged messages.
Settled == \A n, m \in Node : MayHalt(n, m) => Notified(n, m) /\ MayBeEmpty(n)

\* The clusters that can accept updates.
Serving ==
  {k \in elected : Alive(k)} \cup
    IF Maj({n \in Voter \ stopped : cluster[n] = Old}) THEN {Old} ELSE {}

\* At most one successor ever elects a master, and the old cluster has lost its majority by then.
\* This holds even if no message arrives, but only without an override and without a second wipe.
OneSuccessor == Cardinality(elected \cup Serving) <= 1

\* Once the nodes have exchanged messages, at most one cluster accepts updates. This requires that
\* two successors have not removed each other's nodes.
OneServing == Settled => Cardinality(Serving) <= 1

\* By then, every node of a replaced cluster has stopped, even if its successors have stopped too.
AncestorsStop == Settled => \A n, m \in Node : IsAncestor(cluster[n], cluster[m]) => n \in stopped

\* By then, a sibling has also stopped if it has itself stopped a node that holds committed entries
\* of another successor, and that node has not restarted.
StopIsMutual == Settled => \A n \in aware : sibling[n] \notin Serving \ {Old}

\* A node stops only after its cluster was recovered, or after a sibling has elected a master. A
\* waiting successor therefore stops no sibling.
NoFalseStop ==
  \A n \in stopped :
    \/ \E k \in Successors : IsAncestor(cluster[n], k)
    \/ \E k \in elected : Siblings(cluster[n], k)

\* The cluster that is recovered from a successor after all nodes have stopped does not stop.
NextRecoveryRuns == \A n \in stopped : Len(cluster[n]) < 2

\* No cluster serves while a node holds committed entries of a sibling. This holds only for two
\* successors that consist of their survivors and do not restart.
BothStop == Settled => \A k \in Serving : \A n \in aware : ~Siblings(cluster[n], k)

------------------------------------------------------------------------------
\* Violated when one successor serves and the survivor of a waiting sibling has stopped.
NeverOutlivesSibling ==
  ~(Settled /\ Serving \ {Old} # {} /\ \E k \in Successors \ elected : \E n \in stopped : cluster[n] = k)

\* Violated when the recovery of a stopped successor serves beside a stopped sibling that has served.
NeverRecoveredAgain ==
  ~(Settled /\ \E k \in Serving : Len(k) = 2 /\ \E n \in aware : Siblings(cluster[n], k))

\* The remaining properties are violated by the known limits of the rules.

\* Violated when two successors serve until they meet.
NeverTwoServing == Cardinality(Serving \ {Old}) <= 1

\* Violated when two successors keep serving, because each has removed the survivor of the other.
NeverIgnoresRemovedSibling == OneServing

\* Violated when a successor keeps serving although a sibling has served and stopped. The node that
\* it has stopped has restarted, or had not caught up, or two other siblings have stopped each other.
NeverOneSided == BothStop

\* Violated in the last of those cases.
NeverThirdServes == Cardinality(elected) = 3 => BothStop
==============================================================================
