----------------------------- MODULE TLogStartup -----------------------------
(*************************************************************************************************)
(* The start of a voter whose disk may have been rolled back (core/startup.go). Such a voter has *)
(* forgotten its votes, and could help to choose a second value for an instance. It passes       *)
(* through two delays, each of which ends after a lease period without progress:                 *)
(*                                                                                               *)
(* - In the start wait, it collects the commit indexes of the other voters. It does not          *)
(*   campaign, promise or accept.                                                                *)
(*                                                                                               *)
(* - In the catch-up, it fetches the entries that those voters have reported. It does not        *)
(*   campaign, and it ignores any candidate that lacks the entries. It accepts proposals again.  *)
(*                                                                                               *)
(* One voter, Holder, is never rolled back. Its responses may be slower than an election among   *)
(* the others. The delays keep every new master from replacing a value that Holder had committed *)
(* before the first rollback. They do not stop a master that was elected before that commit.     *)
(*                                                                                               *)
(* The rest is Paxos for a single instance, so a commit index is either 0 or 1. Phase 1 is one   *)
(* atomic step with a new ballot. Proposals and votes stay in the network after a rollback, and  *)
(* a master never leaves its ballot. The module omits checkForRollback, which takes the vote     *)
(* from a rolled-back voter only if a peer still remembers its acknowledgements.                 *)
(*************************************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS Node,
          Holder,
          MaxBallot, MaxRollbacks,
          Early,    \* whether a disk may be rolled back before Holder has committed
          Timely,   \* whether Holder always responds and sends its entries before a delay ends
          Bug

Has(x) == x \in Bug
MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x
Maj(S) == 2 * Cardinality(S) > Cardinality(Node)
Ballot == 1..MaxBallot

\* A value is the ballot that first proposed it, and 0 stands for no value or no ballot.
VARIABLES pro,          \* the promise of each node
          acc,          \* the ballot of the value that each node has accepted
          com,          \* the value that each node has committed
          proposal,     \* the value proposed in each ballot
          votes,        \* the nodes that have ever voted in each ballot
          unanswered,   \* the peers whose commit index a starting voter has yet to receive
          behind,       \* the voters that are fetching a commit that a peer has reported
          rollbacks     \* number of rollbacks so far
vars == <<pro, acc, com, proposal, votes, unanswered, behind, rollbacks>>

Init ==
  /\ pro = [n \in Node |-> 0]
  /\ acc = [n \in Node |-> 0]
  /\ com = [n \in Node |-> 0]
  /\ proposal = [b \in Ballot |-> 0]
  /\ votes = [b \in Ballot |-> {}]
  /\ unanswered = [n \in Node |-> {}]
  /\ behind = {}
  /\ rollbacks = 0

------------------------------------------------------------------------------
\* Node n is in its start wait (Starting).
Starting(n) == unanswered[n] # {} /\ ~Has("no-wait-at-start")

\* Node n delays every campaign that covers the instance (delaysCampaign).
Delays(n) == n \in behind /\ ~Has("campaigns-behind")

\* A node that has committed the instance takes no further part in choosing it (followBallot).
MayAccept(n) == com[n] = 0 /\ ~Starting(n)

MayCampaign(n) == MayAccept(n) /\ ~Delays(n)

\* The catch-up must also cover promises (onMemberMessage). A voter that lags but has not restarted
\* does not wait, and it could otherwise be elected by a voter that has forgotten the value.
MayPromise(n) == MayAccept(n) /\ (~Delays(n) \/ Has("promises-behind"))

\* A candidate in q collects the promises of q and proposes (startCandidacy, becomeMaster).
Elect(q, b) ==
  LET top == MaxOf({acc[n] : n \in q}) IN
  /\ proposal[b] = 0
  /\ \A c \in 1..(b - 1) : proposal[c] # 0
  /\ Maj(q)
  /\ \A n \in q : MayPromise(n)
  /\ \E n \in q : MayCampaign(n)
  /\ pro' = [n \in Node |-> IF n \in q THEN b ELSE pro[n]]
  /\ proposal' = [proposal EXCEPT ![b] = IF top = 0 THEN b ELSE proposal[top]]
  /\ UNCHANGED <<acc, com, votes, unanswered, behind, rollbacks>>

\* Node n accepts the proposal of ballot b (onAccept).
Vote(n, b) ==
  /\ proposal[b] # 0
  /\ b >= pro[n]
  /\ MayAccept(n)
  /\ pro' = [pro EXCEPT ![n] = b]
  /\ acc' = [acc EXCEPT ![n] = b]
  /\ votes' = [votes EXCEPT ![b] = @ \cup {n}]
  /\ UNCHANGED <<com, proposal, unanswered, behind, rollbacks>>

\* Node n commits a chosen value, as master or by catching up (advanceCommit, extendCatchUp).
Learn(n, b) ==
  /\ com[n] = 0
  /\ Maj(votes[b])
  /\ com' = [com EXCEPT ![n] = proposal[b]]
  /\ unanswered' = [unanswered EXCEPT ![n] = {}]
  /\ behind' = behind \ {n}
  /\ UNCHANGED <<pro, acc, proposal, votes, rollbacks>>

\* Node n starts from an earlier state of its disk, before it had committed (beginStartWait).
RollBack(n) ==
  /\ n # Holder
  /\ rollbacks < MaxRollbacks
  /\ Early \/ com[Holder] # 0
  /\ \E b \in {0} \cup {b \in 1..acc[n] : n \in votes[b]} :
       /\ acc' = [acc EXCEPT ![n] = b]
       /\ \E p \in b..pro[n] : pro' = [pro EXCEPT ![n] = p]
  /\ com' = [com EXCEPT ![n] = 0]
  /\ unanswered' = [unanswered EXCEPT ![n] = Node \ {n}]
  /\ behind' = behind \ {n}
  /\ rollbacks' = rollbacks + 1
  /\ UNCHANGED <<proposal, votes>>

\* The starting voter n receives the commit index of m (noteStartReply, noteStartCommit).
Collect(n, m) ==
  /\ m \in unanswered[n]
  /\ unanswered' = [unanswered EXCEPT ![n] = @ \ {m}]
  /\ behind' = IF com[m] = 0 THEN behind ELSE behind \cup {n}
  /\ UNCHANGED <<pro, acc, com, proposal, votes, rollbacks>>

\* The start wait of n expires, and later responses do not count (tickStartWait).
EndWait(n) ==
  /\ unanswered[n] # {}
  /\ Timely => Holder \notin unanswered[n]
  /\ unanswered' = [unanswered EXCEPT ![n] = {}]
  /\ UNCHANGED <<pro, acc, com, proposal, votes, behind, rollbacks>>

\* The catch-up of n expires, because no peer has sent the entry (delaysCampaign).
EndCatchUp(n) ==
  /\ n \in behind
  /\ Timely => com[Holder] = 0
  /\ behind' = behind \ {n}
  /\ UNCHANGED <<pro, acc, com, proposal, votes, unanswered, rollbacks>>

Next ==
  \/ \E q \in SUBSET Node : \E b \in Ballot : Elect(q, b)
  \/ \E n \in Node :
       \/ \E b \in Ballot : Vote(n, b) \/ Learn(n, b)
       \/ RollBack(n) \/ EndWait(n) \/ EndCatchUp(n)
       \/ \E m \in Node : Collect(n, m)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* A master that is elected after Holder has committed proposes the value of Holder. This requires
\* that Early is FALSE and Timely is TRUE.
NewMasterKeepsValue ==
  [][\A b \in Ballot : com[Holder] # 0 /\ proposal'[b] # proposal[b] => proposal'[b] = com[Holder]]_vars

------------------------------------------------------------------------------
\* Violated when all other voters have been rolled back and wait for the value of Holder.
NeverWaits == ~(\A n \in Node \ {Holder} : acc[n] = 0 /\ unanswered[n] = {} /\ n \in behind)

\* The remaining properties are violated by the known limits of the rule. Each leads to a conflict,
\* which stops the cluster (see TLogHistories).

\* Violated when a majority chooses a value other than the one that Holder has committed. A voter
\* that has forgotten its promise accepts the proposal of an earlier master during its catch-up.
NeverOverwrittenByOldMaster ==
  com[Holder] # 0 => \A b \in Ballot : Maj(votes[b]) => proposal[b] = com[Holder]

\* A ballot above one that has chosen the value of Holder has chosen another value.
Replaced ==
  /\ com[Holder] # 0
  /\ \E b, c \in Ballot :
       /\ b < c
       /\ Maj(votes[b]) /\ proposal[b] = com[Holder]
       /\ Maj(votes[c]) /\ proposal[c] # com[Holder]

\* Violated if Early is TRUE. Holder commits after it has responded to the starting voter, and
\* counts a vote that this voter has forgotten.
NeverOverwrittenLater == ~Replaced

\* Violated if Timely is FALSE. A delay expires before the response or the entry of Holder arrives.
NeverOutrun == ~Replaced
==============================================================================
