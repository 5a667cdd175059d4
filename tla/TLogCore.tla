------------------------------- MODULE TLogCore -------------------------------
(*************************************************************************************************)
(* TLogPaxos at the granularity of the Go implementation (package core). The protocol is the     *)
(* same. This module adds the details that are needed to validate traces of the code:            *)
(*                                                                                               *)
(* - The disk has one batch in flight. A batch is submitted, later writes queue up after it, and *)
(*   a sync makes exactly that batch durable. A crash may keep or lose the batch.                *)
(* - A node may restart at any commit index up to which its disk contains the chosen values. It  *)
(*   observes the restart quarantine only if it has ever granted a lease.                        *)
(* - Catch-up proceeds one entry at a time, or by installing a snapshot of any age.              *)
(* - A node adopts a ballot on any message from that ballot's master (Follow).                   *)
(* - A master or candidate may leave its ballot voluntarily (GiveUp) and announce this           *)
(*   (HandOver), which ends the grants given in that ballot (Drop).                              *)
(* - Lease rounds overlap, and each has its own timer. A grant response waits for the fsync if   *)
(*   it depends on state that is not yet durable.                                                *)
(*                                                                                               *)
(* The constant Moves selects the optional actions that a bounded model may use.                 *)
(*************************************************************************************************)
EXTENDS TLogPaxos

CONSTANT Moves

Can(x) == x \in Moves

VARIABLES
  hand,   \* the batch in flight on each node, which the next sync makes durable
  gout,   \* lease grant responses that are waiting for the fsync
  lng,    \* whether the node has ever granted a lease (the code stores the lease period)
  dlng,   \* durable copy of lng
  rnds,   \* the master's open lease rounds: {<<ballot, round, remaining time>>}
  rel,    \* ballots that their owners have released
  known   \* entries that some node has held and known to be chosen: {<<i, b, v>>}

cvars == <<hand, gout, lng, dlng, rnds, rel, known>>
allvars == <<vars, cvars>>

NoHand == [on |-> FALSE, pro |-> 0, log |-> NoLog, lng |-> FALSE,
           out |-> NoOut, gout |-> {}]

CInit ==
  /\ Init
  /\ hand = [n \in Node |-> NoHand]
  /\ gout = [n \in Node |-> {}]
  /\ lng = [n \in Node |-> FALSE] /\ dlng = [n \in Node |-> FALSE]
  /\ rnds = [n \in Node |-> {}]
  /\ rel = {} /\ known = {}

DiskLng(n) == IF Split(n) THEN dlng[n] ELSE lng[n]

(* Holds(n, c) is the set of chosen entries in the log of n in the next state, given commit *)
(* index c.                                                                                 *)
Holds(n, c) ==
  {<<i, log'[n][i].b, log'[n][i].v>> : i \in (snap'[n] + 1)..c}

Knows(n) == known' = known \cup Holds(n, com'[n])

Quiet == UNCHANGED cvars

------------------------------------------------------------------------------
(* Actions taken over from TLogPaxos *)

CStart(n, b) == StartElection(n, b) /\ Quiet

(* An acceptor whose commit index is above the candidate's does not promise. The code responds *)
(* with a Behind message instead.                                                              *)
CPromise(a, m) ==
  /\ com[a] <= m[2]
  /\ Promise(a, m) /\ Quiet

CMasterBy(n, q)    == BecomeMasterBy(n, q) /\ Quiet
CProposeValue(n, v) == ProposeValue(n, v) /\ Quiet
CAccept(a, m)      == Accept(a, m) /\ Quiet
CCommit(n) == /\ Commit(n) /\ Knows(n)
              /\ UNCHANGED <<hand, gout, lng, dlng, rnds, rel>>
CLearn(a, m) == /\ LearnCommit(a, m) /\ Knows(a)
                /\ UNCHANGED <<hand, gout, lng, dlng, rnds, rel>>

------------------------------------------------------------------------------
(* Disk actions *)

(* HandOut submits all writes so far to the disk as one batch. At most one batch is in flight. *)
HandOut(n) ==
  /\ Split(n)
  /\ ~hand[n].on
  /\ hand' = [hand EXCEPT ![n] =
       [on |-> TRUE, pro |-> pro[n], log |-> log[n], lng |-> lng[n],
        out |-> out[n], gout |-> gout[n]]]
  /\ out' = [out EXCEPT ![n] = NoOut]
  /\ gout' = [gout EXCEPT ![n] = {}]
  /\ UNCHANGED <<mem, dpro, dlog, mst, lse, p1a, p1b, p2a, p2b, cmt, lreq,
                 lack, hist, lng, dlng, rnds, rel, known>>

(* Synced makes the batch in flight durable and sends the replies that were waiting for it. *)
(* Replies that depend on later writes continue to wait.                                    *)
Synced(n) ==
  /\ hand[n].on
  /\ LET h    == hand[n]
         all(x) == IF Has("sync-off-by-one") THEN x ELSE {}
     IN /\ dpro' = [dpro EXCEPT ![n] = h.pro]
        /\ dlog' = [dlog EXCEPT ![n] = h.log]
        /\ dlng' = [dlng EXCEPT ![n] = h.lng]
        /\ p1a' = p1a \cup h.out.a1 \cup all(out[n].a1)
        /\ p1b' = p1b \cup h.out.b1 \cup all(out[n].b1)
        /\ p2b' = p2b \cup h.out.b2 \cup all(out[n].b2)
        /\ lack' = lack \cup h.gout
        /\ hand' = [hand EXCEPT ![n] = NoHand]
  /\ UNCHANGED <<mem, out, mst, lse, p2a, cmt, lreq, hist, gout, lng, rnds,
                 rel, known>>

(* Node a crashes and restarts with commit index c. The index is at most the previous commit     *)
(* index, and covers only entries for which the disk contains the value that the node knew to be *)
(* chosen. A batch in flight that survives the crash is modelled as a sync just before the       *)
(* crash.                                                                                        *)
Restart(a, c) ==
  /\ a \in Crasher
  /\ ncr < MaxCrash
  /\ c >= snap[a] /\ c <= com[a]
  /\ \/ Has("header-claims-more")
     \/ \A i \in (snap[a] + 1)..c : DiskLog(a)[i].v = log[a][i].v
  /\ ncr' = ncr + 1
  /\ pro' = [pro EXCEPT ![a] = DiskPro(a)]
  /\ log' = [log EXCEPT ![a] = DiskLog(a)]
  /\ com' = [com EXCEPT ![a] = c]
  /\ out' = [out EXCEPT ![a] = NoOut]
  /\ gout' = [gout EXCEPT ![a] = {}]
  /\ hand' = [hand EXCEPT ![a] = NoHand]
  /\ lng' = [lng EXCEPT ![a] = DiskLng(a)]
  /\ StepDown(a)
  /\ rnds' = [rnds EXCEPT ![a] = {}]
  /\ grant' = [grant EXCEPT ![a] =
       IF ~DiskLng(a) \/ Has("quarantine-skipped")
       THEN [b |-> 0, rem |-> 0]
       ELSE [b |-> DiskPro(a), rem |-> LeaseA - Drift]]
  /\ UNCHANGED <<snap, dpro, dlog, p1a, p1b, p2a, p2b, cmt, lreq, lack,
                 seen, nsn, dlng, rel, known>>

------------------------------------------------------------------------------
(* Adopting and leaving a ballot *)

(* Led is the set of ballots in which a master has proposed a value or requested a lease. *)
Led == {m[1] : m \in p2a} \cup {m[1] : m \in lreq}

(* Node a adopts ballot b without sending a reply. Any later reply waits for its own sync. *)
Follow(a, b) ==
  /\ b > pro[a]
  /\ a # Owner(b)
  /\ b \in Led
  /\ Write(a, b, log[a])
  /\ StepDown(a)
  /\ UNCHANGED <<com, snap, out, grant, p1a, p1b, p2a, p2b, cmt, lreq, lack,
                 hist>>
  /\ Quiet

(* Node n leaves its ballot permanently and never uses it again. Its lease ends, and so does its *)
(* grant to itself.                                                                              *)
GiveUp(n) ==
  /\ ph[n] # "f"
  /\ StepDown(n)
  /\ grant' = [grant EXCEPT ![n] =
       IF @.b # 0 /\ Owner(@.b) = n THEN [b |-> 0, rem |-> 0] ELSE @]
  /\ rnds' = [rnds EXCEPT ![n] = {}]
  /\ UNCHANGED <<mem, disk, p1a, p1b, p2a, p2b, cmt, lreq, lack, hist,
                 hand, gout, lng, dlng, rel, known>>

(* The owner of b announces that it has left b. It must not do so while it still leads in b. *)
HandOver(n, b) ==
  /\ Owner(b) = n
  /\ b <= pro[n]
  /\ mb[n] # b \/ Has("release-keeps-ballot")
  /\ rel' = rel \cup {b}
  /\ UNCHANGED <<vars, hand, gout, lng, dlng, rnds, known>>

(* Releasing ballot b ends a grant to b or to an earlier ballot of the same owner. Any other *)
(* grant remains, because it may belong to the successor.                                    *)
Ended(a, b) ==
  /\ grant[a].b # 0
  /\ \/ Owner(grant[a].b) = Owner(b) /\ grant[a].b <= b
     \/ Has("release-any-grant")

Drop(a, b) ==
  /\ b \in rel
  /\ Ended(a, b)
  /\ grant' = [grant EXCEPT ![a] = [b |-> 0, rem |-> 0]]
  /\ UNCHANGED <<mem, disk, mst, lease, lrem, lrnd, p1a, p1b, p2a, p2b, cmt,
                 lreq, lack, hist>>
  /\ Quiet

------------------------------------------------------------------------------
(* Catch-up and snapshots *)

(* Node a copies the next chosen entry from another node. If its own entry has the same or a *)
(* higher ballot, that entry is kept, because it contains the same value.                    *)
Take(a, e) ==
  LET i == e[1] IN
  /\ e \in known
  /\ i = com[a] + 1
  /\ ph[a] # "m"
  /\ e[2] <= pro[a] \/ a \notin Voter
  /\ log[a][i].b >= e[2] => log[a][i].v = e[3] \* otherwise the code rejects the entry
  /\ log' = [log EXCEPT ![a][i] =
       IF @.b >= e[2] THEN @ ELSE [b |-> e[2], v |-> e[3]]]
  /\ com' = [com EXCEPT ![a] = i]
  /\ UNCHANGED <<pro, snap, disk, mst, lse, p1a, p1b, p2a, p2b, cmt, lreq,
                 lack, hist>>
  /\ Knows(a)
  /\ UNCHANGED <<hand, gout, lng, dlng, rnds, rel>>

