--------------------------- MODULE TLogProofPaxos ----------------------------
(*************************************************************************************************)
(* The tie from TLogPaxos to TLogProof. It checks that each step of TLogPaxos corresponds to a   *)
(* sequence of steps of TLogProof.                                                               *)
(*                                                                                               *)
(* The tie has the variables of both modules. Each step of TLogPaxos fills a queue with actions  *)
(* of TLogProof, which then run one at a time. The invariant Allowed requires each of them to be *)
(* enabled. The last item in the queue is Compare, at which the tie requires the variables of    *)
(* the two modules to correspond.                                                                *)
(*                                                                                               *)
(* One kind of step is not a behaviour of TLogProof (see LowersEntry). The negative controls     *)
(* use the injected bugs "stale-promise", "commit-older-ballot", "quarantine-skipped" and        *)
(* "reads-before-barrier" of TLogPaxos.                                                          *)
(*************************************************************************************************)
EXTENDS TLogProof, FiniteSets, Sequences, TLC

(* The names of the rules of TLogProof that TLogPaxos is known to break. The tie leaves out the  *)
(* steps that break them. For each rule, one model shows such a step.                            *)
CONSTANT Omitted

CONSTANTS Voter, Zones, Standing, MaxBallot, MaxInst, Window, Crasher, SplitSync, HoleFree,
          MaxCrash, MaxSnap, LeaseM, LeaseA, Drift, MaxRound, Bug

VARIABLES pro, oldLog, com, snap, dpro, dlog, out, ph, mb, bar, lease, lrem, lrnd, oldGrant,
          p1a, p1b, p2a, p2b, cmt, lreq, lack, seen, ncr, nsn

old == <<pro, oldLog, com, snap, dpro, dlog, out, ph, mb, bar, lease, lrem, lrnd, oldGrant,
         p1a, p1b, p2a, p2b, cmt, lreq, lack, seen, ncr, nsn>>

(* Each item is a tuple of the name of an action and its arguments. *)
VARIABLE queue

proved == <<consensus, hardState, leases, reads>>

Old == INSTANCE TLogPaxos WITH log <- oldLog, grant <- oldGrant

(* The empty value is -1 in TLogPaxos and 0 in TLogProof. *)
ValueOf(v) == v + 1

(* A tick of TLogPaxos advances every clock by 2. A lease ends halfway through its last tick, *)
(* which leaves the margin for clock drift that TLogProof requires of a grant.                *)
TicksUntil(n, end) == IF end > clock[n] THEN (end - clock[n] + 1) \div 2 ELSE 0
NewGrantEnd(n) == clock[n] + 2 * oldGrant'[n].rem

(* The sets and constants of TLogProof. The voters never change, so Delta imposes no limit. *)
(* The member ID of a voter is its number.                                                    *)
TieBallot == 0..MaxBallot
TieInst == 0..MaxInst
TieValue == 0..ValueOf(MaxBallot)
TieOwner == [b \in TieBallot |-> Old!Owner(b)]
TiePeriod == [b \in TieBallot |-> Max(0, 2 * (LeaseM + Drift) - 1)]
TieDelta == MaxInst
TieBoundary == [i \in TieInst |-> [v \in TieValue |-> 0]]
TieMember == {0} \cup Voter
TieMemberOf == [v \in TieValue |-> [n \in Node |-> IF n \in Voter THEN n ELSE 0]]
TieLastMember == [v \in TieValue |-> Cardinality(Node)]
TieQuorums == [v \in TieValue |-> Old!Majorities(Voter)]

------------------------------------------------------------------------------
(* The queue. *)

MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x
When(condition, items) == IF condition THEN items ELSE <<>>

(* The items for the numbers from first to last, in ascending order. *)
InOrder(first, last, Item(_)) == [k \in 1..(last - first + 1) |-> Item(first + k - 1)]

(* The concatenation of a set of sequences, in any order. *)
RECURSIVE InAnyOrder(_)
InAnyOrder(S) == IF S = {} THEN <<>> ELSE LET s == CHOOSE s \in S : TRUE IN s \o InAnyOrder(S \ {s})

(* The actions with which node n grants the request t of ballot b until the time end. *)
GrantAndSend(n, b, t, end) ==
  <<<<"LeaseGrant", n, b, t, end>>, <<"SyncHardState", n, b, ballotEpoch[b], Period[b]>>, <<"SendGrant", n, b, t>>>>

