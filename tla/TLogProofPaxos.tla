--------------------------- MODULE TLogProofPaxos ----------------------------
(*************************************************************************************************)
(* The tie from TLogPaxos to TLogProof. TLogProofTie describes the method.                       *)
(*                                                                                               *)
(* One kind of step is not a behaviour of TLogProof (see LowersEntry). The negative controls     *)
(* use the injected bugs "stale-promise", "commit-older-ballot", "quarantine-skipped" and        *)
(* "reads-before-barrier" of TLogPaxos.                                                          *)
(*************************************************************************************************)
EXTENDS TLogProofTie

CONSTANTS Voter, Zones, Standing, MaxBallot, MaxInst, Window, Crasher, SplitSync, HoleFree,
          MaxCrash, MaxSnap, LeaseM, LeaseA, Drift, MaxRound, Bug

VARIABLES pro, oldLog, com, snap, dpro, dlog, out, ph, mb, bar, lease, lrem, lrnd, oldGrant,
          p1a, p1b, p2a, p2b, cmt, lreq, lack, seen, ncr, nsn

old == <<pro, oldLog, com, snap, dpro, dlog, out, ph, mb, bar, lease, lrem, lrnd, oldGrant,
         p1a, p1b, p2a, p2b, cmt, lreq, lack, seen, ncr, nsn>>

Old == INSTANCE TLogPaxos WITH log <- oldLog, grant <- oldGrant

(* The empty value is -1 in TLogPaxos and 0 in TLogProof. *)
ValueOf(v) == v + 1

(* A tick of TLogPaxos advances every clock by 2. A lease ends halfway through its last tick, *)
(* which leaves the margin for clock drift that TLogProof requires of a grant.                *)
TicksUntil(n, end) == IF end > clock[n] THEN (end - clock[n] + 1) \div 2 ELSE 0
NewGrantEnd(n) == clock[n] + 2 * oldGrant'[n].rem

(* The sets and constants of TLogProof. The voters never change, so Delta imposes no limit. *)
TieBallot == 0..MaxBallot
TieInst == 0..MaxInst
TieValue == 0..ValueOf(MaxBallot)
TieOwner == [b \in TieBallot |-> Old!Owner(b)]
TiePeriod == [b \in TieBallot |-> Max(0, 2 * (LeaseM + Drift) - 1)]
TieDelta == MaxInst
TieBoundary == [i \in TieInst |-> [v \in TieValue |-> 0]]
TieQuorums == [v \in TieValue |-> Old!Majorities(Voter)]

------------------------------------------------------------------------------
(* The actions of TLogProof for each step of TLogPaxos. *)

NewValue(n, i) == ValueOf(oldLog'[n][i].v)

Election(n) ==
  LET q == CHOOSE q \in Old!Q1 : Old!BecomeMasterBy(n, q)
      Again(i) == <<"Propose", n, i, NewValue(n, i), MaxOf({reportedBallot[a][mb[n]][i] : a \in q})>>
  IN <<<<"BecomeMaster", n, q, bar'[n]>>>> \o InOrder(com[n] + 1, bar'[n], Again)

Acceptance(n) ==
  LET m == CHOOSE m \in p2a : Old!Accept(n, m)
  IN When(m[1] > pro[n], <<<<"Follow", n, m[1]>>>>) \o <<<<"Accept", n, m[1], m[2], ValueOf(m[3])>>>>

CatchingUp(n) ==
  LET s == CHOOSE s \in Node : Old!CatchUp(n, s)
      Entry(i) == <<"Take", n, oldLog[s][i].b, i, ValueOf(oldLog[s][i].v)>>
      Sent(i) == <<"Send", s, i>>
  IN InOrder(1, com[s], Sent) \o When(snap[s] > com[n], <<<<"Install", n, snap[s]>>>>)
     \o InOrder(Max(com[n], snap[s]) + 1, com[s], Entry)