Folded(l, k, w) ==
  [i \in Inst |-> IF i <= k THEN [b |-> 0, v |-> w[i]]
                  ELSE IF Has("install-cuts-tail") THEN Empty ELSE l[i]]

(* Node a installs a snapshot of the chosen instances up to k. The snapshot is durable before it *)
(* takes effect. The node keeps its own entries above k.                                         *)
Install(a, k) ==
  /\ ph[a] = "f"
  /\ k > snap[a]
  /\ \A i \in 1..k : \E e \in known : e[1] = i
  /\ LET w == [i \in 1..k |-> (CHOOSE e \in known : e[1] = i)[3]]
     IN /\ log' = [log EXCEPT ![a] = Folded(@, k, w)]
        /\ dlog' = IF Split(a) THEN [dlog EXCEPT ![a] = Folded(@, k, w)]
                   ELSE dlog
        /\ hand' = [hand EXCEPT ![a].log = Folded(@, k, w)]
  /\ snap' = [snap EXCEPT ![a] = k]
  /\ com' = [com EXCEPT ![a] = IF k > @ THEN k ELSE @]
  /\ UNCHANGED <<pro, dpro, out, mst, lse, p1a, p1b, p2a, p2b, cmt, lreq,
                 lack, hist, gout, lng, dlng, rnds, rel, known>>

