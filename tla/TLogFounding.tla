---------------------------- MODULE TLogFounding -----------------------------
(*************************************************************************************************)
(* The start of a recovered cluster. An operator recovers one node, the survivor, which becomes  *)
(* the only voter of a successor of the old cluster. Nothing prevents the operator from doing so *)
(* on several nodes, or while the old cluster still runs. Two rules limit the damage:            *)
(*                                                                                               *)
(* - A successor elects no master until a majority of the former voters has joined it, unless    *)
(*   the operator overrides the wait. A node joins by being emptied and storing the new genesis. *)
(*                                                                                               *)
(* - A node stops when it meets a sibling, which is another successor of the same cluster, that  *)
(*   has elected a master. A sibling that still waits stops nobody.                              *)
(*                                                                                               *)
(* The module has no logs, because neither rule reads them. The former voters are fixed, and a   *)
(* successor is not recovered again. A message describes the current state of its sender.        *)
(*************************************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS Node,
          Voter,            \* the voters of the old cluster, whose other nodes are learners
          MaxRecoveries,
          MaxSecondWipes,   \* how often a node that belongs to a successor may be emptied again
          Override,         \* whether the operator may override the wait
          Bug

Has(x) == x \in Bug
Maj(S) == 2 * Cardinality(S) > Cardinality(Voter)

\* A successor is identified by its survivor.
Old == 0

VARIABLES cluster,   \* the cluster to which the disk of each node belongs
          stopped,   \* the nodes that have stopped durably
          joined,    \* the nodes that each survivor has counted, or {} if it was not recovered
          elected,   \* the successors that have ever elected a master
          aware,     \* the nodes whose log shows that their successor has elected a master
          wipes      \* number of second wipes so far
vars == <<cluster, stopped, joined, elected, aware, wipes>>

Init ==
  /\ cluster = [n \in Node |-> Old]
  /\ stopped = {}
  /\ joined = [n \in Node |-> {}]
  /\ elected = {}
  /\ aware = {}
  /\ wipes = 0

Successors == {k \in Node : joined[k] # {}}

\* The survivor of successor k still has its disk and has not stopped.
Alive(k) == cluster[k] = k /\ k \notin stopped

------------------------------------------------------------------------------
\* The operator recovers node n, or restores a backup on it (package kvstore/recovery).
Recover(n) ==
  /\ cluster[n] = Old
  /\ Cardinality(Successors) < MaxRecoveries
  /\ cluster' = [cluster EXCEPT ![n] = n]
  /\ stopped' = stopped \ {n}
  /\ joined' = [joined EXCEPT ![n] = {n}]
  /\ UNCHANGED <<elected, aware, wipes>>

\* Node n is emptied and stores the genesis of successor k (adopt). The survivor keeps counting it
\* even if it is emptied again.
Join(n, k) ==
  /\ Alive(k)
  /\ cluster[n] # k
  /\ wipes' = IF cluster[n] = Old THEN wipes ELSE wipes + 1
  /\ wipes' <= MaxSecondWipes
  /\ cluster' = [cluster EXCEPT ![n] = k]
  /\ stopped' = stopped \ {n}
  /\ aware' = aware \ {n}
  /\ joined' = [joined EXCEPT ![k] = @ \cup {n}]
  /\ UNCHANGED elected

\* Successor k must still wait (awaitsVoters). The survivor counts only if it was a voter.
AwaitsVoters(k) ==
  LET counted == IF Has("survivor-always-counts") THEN Voter \cup {k} ELSE Voter
  IN ~Maj(joined[k] \cap counted) /\ ~Override /\ ~Has("serves-alone")

\* The survivor of successor k becomes its first master (becomeMaster).
Found(k) ==
  /\ Alive(k)
  /\ ~AwaitsVoters(k)
  /\ elected' = elected \cup {k}
  /\ aware' = aware \cup {k}
  /\ UNCHANGED <<cluster, stopped, joined, wipes>>

\* Node n commits the first entry of its successor (onEntries).
LearnElection(n) ==
  /\ n \notin stopped
  /\ cluster[n] \in elected
  /\ Alive(cluster[n])
  /\ aware' = aware \cup {n}
  /\ UNCHANGED <<cluster, stopped, joined, elected, wipes>>

\* Node n belongs to the old cluster, and m to a successor (noteRecovery). A stopped node must still
\* send its genesis. Otherwise two successors could stop each other and leave the old cluster serving.
Fenced(n, m) ==
  /\ cluster[n] = Old
  /\ cluster[m] # Old
  /\ ~(m \in stopped /\ Has("stopped-successor-silent"))

\* Node m has stopped and sends a notice to n, which belongs to the same cluster (noteRecovery).
Notified(n, m) == cluster[n] = cluster[m] /\ m \in stopped

\* Node m belongs to a sibling that has elected a master (meetSibling). A stopped node must still
\* report this. Otherwise the successor that receives the first message would be the only one to
\* stop, and the other would keep serving without its updates.
MeetsSibling(n, m) ==
  /\ Old \notin {cluster[n], cluster[m]}
  /\ cluster[n] # cluster[m]
  /\ m \in aware \/ Has("waiting-sibling-stops")
  /\ ~(m \in stopped /\ Has("stopped-sibling-silent"))
  /\ ~Has("sibling-ignored")

MustHalt(n) == n \notin stopped /\ \E m \in Node : Fenced(n, m) \/ Notified(n, m) \/ MeetsSibling(n, m)

\* Node n stops durably (becomeObsolete).
Halt(n) ==
  /\ MustHalt(n)
  /\ stopped' = stopped \cup {n}
  /\ UNCHANGED <<cluster, joined, elected, aware, wipes>>

Next ==
  \E n \in Node :
    \/ Recover(n)
    \/ \E k \in Node : Join(n, k)
    \/ Found(n)
    \/ LearnElection(n)
    \/ Halt(n)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* All nodes have exchanged messages.
Settled == \A n \in Node : ~MustHalt(n)

\* The clusters that can accept updates.
Serving ==
  {k \in elected : Alive(k)} \cup
    IF Maj({n \in Voter \ stopped : cluster[n] = Old}) THEN {Old} ELSE {}

\* At most one successor ever elects a master, and the old cluster has lost its majority by then.
\* This holds even if no message arrives, but only without an override and without a second wipe.
OneSuccessor == Cardinality(elected \cup Serving) <= 1

\* Once the nodes have exchanged messages, at most one cluster accepts updates.
OneServing == Settled => Cardinality(Serving) <= 1

\* By then, no cluster serves while a node holds committed entries of another successor.
BothStop == Settled => \A k \in Serving : \A n \in aware : cluster[n] = k

\* A node of the old cluster stops only after a recovery, and a node of a successor only after
\* another successor has elected a master. A waiting successor therefore stops no sibling.
NoFalseStop ==
  \A n \in stopped : IF cluster[n] = Old THEN Successors # {} ELSE elected \ {cluster[n]} # {}

------------------------------------------------------------------------------
\* Violated when one successor serves and the survivor of a waiting sibling has stopped.
NeverOutlivesSibling ==
  ~(Settled /\ Serving \ {Old} # {} /\ \E k \in stopped \ elected : cluster[k] = k)

\* Violated when two successors serve until they meet, which is the known limit of the wait.
NeverTwoServing == Cardinality(Serving \ {Old}) <= 1
==============================================================================
