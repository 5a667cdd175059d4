--------------------------- MODULE TLogProofSwitch ---------------------------
(*************************************************************************************************)
(* The tie from TLogSwitch to TLogProof. TLogProofTie describes the method.                      *)
(*                                                                                               *)
(* TLogSwitch has no election step, so the node becomes master when it first proposes or reads.  *)
(* It has no clocks either, and a grant may precede the election. Grant, Expire and Release      *)
(* therefore correspond to no action. Instead, whenever TLogSwitch allows a read, the master     *)
(* obtains a lease in TLogProof from the same nodes, reads, and lets the lease expire.           *)
(*                                                                                               *)
(* Two kinds of step are not behaviours of TLogProof (see UsesLatePromise and LaggingGrants).    *)
(* The negative controls use the injected bugs "ballot-goes-on" and "lease-goes-on" of           *)
(* TLogSwitch.                                                                                   *)
(*************************************************************************************************)
EXTENDS TLogProofTie

CONSTANTS Stander, MaxBallot, MaxInst, Alpha, InitConf, NewConfs, MaxChange, UseLease, Bug

VARIABLES pro, oldLog, com, mb, p1a, p1b, p2a, p2b, granted, over, seen, nch

old == <<pro, oldLog, com, mb, p1a, p1b, p2a, p2b, granted, over, seen, nch>>

Old == INSTANCE TLogSwitch WITH log <- oldLog

(* A value of TLogSwitch is a ballot and a set of voters, which is empty unless the value changes *)
(* them. These are numbered from 1. The empty value is 0.                                         *)
Changes == <<{}>> \o InAnyOrder({<<c>> : c \in NewConfs})
ValueOf(v) == IF v.p < 0 THEN 0 ELSE v.p * Len(Changes) + (CHOOSE k \in DOMAIN Changes : Changes[k] = v.c)
ChangeOf(v) == IF v = 0 THEN {} ELSE Changes[((v - 1) % Len(Changes)) + 1]

