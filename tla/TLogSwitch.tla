------------------------------ MODULE TLogSwitch ------------------------------
(*************************************************************************************************)
(* TLogReconfig with one additional rule: every ballot belongs to one configuration. A master    *)
(* proposes only at instances of the configuration that elected it. At the first instance of the *)
(* next configuration it leaves its ballot, and the new voters elect a master, which may be the  *)
(* same node. No set of votes, promises or grants is therefore counted by two configurations. A  *)
(* master never has to collect promises from nodes that join, and a lease ends with its          *)
(* configuration.                                                                                *)
(*                                                                                               *)
(* Every step of this module is also a step of TLogReconfig, which allows more behaviours. As in *)
(* that module, crashes, fsync, collapse and clocks are omitted.                                 *)
(*************************************************************************************************)
EXTENDS Integers, FiniteSets, TLogQuorums

CONSTANTS Node,
          Stander,     \* nodes that may be elected
          MaxBallot, MaxInst,
          Alpha,       \* a change chosen at instance j takes effect at j + Alpha
          InitConf,    \* voters of the initial configuration
          NewConfs,    \* configurations that a change may propose
          MaxChange, UseLease, Bug

Ballot == 1..MaxBallot
Owner(b) ==
  CHOOSE x \in Stander : Cardinality({y \in Stander : y < x})
                         = (b - 1) % Cardinality(Stander)
Inst   == 1..MaxInst
Has(x) == x \in Bug
MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x

Noop  == [p |-> 0, c |-> {}]
Empty == [b |-> 0, v |-> [p |-> -1, c |-> {}]]

VARIABLES pro, log, com, mb, p1a, p1b, p2a, p2b, granted, over, seen, nch
vars == <<pro, log, com, mb, p1a, p1b, p2a, p2b, granted, over, seen, nch>>

Init ==
  /\ pro = [n \in Node |-> 0] /\ com = [n \in Node |-> 0]
  /\ log = [n \in Node |-> [i \in Inst |-> Empty]]
  /\ mb = [n \in Node |-> 0]
  /\ p1a = {} /\ p1b = {} /\ p2a = {} /\ p2b = {}
  /\ granted = [n \in Node |-> 0] /\ over = {}
  /\ seen = 0 /\ nch = 0