Do(s) ==
  CASE s[1] = "StartElection" -> StartElection(s[2], s[3])
    [] s[1] = "Promise"       -> Promise(s[2], s[3])
    [] s[1] = "BecomeMaster"  -> BecomeMaster(s[2], s[3], s[4])
    [] s[1] = "Follow"        -> Follow(s[2], s[3])
    [] s[1] = "Propose"       -> Propose(s[2], s[3], s[4], s[5])
    [] s[1] = "Accept"        -> Accept(s[2], s[3], s[4], s[5])
    [] s[1] = "Commit"        -> Commit(s[2], s[3], s[4])
    [] s[1] = "LearnCommit"   -> LearnCommit(s[2], s[3], s[4])
    [] s[1] = "Send"          -> Send(s[2], s[3])
    [] s[1] = "Take"          -> Take(s[2], s[3], s[4], s[5])
    [] s[1] = "Collapse"      -> Collapse(s[2], s[3])
    [] s[1] = "Install"       -> Install(s[2], s[3])
    [] s[1] = "SyncEntry"     -> SyncEntry(s[2], s[3], s[4])
    [] s[1] = "SyncHardState" -> SyncHardState(s[2], s[3], s[4], s[5])
    [] s[1] = "Restart"       -> Restart(s[2], s[3], s[4], s[5], s[6], s[7], s[8], s[9])
    [] s[1] = "Tick"          -> Tick([n \in Node |-> clock[n] + s[2]])
    [] s[1] = "LeaseRequest"  -> LeaseRequest(s[2], s[3])
    [] s[1] = "LeaseGrant"    -> LeaseGrant(s[2], s[3], s[4], s[5])
    [] s[1] = "SendGrant"     -> SendGrant(s[2], s[3], s[4])
    [] s[1] = "LeaseHold"     -> LeaseHold(s[2], s[3], s[4])
    [] s[1] = "Read"          -> Read(s[2])
    [] s[1] = "Compare"       -> UNCHANGED proved
    [] OTHER                  -> FALSE

Enqueue(items) == queue' = Append(items, <<"Compare">>) /\ UNCHANGED proved
Dequeue == queue # <<>> /\ Do(Head(queue)) /\ queue' = Tail(queue)
Comparing == queue = <<<<"Compare">>>>

Allowed ==
  IF queue = <<>> \/ ENABLED Do(Head(queue)) THEN TRUE ELSE Print("Refused: " \o ToString(Head(queue)), FALSE)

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

(* TLogProof records more history than TLogPaxos, and its clocks never stop. With this view, TLC *)
(* checks every step from every reachable state of TLogPaxos, but only with the history of the   *)
(* first behaviour that has reached the state. The random walks cover other histories.           *)
TieView == IF queue = <<>> THEN <<old>> ELSE <<old, queue, proved>>

------------------------------------------------------------------------------
SameState == Comparing =>
  /\ decided = seen
  /\ \A n \in Node :
       /\ promised[n] = pro[n] /\ diskPromise[n] = Old!DiskPro(n)
       /\ commit[n] = com[n] /\ snapshot[n] = snap[n]
       /\ candidate[n] = (ph[n] = "c") /\ master[n] = (ph[n] = "m")
       /\ master[n] => barrier[promised[n]] = bar[n] /\ TicksUntil(n, leaseEnd[n]) = lease[n]
       /\ TicksUntil(n, grantEnd[n]) = oldGrant[n].rem
       /\ oldGrant[n].rem > 0 => grant[n] = oldGrant[n].b
       /\ \A i \in Old!Inst : accepted[n][i] = oldLog[n][i].b /\ value[n][i] = ValueOf(oldLog[n][i].v)
  /\ \A b \in Old!Ballot, i \in Old!Inst :
       /\ {ValueOf(m[3]) : m \in {m \in p2a : m[1] = b /\ m[2] = i}} = {proposal[b][i]} \ {0}
       /\ \A n \in Node : vote[n][b][i] = (<<n, b, i>> \in p2b)

(* A read that returns nothing new is not a step of TLogPaxos, so reads are compared as a predicate. *)
SameReaders == Comparing => \A n \in Node : Old!CanRead(n) => CanRead(n)
==============================================================================
