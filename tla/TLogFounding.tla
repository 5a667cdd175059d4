---------------------------- MODULE TLogFounding -----------------------------
(*************************************************************************************************)
(* The start of a recovered cluster (core/founding.go, core/yield.go). An operator recovers      *)
(* one node, the survivor, which becomes the only voter of a successor of the old cluster. Nothing*)
(* prevents the operator from doing so on several nodes, or while the old cluster still runs.    *)
(* These rules limit the damage:                                                                 *)
(*                                                                                               *)
(* - A successor elects no master until a majority of the former voters has joined it. It is then*)
(*   forming, and accepts no update until each of its quorums is a majority of the intended      *)
(*   voters. The operator can override both waits. A node joins by being emptied and storing the *)
(*   new genesis.                                                                                *)
(*                                                                                               *)
(* - Two siblings, which are successors of the same cluster, are compared like the histories of  *)
(*   TLogHistories. A node without updates yields, and then sends nothing. If both nodes have    *)
(*   updates, both stop. A sibling that is still forming stops nobody, except the survivor of    *)
(*   another forming sibling whose recovery has kept less.                                       *)
(*                                                                                               *)
(* - A stopped node sends its genesis only to the sibling that has stopped it, and only until it *)
(*   restarts. It therefore cannot stop the cluster that the operator recovers next.             *)
(*                                                                                               *)
(* - A successor with an update fences every old member. Until then, it fences only the members  *)
(*   that have no master, and those send no notices. It yields to an old master that still has a *)
(*   majority, unless that master lacks entries that the recovery has kept.                      *)
(*                                                                                               *)
(* A log is reduced to its stage. The former voters are fixed, and only one of them can be the old*)
(* master. A message describes the current state of its sender, except that the response of the  *)
(* old master may arrive at any later time. A lost node is one that takes no steps. Clones have no*)
(* ancestors and never stop each other, so only the first rule applies to them.                  *)
(*************************************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS Node,
          Voter,            \* the voters of the old cluster, whose other nodes are learners
          Recoverable,      \* the nodes that the operator may recover
          Ahead,            \* the nodes whose recovery keeps updates that the other recoveries lack
          OldMaster,        \* "none", "intact", or "rolled back" if it lacks the updates of Ahead
          Blocking,         \* the voters whose absence would block a quorum under the locality rule
          MaxRecoveries,
          MaxSecondWipes,   \* how often a node that belongs to a successor may be emptied again
          MaxRemovals,      \* how many nodes the successors may remove
          Override,         \* whether the operator may override the waits
          Restarts,         \* whether a stopped node may restart
          Connected,        \* whether the nodes of different clusters can exchange messages
          Bug

Has(x) == x \in Bug
MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x
Majority(S) == Cardinality(S) \div 2 + 1
Maj(S) == Cardinality(S \cap Voter) >= Majority(Voter)

\* A cluster is identified by the sequence of survivors that leads to it from the old cluster.
Old == <<>>
Survivor(k) == k[Len(k)]
IsAncestor(j, k) == Len(j) < Len(k) /\ j = SubSeq(k, 1, Len(j))
Siblings(j, k) == j # k /\ ~IsAncestor(j, k) /\ ~IsAncestor(k, j)
Intended(k) == Voter \cup {Survivor(k)}

\* The recovery of k may have kept updates that the recovery of its sibling j did not.
KeptMore(k, j) == Len(k) > 1 \/ (k[1] \in Ahead /\ j[1] \notin Ahead)

\* The master of the old cluster lacks entries that the recovery of k has kept as chosen.
OldLacks(k) == OldMaster = "rolled back" /\ k[1] \in Ahead
OldLeader == MaxOf(Voter)

\* The stages of the log of a successor's node.
Waiting == 0   \* It does not show the end of the wait.
Served == 1    \* It shows the end of the wait, but holds no batch of updates.
Updated == 2   \* It holds a batch, which need not be committed.

VARIABLES cluster,     \* the cluster to which the disk of each node belongs
          stage,       \* the stage of the log of each node
          mark,        \* "running", or the durable reason why each node has stopped: "yielded",
                       \* "provisional", "replaced" or "conflict"
          sibling,     \* the sibling that has stopped the process of each node, or Old if none has
          joined,      \* the pairs <<k, n>> for which the survivor of k has counted node n
          removed,     \* the pairs <<k, n>> for which successor k has removed node n
          seats,       \* the pairs <<k, n>> for which n is a voter of k, with or without a disk
          voting,      \* the nodes whose disks have a vote in their successor
          elected,     \* the successors that have ever elected a master
          formed,      \* the successors that have recorded the end of their wait
          updated,     \* the successors that have ever proposed a batch
          following,   \* the old members that have a master, including that master
          outlived,    \* the successors to which the old master has responded that it outlives them
          needed,      \* the successors whose creation has left the old cluster without a majority
          wipes        \* number of second wipes so far
disks == <<cluster, joined, needed, wipes>>
members == <<removed, seats, voting>>
progress == <<stage, elected, formed, updated>>
stops == <<mark, sibling>>
vars == <<disks, members, progress, stops, following, outlived>>

Init ==
  /\ cluster = [n \in Node |-> Old]
  /\ stage = [n \in Node |-> Waiting]
  /\ mark = [n \in Node |-> "running"]
  /\ sibling = [n \in Node |-> Old]
  /\ joined = {}
  /\ removed = {}
  /\ seats = {}
  /\ voting = {}
  /\ elected = {}
  /\ formed = {}
  /\ updated = {}
  /\ following = IF OldMaster = "none" THEN {} ELSE Node
  /\ outlived = {}
  /\ needed = {}
  /\ wipes = 0

Successors == {p[1] : p \in joined}
Running(n) == mark[n] = "running"
Stopped == {n \in Node : ~Running(n)}
RunningIn(k) == {n \in Node : cluster[n] = k /\ Running(n)}

\* The survivor of successor k still has its disk and has not stopped.
Alive(k) == Survivor(k) \in RunningIn(k)

Seats(k) == {n \in Node : <<k, n>> \in seats}
ActiveVoters(k) == RunningIn(k) \cap voting
IsQuorum(q, k) == Cardinality(q) >= Majority(Seats(k))
HasMaster(k) == k \in elected /\ IsQuorum(ActiveVoters(k), k)

\* The master is a voter with the most complete log.
Master(k) == CHOOSE n \in ActiveVoters(k) : \A m \in ActiveVoters(k) : stage[m] <= stage[n]

\* Successor k accepts no request. The end of the wait is an entry of the log. If it were derived
\* from the voters that have a disk, the wait would return with the loss of a disk.
Forming(k) ==
  IF Has("wait-not-recorded") THEN Cardinality({n \in voting : cluster[n] = k}) < Majority(Intended(k))
  ELSE k \notin formed

Accepts(k) == HasMaster(k) /\ (~Forming(k) \/ Has("serves-while-forming"))

------------------------------------------------------------------------------
\* Node n starts with a new disk that holds the genesis of k.
Enter(n, k) ==
  /\ wipes' = IF cluster[n] = Old \/ Stopped = Node THEN wipes ELSE wipes + 1
  /\ wipes' <= MaxSecondWipes
  /\ cluster' = [cluster EXCEPT ![n] = k]
  /\ stage' = [stage EXCEPT ![n] = Waiting]
  /\ mark' = [mark EXCEPT ![n] = "running"]
  /\ sibling' = [sibling EXCEPT ![n] = Old]
  /\ joined' = joined \cup {<<k, n>>}
  /\ following' = following \ {n}
  /\ UNCHANGED <<removed, elected, formed, updated, outlived>>

\* The operator recovers node n, or restores a backup on it (package kvstore/recovery). A successor
\* is recovered only after all nodes have stopped, and that recovery is the last one. A restore on
\* a node that has joined a successor is the way to continue after the loss of its survivor.
Recover(n) ==
  LET k == IF Stopped = Node THEN Append(cluster[n], n) ELSE <<n>> IN
  /\ n \in Recoverable
  /\ k \notin Successors
  /\ \A j \in Successors : Len(j) = 1
  /\ Cardinality(Successors) < MaxRecoveries
  /\ Enter(n, k)
  /\ seats' = seats \cup {<<k, n>>}
  /\ voting' = voting \cup {n}
  /\ needed' = IF OldMaster = "none" \/ Maj(RunningIn(Old) \ {n}) THEN needed ELSE needed \cup {k}

\* Node n is emptied and stores the genesis of successor k (adopt). The survivor keeps counting it
\* even if it is emptied again, which the code does for one lease period (hasApplicant).
Join(n, k) ==
  /\ Alive(k)
  /\ cluster[n] # k
  /\ <<k, n>> \notin removed
  /\ Enter(n, k)
  /\ voting' = voting \ {n}
  /\ UNCHANGED <<seats, needed>>

\* Successor k must not elect a master yet (awaitsVoters). The survivor counts only if it was a voter.
AwaitsVoters(k) ==
  LET counted == IF Has("survivor-always-counts") THEN Intended(k) ELSE Voter
  IN /\ Cardinality({n \in counted : <<k, n>> \in joined}) < Majority(Voter)
     /\ ~Override
     /\ ~Has("founds-alone")

\* The survivor of successor k becomes its first master (becomeMaster).
Found(k) ==
  /\ Alive(k)
  /\ ~AwaitsVoters(k)
  /\ elected' = elected \cup {k}
  /\ UNCHANGED <<disks, members, stage, formed, updated, stops, following, outlived>>

\* The intended voter n has finished its copy, and receives a vote.
Promote(n, k) ==
  /\ HasMaster(k)
  /\ n \in (RunningIn(k) \cap Intended(k)) \ voting
  /\ seats' = seats \cup {<<k, n>>}
  /\ voting' = voting \cup {n}
  /\ stage' = [stage EXCEPT ![n] = stage[Master(k)]]
  /\ UNCHANGED <<disks, removed, elected, formed, updated, stops, following, outlived>>

MajorityVotes(k) == Cardinality(Seats(k)) >= Majority(Intended(k))

\* The absent voters of which the master must add one before it ends the wait. With three of five
\* intended voters, two disks would otherwise acknowledge an update, and the other three nodes could
\* form a second cluster.
AbsentToAdd(k) ==
  IF Majority(Seats(k)) >= Majority(Intended(k)) \/ Has("absent-not-added") THEN {}
  ELSE Intended(k) \ (Seats(k) \cup Blocking)

\* The master adds node n as a voter without a disk (absentVoter).
AddAbsent(n, k) ==
  /\ HasMaster(k)
  /\ k \notin formed
  /\ MajorityVotes(k)
  /\ n \in AbsentToAdd(k)
  /\ seats' = seats \cup {<<k, n>>}
  /\ UNCHANGED <<disks, removed, voting, progress, stops, following, outlived>>

\* The master commits the entry that ends the wait (endForming). The code also waits for copies that
\* still make progress, which only delays this step.
EndForming(k) ==
  /\ HasMaster(k)
  /\ k \notin formed
  /\ Override \/ (MajorityVotes(k) /\ AbsentToAdd(k) = {})
  /\ formed' = formed \cup {k}
  /\ stage' = [stage EXCEPT ![Master(k)] = Served]
  /\ UNCHANGED <<disks, members, elected, updated, stops, following, outlived>>

\* The master proposes a batch, which is acknowledged once a quorum has reached this stage. Batches
\* and lagging logs matter only to the comparison of clusters.
ProposeBatch(k) ==
  /\ Connected
  /\ Accepts(k)
  /\ updated' = updated \cup {k}
  /\ stage' = [stage EXCEPT ![Master(k)] = Updated]
  /\ UNCHANGED <<disks, members, elected, formed, stops, following, outlived>>

\* The log of node n reaches its next stage (onAccept, onEntries).
Advance(n) ==
  /\ Connected
  /\ Running(n)
  /\ \E m \in RunningIn(cluster[n]) : stage[m] > stage[n]
  /\ stage' = [stage EXCEPT ![n] = @ + 1]
  /\ UNCHANGED <<disks, members, elected, formed, updated, stops, following, outlived>>

\* The operator removes node n, which has not joined, from successor k.
Remove(n, k) ==
  /\ Cardinality(removed) < MaxRemovals
  /\ Accepts(k)
  /\ cluster[n] # k
  /\ removed' = removed \cup {<<k, n>>}
  /\ seats' = seats \ {<<k, n>>}
  /\ UNCHANGED <<disks, voting, progress, stops, following, outlived>>

------------------------------------------------------------------------------
\* The old member n restarts, is cut off, or sees its lease expire.
LoseMaster(n) ==
  /\ following' = following \ {n}
  /\ UNCHANGED <<disks, members, progress, stops, outlived>>

\* The old cluster elects its master, or the members reach that master again.
RegainMaster ==
  /\ OldMaster # "none"
  /\ OldLeader \in RunningIn(Old)
  /\ Maj(RunningIn(Old))
  /\ following' = RunningIn(Old)
  /\ UNCHANGED <<disks, members, progress, stops, outlived>>

\* A majority renews the lease of the old master after that master has learned of successor k
\* (outlive). An earlier lease proves nothing, because its voters may have been lost since.
MayOutlive(k) ==
  /\ Connected
  /\ k \notin outlived
  /\ OldLeader \in following
  /\ Maj(following) \/ Has("earlier-lease-outlives")
  /\ ~OldLacks(k) \/ Has("rolled-back-master-outlives")
  /\ ~Has("master-never-outlives")

Outlive(k) ==
  /\ MayOutlive(k)
  /\ outlived' = outlived \cup {k}
  /\ UNCHANGED <<disks, members, progress, stops, following>>

\* The mark of node n after it has received the genesis of its successor from m (meetSuccessor). A
\* stopped node still sends its genesis to such a node (onAncestorMessage). Otherwise two successors
\* could stop each other and leave the old cluster running.
Fenced(n, m) ==
  IF mark[m] = "conflict" /\ Has("stopped-successor-silent") THEN mark[n]
  ELSE IF mark[n] = "provisional" /\ stage[m] = Updated /\ ~Has("provisional-stays") THEN "replaced"
  ELSE IF ~Running(n) THEN mark[n]
  ELSE IF stage[m] = Updated \/ Has("quiet-successor-fences") THEN "replaced"
  ELSE IF n \notin following /\ ~Has("masterless-not-fenced") THEN "provisional"
  ELSE IF n = OldLeader /\ OldLacks(cluster[m]) /\ ~Has("rolled-back-master-outlives") THEN "replaced"
  ELSE "running"

\* Node m sends notices to the other nodes of its cluster (noteRecovery).
Notifies(m) ==
  \/ mark[m] \in {"replaced", "conflict"}
  \/ mark[m] = "provisional" /\ Has("provisional-notifies")
  \/ mark[m] = "yielded" /\ Has("yielded-notifies")

\* Node m sends its genesis to n, which belongs to a sibling (replyWithIdentity, meetSibling). If a
\* stopped node never did so, the successor that receives the first message would be the only one to
\* stop, and the other would keep serving without its updates.
SendsGenesis(m, n) ==
  \/ Running(m)
  \/ sibling[m] = cluster[n] /\ ~Has("stopped-sibling-silent")
  \/ Has("stopped-sibling-tells-all")

\* Node n compares its log with that of m (meetSibling). A node does not believe a removed node, but
\* sends it the genesis (sendRemoval).
MeetsSibling(n, m) ==
  /\ Siblings(cluster[n], cluster[m])
  /\ <<cluster[n], m>> \notin removed
  /\ SendsGenesis(m, n)
  /\ ~Has("sibling-ignored")

\* Node n may hold acknowledged updates that the sibling j lacks (siblingClaim).
HoldsUpdates(n, j) ==
  \/ stage[n] = Updated
  \/ stage[n] = Served /\ KeptMore(cluster[n], j) /\ ~Has("kept-updates-ignored")

\* Node n is the survivor of a forming cluster, and the sibling j has kept all of its data and more
\* (keptLessThan). The former voters could otherwise join n, and j would then yield to it.
KeptLess(n, j) ==
  /\ n = Survivor(cluster[n])
  /\ stage[n] = Waiting
  /\ KeptMore(j, cluster[n])
  /\ ~KeptMore(cluster[n], j)

\* The mark of node n after that comparison. If both nodes have served and neither holds updates, n
\* must yield instead of sending notices. It may merely lag, and its notices would then stop the
\* nodes that hold the updates of its own cluster.
Compared(n, m) ==
  LET own == HoldsUpdates(n, cluster[m]) /\ ~Has("updates-yield")
      theirs == HoldsUpdates(m, cluster[n])
  IN IF KeptLess(n, cluster[m]) /\ ~Has("lesser-survivor-stays") THEN "yielded"
     ELSE IF stage[m] = Waiting /\ ~Has("waiting-sibling-stops") THEN "running"
     ELSE IF Has("quiet-sibling-stops") THEN "conflict"
     ELSE IF own THEN (IF theirs THEN "conflict" ELSE "running")
     ELSE IF Has("tie-stops") /\ stage[n] = Served /\ ~theirs THEN "conflict"
     ELSE "yielded"

\* The mark of node n after a message from m.
NextMark(n, m) ==
  IF cluster[n] = cluster[m] THEN (IF Running(n) /\ Notifies(m) THEN mark[m] ELSE mark[n])
  ELSE IF ~Connected \/ (mark[m] = "yielded" /\ ~Has("yielded-fences")) THEN mark[n]
  ELSE IF IsAncestor(cluster[n], cluster[m]) THEN Fenced(n, m)
  ELSE IF Running(n) /\ MeetsSibling(n, m) THEN Compared(n, m)
  ELSE mark[n]

\* Node n stops durably because of a message from m (becomeObsolete).
Halt(n, m) ==
  /\ NextMark(n, m) # mark[n]
  /\ mark' = [mark EXCEPT ![n] = NextMark(n, m)]
  /\ sibling' = [sibling EXCEPT ![n] = IF mark'[n] = "conflict" /\ cluster[n] # cluster[m] THEN cluster[m] ELSE Old]
  /\ following' = following \ {n}
  /\ UNCHANGED <<disks, members, progress, outlived>>

IsOutlived(n) == Running(n) /\ cluster[n] \in outlived /\ (stage[n] # Updated \/ Has("updates-outlived"))

\* Node n receives the response of the old master, and yields (onOutlived).
YieldToOld(n) ==
  /\ IsOutlived(n)
  /\ mark' = [mark EXCEPT ![n] = "yielded"]
  /\ UNCHANGED <<disks, members, progress, sibling, following, outlived>>

\* A stopped node restarts. Its log records the stop, but not the sibling.
ForgetSibling(n) ==
  /\ Restarts
  /\ sibling' = [sibling EXCEPT ![n] = Old]
  /\ UNCHANGED <<disks, members, progress, mark, following, outlived>>

Next ==
  \/ RegainMaster
  \/ \E k \in Successors : Found(k) \/ EndForming(k) \/ ProposeBatch(k) \/ Outlive(k)
  \/ \E n \in Node :
       \/ Recover(n) \/ Advance(n) \/ LoseMaster(n) \/ YieldToOld(n) \/ ForgetSibling(n)
       \/ \E k \in Successors : Join(n, k) \/ Promote(n, k) \/ AddAbsent(n, k) \/ Remove(n, k)
       \/ \E m \in Node \ {n} : Halt(n, m)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* Node n has joined a successor and may still be empty, so it may ignore a notice (stopForConflict).
MayBeEmpty(n) == cluster[n] # Old /\ n \notin voting /\ stage[n] = Waiting

\* All nodes have exchanged messages, and a lease that no majority renews has expired.
Settled ==
  /\ following = {} \/ (OldLeader \in following /\ Maj(following))
  /\ \A k \in Successors : ~MayOutlive(k)
  /\ \A n \in Node : ~IsOutlived(n)
  /\ \A n, m \in Node : NextMark(n, m) = mark[n] \/ (cluster[n] = cluster[m] /\ MayBeEmpty(n))

\* The clusters that can accept updates.
Serving == {k \in Successors : Accepts(k)} \cup IF Maj(RunningIn(Old)) THEN {Old} ELSE {}

\* At most one successor ever elects a master, and the old cluster has lost its majority by then.
\* This holds even if no message arrives, but only without an override and without a second wipe.
OneSuccessor == Cardinality(elected \cup Serving) <= 1

\* Every quorum that can acknowledge an update is a majority of the intended voters. This property
\* and the next hold even if no message arrives and after second wipes, but not with an override.
MajorityAcknowledges ==
  \A k \in Serving \ {Old} : \A q \in SUBSET ActiveVoters(k) :
    IsQuorum(q, k) => Cardinality(q \cap Intended(k)) >= Majority(Intended(k))

\* At no time can two clusters accept updates. In particular, a lost survivor cannot do so when it
\* returns, after the other nodes have formed a new cluster.
OneAccepts == Cardinality(Serving) <= 1

\* A successor that has ended its wait never waits again.
WaitNeverReturns == [][\A k \in Successors : ~Forming(k) => ~Forming(k)']_vars

\* Once the nodes have exchanged messages, at most one cluster accepts updates. This requires that
\* two successors have not removed each other's nodes.
OneServing == Settled => Cardinality(Serving) <= 1

\* By then, a successor with an update has fenced every node of a replaced cluster definitively,
\* even if that successor has stopped too.
AncestorsStop ==
  Settled => \A n, m \in Node :
               IsAncestor(cluster[n], cluster[m]) /\ stage[m] = Updated => mark[n] \notin {"running", "provisional"}

\* By then, a successor that has not yielded has also fenced every old member without a master.
MasterlessStop ==
  Settled => \A n \in RunningIn(Old) \ following : \A m \in Node : cluster[m] = Old \/ mark[m] = "yielded"

\* By then, a sibling has also stopped if it has itself stopped a node with updates, and that node
\* has not restarted.
StopIsMutual == Settled => \A n \in Node : sibling[n] \notin Serving \ {Old}

\* A node stops only after its cluster was recovered or outlived, or after a sibling has ended its
\* wait. A waiting successor therefore stops no sibling, except a survivor that has kept less.
NoFalseStop ==
  \A n \in Stopped :
    \/ \E k \in Successors : Siblings(cluster[n], k) /\ KeptLess(n, k)
    \/ \E k \in Successors : IsAncestor(cluster[n], k)
    \/ cluster[n] \in outlived
    \/ \E k \in formed : Siblings(cluster[n], k)

\* Siblings without updates never stop a node that holds one, neither directly nor through other
\* nodes. A cluster that has acknowledged an update therefore keeps the quorum that holds it.
UpdatesPrevail ==
  \A n \in Stopped : stage[n] = Updated =>
    \E k \in formed : Siblings(cluster[n], k) /\ (k \in updated \/ KeptMore(k, cluster[n]))

\* A node that holds an update never yields.
UpdatesNeverYield == \A n \in Node : mark[n] = "yielded" => stage[n] # Updated

\* A node that has served never yields to a cluster that lacks updates that its recovery has kept,
\* and no node yields to an old master that lacks them.
KeptUpdatesPrevail ==
  \A n \in Node : mark[n] = "yielded" =>
    \/ cluster[n] \in outlived /\ ~OldLacks(cluster[n])
    \/ \E k \in Successors : Siblings(cluster[n], k) /\ KeptLess(n, k)
    \/ \E k \in formed : Siblings(cluster[n], k) /\ (stage[n] = Waiting \/ ~KeptMore(cluster[n], k))

\* Once the nodes have exchanged messages, an empty node cannot join a survivor that has kept less than
\* a running sibling.
LesserSurvivorStops ==
  Settled => \A n, m \in Node \ Stopped : ~(MeetsSibling(n, m) /\ KeptLess(n, cluster[m]))

\* No successor has proposed an update, or has kept one that the old master lacks.
AllQuiet == updated = {} /\ \A k \in Successors : ~OldLacks(k)

\* Such successors never stop an old member that has a master, not even through other members.
FollowersKeepRunning == [][AllQuiet => \A n \in following : Running(n)']_vars

\* Once all their nodes have yielded, they stop nobody, even during an election or a restart.
YieldedStopsNobody ==
  [][AllQuiet /\ (\A n \in Node : cluster[n] = Old \/ mark[n] = "yielded") => Stopped' \subseteq Stopped]_vars

\* The old master never outlives the recovery of a cluster that had lost its majority.
NeededRecoveryRuns == needed \cap outlived = {}

\* The cluster that is recovered from a successor after all nodes have stopped does not stop.
NextRecoveryRuns == \A n \in Stopped : Len(cluster[n]) < 2

\* No cluster serves while a node holds an update of a sibling. This holds only for two successors
\* whose nodes do not restart.
BothStop == Settled => \A k \in Serving : \A n \in Node : stage[n] = Updated => ~Siblings(cluster[n], k)

------------------------------------------------------------------------------
\* Violated when a successor serves after it has added an absent voter.
NeverAddsAbsent == \A k \in Serving \ {Old} : \A n \in Seats(k) : <<k, n>> \in joined

\* Violated when a successor serves, and the survivor of a sibling is still the master of its own
\* forming cluster.
NeverReplacesFounder == ~(Serving \ {Old} # {} /\ \E k \in Successors \ formed : HasMaster(k))

\* Violated when one successor serves and a node of a waiting sibling has yielded.
NeverOutlivesSibling ==
  ~(Settled /\ Serving \ {Old} # {} /\ \E k \in Successors \ elected : \E n \in Stopped : cluster[n] = k)

\* Violated when the old cluster keeps serving, and a mistaken recovery has yielded.
NeverOutlivesRecovery == ~(Settled /\ Old \in Serving /\ \E n \in Stopped : cluster[n] \in outlived)

\* Violated when the recovery of a stopped successor serves beside a stopped sibling with updates.
NeverRecoveredAgain ==
  ~(Settled /\ \E k \in Serving : Len(k) = 2 /\ \E n \in Node : stage[n] = Updated /\ Siblings(cluster[n], k))

\* The remaining properties are violated by the known limits of the rules.

\* Violated when a minority of the intended voters can acknowledge an update. The operator has
\* overridden the wait, or the locality rule has prevented the addition of absent voters.
NeverMinority == MajorityAcknowledges

\* Violated when two successors serve until they meet, which takes an override.
NeverTwoServing == Cardinality(Serving \ {Old}) <= 1

\* Violated when two successors keep serving, because each has removed the survivor of the other.
NeverIgnoresRemovedSibling == OneServing

\* Violated when a successor keeps serving although a sibling with updates has stopped. The node that
\* it has stopped has restarted, or two other siblings have stopped each other.
NeverOneSided == BothStop

\* Violated in the last of those cases.
NeverThirdServes == Cardinality(elected) = 3 => BothStop

\* Violated when a lagging node yields although only its own cluster has proposed updates.
NeverLaggingYields == \A n \in Node : mark[n] = "yielded" => updated # {cluster[n]}

\* Violated when a waiting successor yields to a sibling that lacks updates that it has kept.
NeverYieldsKeptUpdates ==
  \A n \in Node : mark[n] = "yielded" => \E k \in Successors : Siblings(cluster[n], k) /\ ~KeptMore(cluster[n], k)

\* Violated when a mistaken recovery yields, but has first fenced so many members without a master
\* that the old cluster has lost its majority.
NeverNeitherServes ==
  ~(/\ Settled
    /\ Serving = {}
    /\ outlived # {}
    /\ \A n \in Node : cluster[n] = Old \/ (mark[n] = "yielded" /\ n = Survivor(cluster[n])))

\* Violated when a successor with an update fences an old cluster that still has a master and a
\* majority, and so may have updates too. This takes an override.
NeverFencesServing == ~(Maj(following) /\ OldLeader \in following /\ \E n \in Node : mark[n] = "replaced")
==============================================================================
