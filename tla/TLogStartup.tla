----------------------------- MODULE TLogStartup -----------------------------
(*************************************************************************************************)
(* The start of a voter whose disk may have been rolled back. Such a voter has forgotten its     *)
(* votes, and could help to choose a second value for an instance. A starting voter therefore    *)
(* collects the commit indexes of the other voters, and neither campaigns nor votes until it has *)
(* caught up with them. It gives up on a peer that dies or withholds its entries.                *)
(*                                                                                               *)
(* One voter, Holder, is never rolled back and always responds in time. Its responses may still  *)
(* be slower than an election among the others. The rule protects a value that Holder had        *)
(* committed before the first rollback.                                                          *)
(*                                                                                               *)
(* The rest is Paxos for a single instance, so a commit index is either 0 or 1. Phase 1 is one   *)
(* atomic step with a new ballot. Proposals and votes stay in the network after a rollback.      *)
(*************************************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS Node,
          Holder,
          MaxBallot, MaxRollbacks,
          Early,   \* whether a disk may be rolled back before Holder has committed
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
          ahead,        \* the peers that have reported a higher commit index to a starting voter
          rollbacks     \* number of rollbacks so far
vars == <<pro, acc, com, proposal, votes, unanswered, ahead, rollbacks>>

Init ==
  /\ pro = [n \in Node |-> 0]
  /\ acc = [n \in Node |-> 0]
  /\ com = [n \in Node |-> 0]
  /\ proposal = [b \in Ballot |-> 0]
  /\ votes = [b \in Ballot |-> {}]
  /\ unanswered = [n \in Node |-> {}]
  /\ ahead = [n \in Node |-> {}]
  /\ rollbacks = 0

------------------------------------------------------------------------------
\* A node that has committed the instance takes no further part in choosing it.
MayCampaign(n) == com[n] = 0 /\ unanswered[n] = {} /\ ahead[n] = {}

\* The wait must also cover promises and votes (Starting). A voter that lags but has not restarted
\* does not wait, and it could otherwise be elected by a voter that has forgotten the value.
MayVote(n) == com[n] = 0 /\ unanswered[n] = {} /\ (ahead[n] = {} \/ Has("votes-while-behind"))

\* A candidate in q collects the promises of q and proposes (startCandidacy, becomeMaster).
Elect(q, b) ==
  LET top == MaxOf({acc[n] : n \in q}) IN
  /\ proposal[b] = 0
  /\ \A c \in 1..(b - 1) : proposal[c] # 0
  /\ Maj(q)
  /\ \A n \in q : MayVote(n)
  /\ \E n \in q : MayCampaign(n)
  /\ pro' = [n \in Node |-> IF n \in q THEN b ELSE pro[n]]
  /\ proposal' = [proposal EXCEPT ![b] = IF top = 0 THEN b ELSE proposal[top]]
  /\ UNCHANGED <<acc, com, votes, unanswered, ahead, rollbacks>>

\* Node n accepts the proposal of ballot b (onAccept).
Vote(n, b) ==
  /\ proposal[b] # 0
  /\ b >= pro[n]
  /\ MayVote(n)
  /\ pro' = [pro EXCEPT ![n] = b]
  /\ acc' = [acc EXCEPT ![n] = b]
  /\ votes' = [votes EXCEPT ![b] = @ \cup {n}]
  /\ UNCHANGED <<com, proposal, unanswered, ahead, rollbacks>>

\* Node n commits a chosen value, as master or by catching up (advanceCommit, onEntries).
Learn(n, b) ==
  /\ com[n] = 0
  /\ Maj(votes[b])
  /\ com' = [com EXCEPT ![n] = proposal[b]]
  /\ unanswered' = [unanswered EXCEPT ![n] = {}]
  /\ ahead' = [ahead EXCEPT ![n] = {}]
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
  /\ ahead' = [ahead EXCEPT ![n] = {}]
  /\ rollbacks' = rollbacks + 1
  /\ UNCHANGED <<proposal, votes>>

\* The starting voter n receives the commit index of m (noteStartReply).
Collect(n, m) ==
  /\ m \in unanswered[n]
  /\ unanswered' = [unanswered EXCEPT ![n] = @ \ {m}]
  /\ ahead' = [ahead EXCEPT ![n] = IF com[m] = 0 \/ Has("start-ignores-commit") THEN @ ELSE @ \cup {m}]
  /\ UNCHANGED <<pro, acc, com, proposal, votes, rollbacks>>

\* The starting voter n gives up on m, which has died or withholds its entries (tickStartWait). It
\* must keep waiting for the other peers that are ahead, because they can still send the value.
Abandon(n, m) ==
  /\ m # Holder
  /\ m \in unanswered[n] \cup ahead[n]
  /\ unanswered' = [unanswered EXCEPT ![n] = @ \ {m}]
  /\ ahead' = [ahead EXCEPT ![n] = @ \ {m}]
  /\ UNCHANGED <<pro, acc, com, proposal, votes, rollbacks>>

Next ==
  \/ \E q \in SUBSET Node : \E b \in Ballot : Elect(q, b)
  \/ \E n \in Node :
       \/ \E b \in Ballot : Vote(n, b) \/ Learn(n, b)
       \/ RollBack(n)
       \/ \E m \in Node : Collect(n, m) \/ Abandon(n, m)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
\* No majority chooses a value other than the one that Holder has committed.
NotOverwritten == com[Holder] # 0 => \A b \in Ballot : Maj(votes[b]) => proposal[b] = com[Holder]

\* Violated when all other voters have been rolled back and wait for the value of Holder.
NeverWaits == ~(\A n \in Node \ {Holder} : com[n] = 0 /\ acc[n] = 0 /\ ahead[n] = {Holder})

\* Violated by the known limit of the rule, if Early is TRUE. Holder commits after it has responded
\* to the starting voter, and counts a vote or relies on a promise that this voter has forgotten.
NeverOverwrittenLater == NotOverwritten
==============================================================================