(* Node a takes a checkpoint at instance k and discards its log up to k. Instance k must be *)
(* committed, and the node's log must be durable up to k.                                   *)
Checkpoint(a, k) ==
  /\ nsn < MaxSnap
  /\ k > snap[a] /\ k <= com[a]
  /\ \A i \in (snap[a] + 1)..k : DiskLog(a)[i].v = log[a][i].v
  /\ LET w == [i \in 1..k |-> log[a][i].v]
     IN /\ log' = [log EXCEPT ![a] = Folded(@, k, w)]
        /\ dlog' = IF Split(a) THEN [dlog EXCEPT ![a] = Folded(@, k, w)]
                   ELSE dlog
        /\ hand' = [hand EXCEPT ![a].log = Folded(@, k, w)]
  /\ snap' = [snap EXCEPT ![a] = k]
  /\ nsn' = nsn + 1
  /\ UNCHANGED <<pro, com, dpro, out, mst, lse, p1a, p1b, p2a, p2b, cmt, lreq,
                 lack, seen, ncr, gout, lng, dlng, rnds, rel, known>>

------------------------------------------------------------------------------
(* Leases *)

Claimable(a, b) == DiskPro(a) = b /\ DiskLng(a)

Grant(a, b) ==
  /\ grant' = [grant EXCEPT ![a] = [b |-> b, rem |-> LeaseA - Drift]]
  /\ lng' = [lng EXCEPT ![a] = TRUE]

(* A grant response is sent immediately only if a restarted node could determine from its disk *)
(* whose lease to honour.                                                                      *)
Answer(a, m) ==
  IF Claimable(a, m[2]) \/ ~Split(a) \/ Has("grant-not-durable")
  THEN lack' = lack \cup {m} /\ UNCHANGED gout
  ELSE gout' = [gout EXCEPT ![a] = @ \cup {m}] /\ UNCHANGED lack

LeaseAsk(n) ==
  /\ ph[n] = "m"
  /\ lrnd[n] < MaxRound
  /\ LET b == mb[n]  r == lrnd[n] + 1 IN
       /\ lrnd' = [lrnd EXCEPT ![n] = r]
       /\ lrem' = [lrem EXCEPT ![n] = LeaseM + Drift]
       /\ rnds' = [rnds EXCEPT ![n] =
            {x \in @ : x[1] = b} \cup {<<b, r, LeaseM + Drift>>}]
       /\ lreq' = lreq \cup {<<b, r>>}
       /\ Grant(n, b)
       /\ Answer(n, <<n, b, r>>)
  /\ UNCHANGED <<mem, disk, mst, lease, p1a, p1b, p2a, p2b, cmt, hist,
                 hand, dlng, rel, known>>

