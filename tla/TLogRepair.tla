------------------------------ MODULE TLogRepair ------------------------------
(*************************************************************************************************)
(* Voting with a log that has lost entries to corruption. The promise survives, because every    *)
(* batch header repeats it. For a lost entry, the voter knows an upper bound on the ballot: the  *)
(* ballot in the record table of the next header, or otherwise its promise. The voter reports    *)
(* such an entry as lost and never as empty. A candidate may propose at an instance in two       *)
(* cases:                                                                                        *)
(*                                                                                               *)
(* - A promise reports an intact entry in a ballot at or above every bound. No lost entry can    *)
(*   outrank it.                                                                                 *)
(*                                                                                               *)
(* - The voters that know what they hold at that instance are so many that the others are no     *)
(*   majority. Any chosen value then has an intact copy among them.                              *)
(*                                                                                               *)
(* Otherwise the candidate waits for more promises. A lost entry is replaced by the next Accept, *)
(* or by a chosen entry from a peer.                                                             *)
(*                                                                                               *)
(* The rest is Paxos per instance, as in TLogReconfig. Commit notices are omitted, so a node     *)
(* that is not master learns only through catch-up.                                              *)
(*************************************************************************************************)
EXTENDS Integers, FiniteSets, TLogQuorums

CONSTANTS Node,
          Stander,     \* nodes that may be elected
          MaxBallot, MaxInst,
          MaxRot,      \* number of entries that may be lost in a behaviour, on all nodes together
          Raise,       \* whether a chosen entry that replaces a lost one takes the lost entry's bound
                       \* as its ballot, instead of the ballot in which the peer holds it
          Bug

Ballot == 1..MaxBallot
Owner(b) ==
  CHOOSE x \in Stander : Cardinality({y \in Stander : y < x})
                         = (b - 1) % Cardinality(Stander)
Inst   == 1..MaxInst
Has(x) == x \in Bug
MaxOf(S) == CHOOSE x \in S : \A y \in S : y <= x
Maj(S) == 2 * Cardinality(S) > Cardinality(Node)

\* An entry has a ballot b and a value v, which is the ballot that first proposed it. If the entry
\* is lost, b is an upper bound on its ballot.
Empty == [b |-> 0, v |-> 0, lost |-> FALSE]

VARIABLES pro, log, com, mb, p1a, p1b, p2a, p2b,
          nrot,       \* number of entries lost so far
          hurt        \* promise of each node at its last loss, used only by the "Never..." properties
vars == <<pro, log, com, mb, p1a, p1b, p2a, p2b, nrot, hurt>>

Init ==
  /\ pro = [n \in Node |-> 0] /\ com = [n \in Node |-> 0]
  /\ log = [n \in Node |-> [i \in Inst |-> Empty]]
  /\ mb = [n \in Node |-> 0]
  /\ p1a = {} /\ p1b = {} /\ p2a = {} /\ p2b = {}
  /\ nrot = 0 /\ hurt = [n \in Node |-> 0]

------------------------------------------------------------------------------
Suffix(a, f) == [i \in Inst |-> IF i > f THEN log[a][i] ELSE Empty]

Stand(n, b) ==
  /\ Owner(b) = n /\ b > pro[n] /\ com[n] < MaxInst
  /\ pro' = [pro EXCEPT ![n] = b]
  /\ mb' = [mb EXCEPT ![n] = b]
  /\ p1a' = p1a \cup {<<b, com[n]>>}
  /\ p1b' = p1b \cup {<<n, b, com[n], Suffix(n, com[n])>>}
  /\ UNCHANGED <<log, com, p2a, p2b, nrot, hurt>>

Promise(a, m) ==
  /\ a # Owner(m[1]) /\ m[1] > pro[a]
  /\ pro' = [pro EXCEPT ![a] = m[1]]
  /\ mb' = [mb EXCEPT ![a] = 0]
  /\ p1b' = p1b \cup {<<a, m[1], com[a], Suffix(a, m[2])>>}
  /\ UNCHANGED <<log, com, p1a, p2a, p2b, nrot, hurt>>

Who(S) == {m[1] : m \in S}

\* Decide is true if the promises P determine which value may be proposed at instance i.
Decide(P, i) ==
  LET K   == {m \in P : ~m[4][i].lost}
      top == MaxOf({0} \cup {m[4][i].b : m \in K})
      ub  == MaxOf({0} \cup {m[4][i].b : m \in P \ K})
  IN \/ ub <= top
     \/ ~Maj(Node \ Who(K))
     \/ Has("lost-is-empty")
     \/ Has("any-report") /\ top > 0

Propose(n) ==
  LET b == mb[n]
      i == 1 + MaxOf({com[n]} \cup {j \in Inst : log[n][j].b = b})
  IN /\ b # 0 /\ i <= MaxInst
     /\ LET P    == {m \in p1b : m[2] = b}
            full == {m \in P : m[4][i].b > 0 /\ ~m[4][i].lost}
            best == CHOOSE m \in full : \A k \in full : m[4][i].b >= k[4][i].b
            v    == IF full = {} THEN b ELSE best[4][i].v
        IN /\ Maj(Who(P))
           /\ \A m \in P : m[3] <= com[n]
           /\ Decide(P, i)
           /\ log' = [log EXCEPT ![n][i] = [b |-> b, v |-> v, lost |-> FALSE]]
           /\ p2a' = p2a \cup {<<b, i, v>>}
     /\ p2b' = p2b \cup {<<n, b, i>>}
     /\ UNCHANGED <<pro, com, mb, p1a, p1b, nrot, hurt>>

