----------------------------- MODULE Constructs ------------------------------
(* This module uses every construct of the subset, in ways that a mistake in *)
(* the translator would change. Its formulas have no other meaning.          *)
EXTENDS Integers

Level == Nat

CONSTANTS Node, Owner, Limit, Groups, Team

ASSUME ConstantTypes ==
  /\ Owner \in [Level -> Node]
  /\ Limit \in Level
  /\ Groups \in [Level -> SUBSET (SUBSET Node)]
  /\ Team \in [Node -> SUBSET Node]

ASSUME Assumptions ==
  \* Rule no-limit: The limit is neither the lowest nor the highest level.
  /\ Limit = 1
  \* Rule one-owner: Every node owns a level.
  /\ \A n \in Node : \E k \in Level : Owner[k] = n
  \* Rule same-teams: Each node is only in the teams of the others.
  /\ \A n, m \in Node : (m \in Team[n] => m # n) /\ (m # n => m \in Team[n])

VARIABLES on, level, link

VariableTypes ==
  /\ on \in BOOLEAN
  /\ level \in [Node -> Level]
  /\ link \in [Node -> [Node -> BOOLEAN]]

tables == <<level, link>>

Init ==
  /\ on = TRUE
  /\ level = [n \in Node |-> IF n = Owner[0] THEN Limit ELSE 0]
  /\ link = [n \in Node |-> [m \in Node |-> m \in Team[n]]]

Max(x, y) == IF x < y THEN y ELSE x
Some(f) == \E n \in Node : f[n]
Linked(m) == \E n \in Node : link[m][n] /\ n # m
Set(n, k) == level' = [level EXCEPT ![n] = k]

------------------------------------------------------------------------------
Toggle ==
  \* Rule toggles: A guard may be a list.
  /\ \/ on
     \/ /\ Some(link[Owner[0]])
        /\ level[Owner[Limit]] >= Limit
  /\ on' = ~on
  /\ UNCHANGED tables

(* Both updates read the state before the step. *)
Raise(n, k) ==
  LET old == level[n] IN
  \* Rule lowers: A guard may use a LET definition.
  /\ k # old
  /\ Set(n, Max(k, level[Owner[old]]))
  /\ link' = [link EXCEPT ![n][Owner[old]] = ~link[Owner[old]][n]]
  /\ UNCHANGED on

Connect(q) ==
  \* Rule not-a-group: An argument may be a set.
  /\ q \in Groups[level[Owner[0]]] \/ on
  /\ link' = IF on THEN [link EXCEPT ![Owner[0]] = [m \in Node |-> m \in q]] ELSE [n \in Node |-> [m \in Node |-> link[m][n]]]
  /\ on' = \A n \in q : Linked(n)
  /\ UNCHANGED <<level>>

Replace(f) ==
  \* Rule replaces: An argument may be a function.
  /\ Some(f) /\ ~on
  /\ level' = [n \in Node |-> IF f[n] THEN 0 ELSE level[n]]
  /\ link' = [[link EXCEPT ![Owner[0]] = f] EXCEPT ![Owner[Limit]][Owner[0]] = on]
  /\ UNCHANGED on

Next ==
  \/ Toggle
  \/ \E n \in Node, k \in Level : Raise(n, k)
  \/ \E q \in SUBSET Node : Connect(q)
  \/ \E f \in [Node -> BOOLEAN] : Replace(f)

------------------------------------------------------------------------------
first == Owner[0]
second == Owner[IF Owner[Limit] # first THEN Limit ELSE 0]
a == link[first][first]
b == \E n \in Team[first] : link[first][n]
c == \A n \in Team[first] : link[n][first]
u == level[first]
v == level[second]

I_Comparisons == \E n \in Team[first] : IF a THEN (IF b THEN u < level[n] ELSE u <= level[n]) ELSE IF b THEN u > level[n] ELSE u >= level[n]
I_Arithmetic == \A n \in Team[first] : 2 * u + 1 + v > (3 - level[n]) - 2 * (u - 1)
I_Negative == u - 2 < 0 - 1 \/ FALSE
I_NotAnd == ~a /\ b
I_NotEqual == ~u = 1 \/ ~ ~a
I_Implies == a /\ b => c \/ on
I_ImpliesLeft == a => b /\ c
I_Else == IF a THEN b ELSE c /\ on
I_ElseSum == 1 = IF a THEN u ELSE v + 1
I_Body == a /\ \E n \in Node : link[n][n] => on /\ c
I_LetBody == ~LET w == a \/ b IN w /\ c
I_Bullets == /\ \/ a
                \/ b /\ on
             /\ c
                => u = 0
I_InfixBelow ==
  \/ a => b
       /\ c
  \/ on
I_BulletEndsBody ==
  /\ \A n \in Team[first] : \/ link[n][n]
                            \/ a
  /\ ~ /\ b
       /\ c
  /\ on => b
I_Comments == (* a \* b *) a \* /\ FALSE *)
  (**) /\ (* /\ FALSE *) b
T_Capture == \A m \in Node : Some([k \in Node |-> Linked(k) /\ ~Some([j \in Node |-> link[j][m] /\ j = k])])
T_Shared == LET f == [n \in Node |-> Owner[level[n]]] IN f[f[first]] = first
T_Order == \A n \in Node : \E m \in Node, k \in Level : link[n][m] /\ level[m] < k
T_Lowest == \A k \in Level : k >= u
T_Sets == \E q \in Groups[u] : \A n \in q : link[n][n]
T_SetChoice == \A q \in (IF on THEN Groups[0] ELSE Groups[v]) : q \in Groups[u] /\ \E n \in q : TRUE
==============================================================================