Answered(a, m) == m \in lack \/ m \in gout[a] \/ m \in hand[a].gout

LeaseYes(a, m) ==
  LET b == m[1]  r == m[2] IN
  /\ a # Owner(b)
  /\ pro[a] = b
  /\ ~Answered(a, <<a, b, r>>)
  /\ Grant(a, b)
  /\ Answer(a, <<a, b, r>>)
  /\ UNCHANGED <<mem, disk, mst, lease, lrem, lrnd, p1a, p1b, p2a, p2b, cmt,
                 lreq, hist, hand, dlng, rnds, rel, known>>

(* Once a majority has granted the same round, the remaining time of that round becomes the *)
(* lease.                                                                                   *)
HoldRound(n, r) ==
  /\ ph[n] = "m"
  /\ \E q \in QL : \A a \in q : <<a, mb[n], r>> \in lack
  /\ \E x \in rnds[n] : /\ x[1] = mb[n] /\ x[2] = r /\ x[3] > lease[n]
                        /\ lease' = [lease EXCEPT ![n] = x[3]]
  /\ UNCHANGED <<mem, disk, mst, lrem, lrnd, grant, p1a, p1b, p2a, p2b, cmt,
                 lreq, lack, hist>>
  /\ Quiet

(* TickBy(k) advances time by k units in one step. *)
TickBy(k) ==
  LET dec(x) == IF x > k THEN x - k ELSE 0 IN
  /\ lease' = [n \in Node |-> dec(lease[n])]
  /\ lrem' = [n \in Node |-> dec(lrem[n])]
  /\ rnds' = [n \in Node |-> {<<x[1], x[2], x[3] - k>> :
                              x \in {y \in rnds[n] : y[3] > k}}]
  /\ grant' = [n \in Node |-> IF grant[n].rem <= k THEN [b |-> 0, rem |-> 0]
                              ELSE [grant[n] EXCEPT !.rem = @ - k]]
  /\ UNCHANGED <<mem, disk, mst, lrnd, p1a, p1b, p2a, p2b, cmt, lreq, lack,
                 hist, hand, gout, lng, dlng, rel, known>>