Accept(a, m) ==
  LET b == m[1]  i == m[2] IN
  /\ a # Owner(b) /\ b >= pro[a] /\ i > com[a]
  /\ log[a][i].b # b \/ log[a][i].lost
  /\ \A j \in Inst : (j < i /\ j > com[a]) => log[a][j].b > 0
  /\ pro' = [pro EXCEPT ![a] = b]
  /\ mb' = [mb EXCEPT ![a] = 0]
  /\ log' = [log EXCEPT ![a][i] = [b |-> b, v |-> m[3], lost |-> FALSE]]
  /\ p2b' = p2b \cup {<<a, b, i>>}
  /\ UNCHANGED <<com, p1a, p1b, p2a, nrot, hurt>>

Votes(b, i) == {a \in Node : <<a, b, i>> \in p2b}

Commit(n) ==
  LET b == mb[n]  i == com[n] + 1 IN
  /\ b # 0 /\ i <= MaxInst /\ log[n][i].b = b
  /\ Maj(Votes(b, i))
  /\ com' = [com EXCEPT ![n] = i]
  /\ UNCHANGED <<pro, log, mb, p1a, p1b, p2a, p2b, nrot, hurt>>

Mended(own, src) ==
  IF ~own.lost /\ own.b >= src.b THEN own
  ELSE [b |-> IF own.lost /\ Raise /\ own.b > src.b THEN own.b ELSE src.b,
        v |-> src.v, lost |-> FALSE]

\* A node that catches up leaves its ballot.
CatchUp(a, s) ==
  /\ com[s] > com[a]
  /\ log' = [log EXCEPT ![a] = [i \in Inst |->
       IF i > com[a] /\ i <= com[s] THEN Mended(log[a][i], log[s][i]) ELSE @[i]]]
  /\ com' = [com EXCEPT ![a] = com[s]]
  /\ mb' = [mb EXCEPT ![a] = 0]
  /\ UNCHANGED <<pro, p1a, p1b, p2a, p2b, nrot, hurt>>

\* Node a restarts and finds that its entry for instance i is lost. If exact is true, the next header
\* identifies the entry. Otherwise the promise bounds the ballot of the entry, if there was one. The
\* commit index falls back below i.
Rot(a, i, exact) ==
  LET e == log[a][i]
      u == IF exact THEN e.b ELSE pro[a]
      w == IF Has("bound-too-low") THEN u - 1 ELSE u
  IN /\ nrot < MaxRot
     /\ u > 0 /\ (exact => ~e.lost)
     /\ log' = [log EXCEPT ![a][i] =
          IF Has("repaired-too-early") \/ w = 0 THEN Empty
          ELSE [b |-> w, v |-> 0, lost |-> TRUE]]
     /\ com' = [com EXCEPT ![a] = IF i <= @ THEN i - 1 ELSE @]
     /\ mb' = [mb EXCEPT ![a] = 0]
     /\ nrot' = nrot + 1
     /\ hurt' = [hurt EXCEPT ![a] = pro[a]]
     /\ UNCHANGED <<pro, p1a, p1b, p2a, p2b>>

Next ==
  \/ \E n \in Node :
       \/ \E b \in Ballot : Stand(n, b)
       \/ \E m \in p1a : Promise(n, m)
       \/ Propose(n)
       \/ \E m \in p2a : Accept(n, m)
       \/ Commit(n)
       \/ \E s \in Node : CatchUp(n, s)
       \/ \E i \in Inst : \E x \in BOOLEAN : Rot(n, i, x)

Spec == Init /\ [][Next]_vars

------------------------------------------------------------------------------
ChosenAt(i) == {m[3] : m \in {p \in p2a : p[2] = i /\ Maj(Votes(p[1], i))}}

Agreement == \A i \in Inst : Cardinality(ChosenAt(i)) <= 1

PrefixCommit ==
  \A n \in Node : \A i \in 1..com[n] :
    ~log[n][i].lost /\ log[n][i].v \in ChosenAt(i)

OneProposal == \A m, k \in p2a : (m[1] = k[1] /\ m[2] = k[2]) => m = k

\* Violated when a value is chosen by a majority that needs a voter that has lost an entry.
NeverVotesAgain ==
  \A m \in p2a : LET q == Votes(m[1], m[2]) IN
    ~(Maj(q) /\ \E a \in q : hurt[a] > 0 /\ hurt[a] < m[1]
                             /\ ~Maj(q \ {a}))
\* Violated when a node has committed every instance although each voter has lost an entry.
NeverAllHurt ==
  ~(\A a \in Node : hurt[a] > 0) \/ \A n \in Node : com[n] < MaxInst
==============================================================================