(* The sets and constants of TLogProof. *)
TieBallot == 0..MaxBallot
TieInst == 0..(MaxInst + Alpha)
TieValue == 0..((MaxBallot + 1) * Len(Changes))
TieOwner == [b \in TieBallot |-> Old!Owner(b)]
TiePeriod == [b \in TieBallot |-> 1]
TieDelta == Alpha
TieBoundary == [i \in TieInst |-> [v \in TieValue |-> IF ChangeOf(v) # {} /\ i <= MaxInst THEN i + Alpha ELSE 0]]
TieQuorums == [v \in TieValue |-> Old!Majorities(IF ChangeOf(v) = {} THEN InitConf ELSE ChangeOf(v))]

------------------------------------------------------------------------------
(* The actions of TLogProof for each step of TLogSwitch. *)

(* The voters of the epoch in which node n has started its ballot. *)
VotersOf(n) == UNION QuorumsOf(epoch[n])
Promisers(n) == {a \in VotersOf(n) : \E m \in p1b : m[1] = a /\ m[2] = mb[n]}
Electors(n) == IF master[n] THEN {a \in Node : electors[mb[n]][a]} ELSE Promisers(n)
Highest(n, nodes, i) == MaxOf({0} \cup {reportedBallot[a][mb[n]][i] : a \in nodes})

Election(n) ==
  LET last == MaxOf({com[n]} \cup {i \in Inst : Highest(n, Electors(n), i) > 0})
  IN When(~master[n], <<<<"BecomeMaster", n, Electors(n), last>>>>)

Candidacy(n) ==
  LET since == Old!Since(n, com[n] + 1)
      e == IF since = 0 THEN 0 ELSE since + Alpha
  IN When(e # epoch[n], <<<<"StepDown", n>>, <<"Switch", n, e>>>>) \o <<<<"StartElection", n, pro'[n]>>>>

NewProposal == CHOOSE m \in p2a' : m \notin p2a

Proposal(n) ==
  LET i == NewProposal[2]
  IN Election(n) \o <<<<"Propose", n, i, ValueOf(NewProposal[3]), Highest(n, Electors(n), i)>>>>

Acceptance(n) ==
  LET m == CHOOSE m \in p2a : Old!Accept(n, m)
  IN When(m[1] > pro[n], <<<<"Follow", n, m[1]>>>>) \o <<<<"Accept", n, m[1], m[2], ValueOf(m[3])>>>>

CatchingUp(n) ==
  LET s == CHOOSE s \in Node : Old!CatchUp(n, s)
      Entry(i) == <<"Take", n, oldLog[s][i].b, i, ValueOf(oldLog[s][i].v)>>
      Sent(i) == <<"Send", s, i>>
  IN When(mb[n] # 0, <<<<"StepDown", n>>>>) \o InOrder(com[n] + 1, com[s], Sent) \o InOrder(com[n] + 1, com[s], Entry)

(* The result is empty if node n has not taken the step. *)
ActionsOf(n) ==
  CASE \E b \in Old!Ballot : Old!Stand(n, b) -> Candidacy(n)
    [] \E m \in p1a : Old!Promise(n, m) -> <<<<"Promise", n, pro'[n]>>>>
    [] Old!Propose(n) -> Proposal(n)
    [] \E m \in p2a : Old!Accept(n, m) -> Acceptance(n)
    [] Old!Commit(n) -> <<<<"Commit", n, com'[n], Old!Votes(mb[n], com'[n]) \cap VotersOf(n)>>>>
    [] \E s \in Node : Old!CatchUp(n, s) -> CatchingUp(n)
    [] OTHER -> <<>>

(* Every write of TLogSwitch is durable at once. *)
Syncs ==
  InAnyOrder({When(pro'[n] # pro[n], <<<<"SyncHardState", n, pro'[n], 0, 0>>>>) : n \in Node})
  \o InAnyOrder({<<<<"SyncEntry", m[1], m[2], m[3]>>>> : m \in p2b' \ p2b})

Actions ==
  LET candidates == {ActionsOf(n) : n \in Node} \ {<<>>}
  IN IF \E n \in Node, b \in Old!Ballot : Old!Grant(n, b) \/ Old!Expire(b) \/ Old!Release(n) THEN <<>>
     ELSE IF candidates = {} THEN <<<<"an unknown step of TLogSwitch">>>>
     ELSE (CHOOSE items \in candidates : TRUE) \o Syncs

(* TLogSwitch selects each value from all promises that have arrived by then. A promise that       *)
(* arrives after the first proposal can therefore replace the value that the electors have         *)
(* reported for a later instance. TLogProof and package core use only the promises of the election. *)
UsesLatePromise == \E n \in Node :
  /\ master[n] /\ Old!Propose(n)
  /\ LET i == NewProposal[2]
         top == Highest(n, Electors(n), i)
     IN /\ 0 < top /\ top < Highest(n, Promisers(n), i)
        /\ \A a \in Electors(n) : reportedBallot[a][mb[n]][i] = top => reportedValue[a][mb[n]][i] # ValueOf(NewProposal[3])

Bounded ==
  /\ queue = <<>>
  /\ Old!Next
  /\ ("value-not-reported" \in Omitted /\ UsesLatePromise) = FALSE
  /\ Enqueue(Actions)

------------------------------------------------------------------------------
(* Reads. *)

Grantors(n) == {a \in VotersOf(n) : granted[a] = mb[n]}
CaughtUp(n) == {a \in Grantors(n) : com[a] + 1 >= epoch[n]}

(* In TLogSwitch, a voter may grant a lease before it has committed the instances that precede the *)
(* master's epoch. In TLogProof and package core, it must have entered that epoch.                 *)
LaggingGrants(n) == Grantors(n) \in QuorumsOf(epoch[n]) /\ CaughtUp(n) \notin QuorumsOf(epoch[n])

Reading(n) ==
  LET t == clock[n] + 1
      q == IF LaggingGrants(n) THEN Grantors(n) ELSE CaughtUp(n)
      Grant(a) == When(epoch[a] < epoch[n] /\ a \in CaughtUp(n), <<<<"Switch", a, epoch[n]>>>>) \o GrantAndSend(a, mb[n], t, t + 1)
  IN Election(n) \o <<<<"LeaseRequest", n, t>>>> \o InAnyOrder({Grant(a) : a \in q})
     \o <<<<"LeaseHold", n, t, q>>, <<"Read", n>>, <<"Tick", 2>>>>

BoundedRead == \E n \in Node :
  /\ queue = <<>>
  /\ Old!CanRead(n) = TRUE
  /\ ~("grant-before-switch" \in Omitted /\ LaggingGrants(n))
  /\ Enqueue(Reading(n))
  /\ UNCHANGED old

------------------------------------------------------------------------------
Proved == Dequeue /\ UNCHANGED old

TieInit == Init /\ Old!Init /\ queue = <<<<"Compare">>>>
TieNext == Bounded \/ BoundedRead \/ Proved
TieView == ViewOf(old)

SameState == Comparing =>
  /\ decided = seen
  /\ \A n \in Node :
       /\ promised[n] = pro[n] /\ commit[n] = com[n]
       /\ (candidate[n] \/ master[n]) = (mb[n] # 0)
       /\ \A i \in Old!Inst : accepted[n][i] = oldLog[n][i].b /\ value[n][i] = ValueOf(oldLog[n][i].v)
  /\ \A b \in Old!Ballot, i \in Old!Inst :
       /\ {ValueOf(m[3]) : m \in {m \in p2a : m[1] = b /\ m[2] = i}} = {proposal[b][i]} \ {0}
       /\ \A n \in Node : vote[n][b][i] = (<<n, b, i>> \in p2b)

(* This constraint leaves out Accept, so that TLC reaches a late promise quickly. *)
OnlyOwnVotes == \A m \in p2b : m[1] = Old!Owner(m[2])
==============================================================================