Recovery(n) ==
  LET ballots == [i \in Inst |-> IF i = 0 THEN 0 ELSE oldLog'[n][i].b]
      values == [i \in Inst |-> IF i = 0 THEN 0 ELSE NewValue(n, i)]
  IN <<<<"Restart", n, pro'[n], 0, diskPeriod[n], com'[n], ballots, values, NewGrantEnd(n)>>>>

LeaseRound(n) ==
  LET t == clock[n] + Period[mb[n]]
  IN <<<<"LeaseRequest", n, t>>>> \o GrantAndSend(n, mb[n], t, NewGrantEnd(n))

(* The result is empty if node n has not taken the step. *)
ActionsOf(n) ==
  CASE Old!Crash(n) -> Recovery(n)
    [] \E b \in Old!Ballot : Old!StartElection(n, b) -> <<<<"StartElection", n, pro'[n]>>>>
    [] \E m \in p1a : Old!Promise(n, m) -> <<<<"Promise", n, pro'[n]>>>>
    [] Old!BecomeMaster(n) -> Election(n)
    [] Old!Propose(n) -> LET m == CHOOSE m \in p2a' : m \notin p2a IN <<<<"Propose", n, m[2], ValueOf(m[3]), 0>>>>
    [] \E m \in p2a : Old!Accept(n, m) -> Acceptance(n)
    [] Old!Commit(n) -> <<<<"Commit", n, com'[n], {a \in Voter : <<a, mb[n], com'[n]>> \in p2b}>>>>
    [] \E m \in cmt : Old!LearnCommit(n, m) -> <<<<"LearnCommit", n, pro[n], com'[n]>>>>
    [] \E s \in Node : Old!CatchUp(n, s) -> CatchingUp(n)
    [] Old!Collapse(n) -> <<<<"Collapse", n, snap'[n]>>>>
    [] Old!Sync(n) -> <<<<"SyncHardState", n, dpro'[n], 0, 0>>>>
    [] Old!LeaseRequest(n) -> LeaseRound(n)
    [] \E m \in lreq : Old!LeaseGrant(n, m) -> GrantAndSend(n, pro[n], requested[pro[n]], NewGrantEnd(n))
    [] Old!LeaseHold(n) -> <<<<"LeaseHold", n, requested[mb[n]], {a \in Voter : <<a, mb[n], lrnd[n]>> \in lack}>>>>
    [] Old!Read(n) -> <<<<"Read", n>>>>
    [] OTHER -> <<>>

(* A node without separate disk state syncs its promise at once. A vote is synced when it is sent. *)
Syncs ==
  InAnyOrder({When(~Old!Split(n) /\ pro'[n] # pro[n], <<<<"SyncHardState", n, pro'[n], 0, 0>>>>) : n \in Node})
  \o InAnyOrder({<<<<"SyncEntry", m[1], m[2], m[3]>>>> : m \in p2b' \ p2b})

Actions ==
  LET candidates == {ActionsOf(n) : n \in Node} \ {<<>>}
  IN IF Old!Tick THEN <<<<"Tick", 2>>>>
     ELSE IF candidates = {} THEN <<<<"an unknown step of TLogPaxos">>>>
     ELSE (CHOOSE items \in candidates : TRUE) \o Syncs

(* CatchUp in TLogPaxos copies an entry without raising the promise to its ballot. After a crash, *)
(* the entry is no longer committed, and an Accept of a lower ballot can replace it. TLogProof    *)
(* forbids that Accept. Package core raises the promise when it takes the entry.                  *)
LowersEntry ==
  \E n \in Node, m \in p2a : oldLog[n][m[2]].b > pro[n] /\ oldLog[n][m[2]].b > m[1] /\ Old!Accept(n, m)

Bounded ==
  /\ queue = <<>>
  /\ Old!Next
  /\ ("entry-lowered" \in Omitted /\ LowersEntry) = FALSE
  /\ Enqueue(Actions)

Proved == Dequeue /\ UNCHANGED old

TieInit == Init /\ Old!Init /\ queue = <<<<"Compare">>>>
TieNext == Bounded \/ Proved
TieView == ViewOf(old)

------------------------------------------------------------------------------
SameState == Comparing =>
  /\ decided = seen
  /\ \A n \in Node :
       /\ promised[n] = pro[n] /\ diskPromise[n] = Old!DiskPro(n)
       /\ commit[n] = com[n] /\ snapshot[n] = snap[n]
       /\ candidate[n] = (ph[n] = "c") /\ master[n] = (ph[n] = "m")
       /\ master[n] => barrier[n] = bar[n] /\ TicksUntil(n, leaseEnd[n]) = lease[n]
       /\ TicksUntil(n, grantEnd[n]) = oldGrant[n].rem
       /\ oldGrant[n].rem > 0 => grant[n] = oldGrant[n].b
       /\ \A i \in Old!Inst : accepted[n][i] = oldLog[n][i].b /\ value[n][i] = ValueOf(oldLog[n][i].v)
  /\ \A b \in Old!Ballot, i \in Old!Inst :
       /\ {ValueOf(m[3]) : m \in {m \in p2a : m[1] = b /\ m[2] = i}} = {proposal[b][i]} \ {0}
       /\ \A n \in Node : vote[n][b][i] = (<<n, b, i>> \in p2b)

(* A read that returns nothing new is not a step of TLogPaxos, so reads are compared as a predicate. *)
SameReaders == Comparing => \A n \in Node : Old!CanRead(n) => CanRead(n)
==============================================================================