------------------------------------------------------------------------------
(* Since(n, i) is the instance of the entry that defines the configuration in force at instance *)
(* i, or 0 for the initial configuration. Conf(n, i) is the set of its voters.                  *)
Last(l, upto) == LET J == {j \in Inst : j <= upto /\ l[j].v.c # {}}
                 IN IF J = {} THEN 0 ELSE MaxOf(J)
Since(n, i) == Last(log[n], i - Alpha)
Conf(n, i)  == LET j == Since(n, i) IN IF j = 0 THEN InitConf ELSE log[n][j].v.c

MayPromise(a, b) == granted[a] = 0 \/ Owner(granted[a]) = Owner(b)

Suffix(a, f) == [i \in Inst |-> IF i > f THEN log[a][i] ELSE Empty]

Stand(n, b) ==
  /\ Owner(b) = n /\ b > pro[n] /\ MayPromise(n, b)
  /\ com[n] < MaxInst /\ n \in Conf(n, com[n] + 1)
  /\ pro' = [pro EXCEPT ![n] = b]
  /\ mb' = [mb EXCEPT ![n] = b]
  /\ p1a' = p1a \cup {<<b, com[n]>>}
  /\ p1b' = p1b \cup {<<n, b, com[n], Suffix(n, com[n])>>}
  /\ UNCHANGED <<log, com, p2a, p2b, granted, over, seen, nch>>

Promise(a, m) ==
  LET b == m[1] IN
  /\ a # Owner(b) /\ b > pro[a] /\ MayPromise(a, b)
  /\ pro' = [pro EXCEPT ![a] = b]
  /\ mb' = [mb EXCEPT ![a] = 0]
  /\ p1b' = p1b \cup {<<a, b, com[a], Suffix(a, m[2])>>}
  /\ UNCHANGED <<log, com, p1a, p2a, p2b, granted, over, seen, nch>>

(* Elects(n, b) identifies the configuration that elects ballot b, according to the log of its *)
(* owner n.                                                                                    *)
Elects(n, b) == LET m == CHOOSE x \in p1a : x[1] = b IN Since(n, m[2] + 1)

Mine(n, i) == Since(n, i) = Elects(n, mb[n]) \/ Has("ballot-goes-on")

Propose(n) ==
  LET b == mb[n]
      i == 1 + MaxOf({com[n]} \cup {j \in Inst : log[n][j].b = b})
      c == IF Has("ballot-goes-on") THEN (LET j == Elects(n, b) IN
              IF j = 0 THEN InitConf ELSE log[n][j].v.c) ELSE Conf(n, i)
  IN /\ b # 0
     /\ i <= MaxInst
     /\ i <= com[n] + Alpha \/ Has("no-window")
     /\ Mine(n, i)
     /\ LET P    == {m \in p1b : m[2] = b /\ m[1] \in c}
            full == {m \in P : m[4][i].b > 0}
            best == CHOOSE m \in full : \A k \in full : m[4][i].b >= k[4][i].b
            more == \E m \in P : \E j \in Inst : j > i /\ m[4][j].b > 0
        IN /\ 2 * Cardinality({m[1] : m \in P}) > Cardinality(c)
           /\ \A m \in P : m[3] <= com[n]
           /\ \E v \in IF full # {} THEN {best[4][i].v}
                       ELSE IF more THEN {Noop}
                       ELSE {[p |-> b, c |-> {}]} \cup
                            (IF nch < MaxChange
                             THEN {[p |-> b, c |-> d] : d \in NewConfs} ELSE {}) :
                /\ log' = [log EXCEPT ![n][i] = [b |-> b, v |-> v]]
                /\ p2a' = p2a \cup {<<b, i, v>>}
                /\ nch' = IF full = {} /\ v.c # {} THEN nch + 1 ELSE nch
     /\ p2b' = p2b \cup {<<n, b, i>>}
     /\ UNCHANGED <<pro, com, mb, p1a, p1b, granted, over, seen>>

Accept(a, m) ==
  LET b == m[1]  i == m[2] IN
  /\ a # Owner(b) /\ b >= pro[a] /\ i > com[a] /\ log[a][i].b # b
  /\ \A j \in Inst : (j < i /\ j > com[a]) => log[a][j].b > 0
  /\ pro' = [pro EXCEPT ![a] = b]
  /\ mb' = [mb EXCEPT ![a] = 0]
  /\ log' = [log EXCEPT ![a][i] = [b |-> b, v |-> m[3]]]
  /\ p2b' = p2b \cup {<<a, b, i>>}
  /\ UNCHANGED <<com, p1a, p1b, p2a, granted, over, seen, nch>>

Votes(b, i) == {a \in Node : <<a, b, i>> \in p2b}
Maj(S, c) == 2 * Cardinality(S \cap c) > Cardinality(c)

Commit(n) ==
  LET b == mb[n]  i == com[n] + 1 IN
  /\ b # 0 /\ i <= MaxInst
  /\ log[n][i].b = b
  /\ Maj(Votes(b, i), Conf(n, i))
  /\ com' = [com EXCEPT ![n] = i]
  /\ seen' = IF i > seen THEN i ELSE seen
  /\ UNCHANGED <<pro, log, mb, p1a, p1b, p2a, p2b, granted, over, nch>>

CatchUp(a, s) ==
  /\ com[s] > com[a]
  /\ log' = [log EXCEPT ![a] = [i \in Inst |->
       IF i > com[a] /\ i <= com[s] /\ log[a][i].b < log[s][i].b
       THEN log[s][i] ELSE @[i]]]
  /\ com' = [com EXCEPT ![a] = com[s]]
  /\ mb' = [mb EXCEPT ![a] = 0]
  /\ UNCHANGED <<pro, p1a, p1b, p2a, p2b, granted, over, seen, nch>>

