---------------------------- MODULE TLogProofTie -----------------------------
(*************************************************************************************************)
(* The common part of the ties TLogProofPaxos and TLogProofSwitch. A tie checks that each step   *)
(* of a bounded specification corresponds to a sequence of steps of TLogProof.                   *)
(*                                                                                               *)
(* A tie has the variables of both modules. Each step of the bounded specification fills a queue *)
(* with actions of TLogProof, which then run one at a time. The invariant Allowed requires each  *)
(* of them to be enabled. The last item in the queue is Compare, at which the tie requires the   *)
(* variables of the two modules to correspond.                                                   *)
(*************************************************************************************************)
EXTENDS TLogProof, FiniteSets, Sequences, TLC

(* The names of the rules of TLogProof that the bounded specification is known to break. The tie *)
(* leaves out the steps that break them. For each rule, one model shows such a step.             *)
CONSTANT Omitted

(* Each item is a tuple of the name of an action and its arguments. *)
VARIABLE queue

proved == <<consensus, hardState, leases, reads>>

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
    [] s[1] = "StepDown"      -> StepDown(s[2])
    [] s[1] = "Propose"       -> Propose(s[2], s[3], s[4], s[5])
    [] s[1] = "Accept"        -> Accept(s[2], s[3], s[4], s[5])
    [] s[1] = "Commit"        -> Commit(s[2], s[3], s[4])
    [] s[1] = "LearnCommit"   -> LearnCommit(s[2], s[3], s[4])
    [] s[1] = "Send"          -> Send(s[2], s[3])
    [] s[1] = "Take"          -> Take(s[2], s[3], s[4], s[5])
    [] s[1] = "Collapse"      -> Collapse(s[2], s[3])
    [] s[1] = "Install"       -> Install(s[2], s[3])
    [] s[1] = "Switch"        -> Switch(s[2], s[3])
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

(* TLogProof records more history than the bounded specifications, and its clocks never stop.   *)
(* With this view, TLC checks every step from every reachable state of the bounded             *)
(* specification, but only with the history of the first behaviour that has reached the state. *)
(* The random walks cover other histories.                                                     *)
ViewOf(bounded) == IF queue = <<>> THEN <<bounded>> ELSE <<bounded, queue, proved>>
==============================================================================
