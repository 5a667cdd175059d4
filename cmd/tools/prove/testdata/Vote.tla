-------------------------------- MODULE Vote ---------------------------------
(* Each node votes once, and a quorum chooses a value. *)
EXTENDS Integers

Value == Nat

CONSTANTS Node, Quorums

ASSUME ConstantTypes ==
  /\ Quorums \in SUBSET (SUBSET Node)

ASSUME Assumptions ==
  \* Rule bad-quorums: Any two quorums intersect.
  /\ \A p, q \in Quorums : \E a \in p : a \in q

VARIABLES vote, chosen

VariableTypes ==
  /\ vote \in [Node -> Value]
  /\ chosen \in [Value -> BOOLEAN]

Init ==
  /\ vote = [a \in Node |-> 0]
  /\ chosen = [v \in Value |-> FALSE]

Cast(n, v) ==
  \* Rule votes-twice: The node has not voted.
  /\ vote[n] = 0
  /\ vote' = [vote EXCEPT ![n] = v]
  /\ UNCHANGED chosen

Choose(v, q) ==
  \* Rule no-quorum: A quorum has voted for the value.
  /\ v # 0 /\ q \in Quorums /\ \A a \in q : vote[a] = v
  /\ chosen' = [chosen EXCEPT ![v] = TRUE]
  /\ UNCHANGED vote

Next ==
  \/ \E n \in Node, v \in Value : Cast(n, v)
  \/ \E v \in Value, q \in SUBSET Node : Choose(v, q)

T_Agreement == \A v, w \in Value : chosen[v] /\ chosen[w] => v = w

I_Voted == \A v \in Value : chosen[v] => v # 0 /\ \E q \in Quorums : \A a \in q : vote[a] = v
==============================================================================