------------------------------------------------------------------------------
(* Leases. Timing is assumed rather than modelled. *)

Grant(a, b) ==
  /\ UseLease /\ pro[a] = b /\ mb[Owner(b)] = b /\ b \notin over
  /\ granted[a] # b
  /\ granted' = [granted EXCEPT ![a] = b]
  /\ UNCHANGED <<pro, log, com, mb, p1a, p1b, p2a, p2b, over, seen, nch>>

Expire(b) ==
  /\ UseLease /\ b \notin over /\ \E a \in Node : granted[a] = b
  /\ over' = over \cup {b}
  /\ UNCHANGED <<pro, log, com, mb, p1a, p1b, p2a, p2b, granted, seen, nch>>

Release(a) ==
  /\ granted[a] # 0 /\ granted[a] \in over
  /\ granted' = [granted EXCEPT ![a] = 0]
  /\ UNCHANGED <<pro, log, com, mb, p1a, p1b, p2a, p2b, over, seen, nch>>

(* A lease ends with its configuration. The master stops serving reads when it commits the last *)
(* instance of the configuration, before any other node learns of that commit.                  *)
CanRead(n) ==
  LET b == mb[n]  i == com[n] + 1 IN
  /\ UseLease /\ b # 0 /\ b \notin over /\ i <= MaxInst
  /\ Mine(n, i) \/ Has("lease-goes-on")
  /\ LET c == IF Has("lease-goes-on") \/ Has("ballot-goes-on")
              THEN (LET j == Elects(n, b) IN
                    IF j = 0 THEN InitConf ELSE log[n][j].v.c) ELSE Conf(n, i)
         P == {m \in p1b : m[2] = b /\ m[1] \in c}
     IN /\ Maj({a \in Node : granted[a] = b}, c)
        /\ Maj({m[1] : m \in P}, c)
        /\ \A m \in P : m[3] <= com[n] /\ m[4][i].b = 0

------------------------------------------------------------------------------
Next ==
  \/ \E n \in Node :
       \/ \E b \in Ballot : Stand(n, b) \/ Grant(n, b)
       \/ \E m \in p1a : Promise(n, m)
       \/ Propose(n)
       \/ \E m \in p2a : Accept(n, m)
       \/ Commit(n)
       \/ \E s \in Node : CatchUp(n, s)
       \/ Release(n)
  \/ \E b \in Ballot : Expire(b)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
ChosenUnder(i, c) ==
  {m[3] : m \in {p \in p2a : p[2] = i /\ Maj(Votes(p[1], i), c)}}

RECURSIVE ConfOf(_), ChosenAt(_)
ChosenAt(i) == ChosenUnder(i, ConfOf(i))
ConfOf(i) ==
  LET J == {j \in 1..(i - Alpha) : \E v \in ChosenAt(j) : v.c # {}}
  IN IF J = {} THEN InitConf
     ELSE (CHOOSE v \in ChosenAt(MaxOf(J)) : v.c # {}).c

Agreement == \A i \in Inst : Cardinality(ChosenAt(i)) <= 1

PrefixCommit ==
  \A n \in Node : \A i \in 1..com[n] : log[n][i].v \in ChosenAt(i)

SameConf ==
  \A n, k \in Node : \A i \in Inst :
    (i <= com[n] + Alpha /\ i <= com[k] + Alpha) => Conf(n, i) = Conf(k, i)

LinearRead == \A n \in Node : CanRead(n) => com[n] >= seen

(* Reachability check. TLC must find a violation, in which the new voters have chosen a value. *)
NeverSwitched ==
  \A n \in Node : com[n] < MaxInst \/ Since(n, MaxInst) = 0
==============================================================================