CTick ==
  /\ Ticking \/ \E n \in Node : rnds[n] # {}
  /\ TickBy(1)

CRead(n) == Read(n) /\ Quiet

------------------------------------------------------------------------------
CNext ==
  \/ \E n \in Node :
       \/ \E b \in Ballot : CStart(n, b)
       \/ \E m \in p1a : CPromise(n, m)
       \/ \E q \in Q1 : CMasterBy(n, q)
       \/ ph[n] = "m" /\ CProposeValue(n, Fresh(n, mb[n]))
       \/ \E m \in p2a : CAccept(n, m)
       \/ CCommit(n)
       \/ \E m \in cmt : CLearn(n, m)
       \/ HandOut(n)
       \/ Synced(n)
       \/ \E c \in 0..MaxInst : Restart(n, c)
       \/ Can("Follow") /\ \E b \in Ballot : Follow(n, b)
       \/ Can("GiveUp") /\ GiveUp(n)
       \/ Can("Release") /\ \E b \in Ballot \ rel : HandOver(n, b)
       \/ Can("Release") /\ \E b \in rel : Drop(n, b)
       \/ Can("Take") /\ \E e \in known : Take(n, e)
       \/ Can("Install") /\ \E k \in Inst : Install(n, k)
       \/ \E k \in Inst : Checkpoint(n, k)
       \/ LeaseAsk(n)
       \/ \E m \in lreq : LeaseYes(n, m)
       \/ \E r \in 1..MaxRound : HoldRound(n, r)
       \/ CRead(n)
  \/ CTick

CSpec == CInit /\ [][CNext]_allvars

(* The promise in the batch in flight lies between the durable promise and the promise in *)
(* memory.                                                                                *)
HandIsPast ==
  \A n \in Node : hand[n].on => hand[n].pro <= pro[n] /\ dpro[n] <= hand[n].pro

(* A majority honours every lease for at least as long as the lease lasts. *)
Honoured ==
  \A n \in Node : lease[n] > 0 =>
    \E q \in QL : \A a \in q :
      grant[a].b # 0 /\ Owner(grant[a].b) = n /\ grant[a].rem >= lease[n]

(* Every entry that nodes exchange during catch-up contains the chosen value. *)
KnownChosen == \A e \in known : e[3] \in ChosenAt(e[1])

(* Reachability checks. For each of these, TLC must find a violation in one model. *)
NeverTaken     == \A n \in Node : com[n] > 0 => \E m \in p2b : m[1] = n
NeverDropped   == \A n \in Node : lease[n] > 0 /\ mb[n] = 2 => 1 \notin rel
NeverFollowed  == \A n \in Node :
  pro[n] = 0 \/ Owner(pro[n]) = n \/ \E m \in p1b : m[1] = n /\ m[2] = pro[n]
==============================================================================
