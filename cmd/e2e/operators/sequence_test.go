//go:build e2e

package operators

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// machineNames lists the machines. The first three hold the initial members, and the others are spare.
var machineNames = []string{"a", "b", "c", "d", "e"}

// The forms in which a cluster can begin.
const (
	single = "one"   // a is the only member
	static = "three" // a, b and c list each other
	grown  = "grown" // a starts alone, and b and c join as learners, as with kubeadm
)

// A sequence is one test case. Its text has the form "three tls: kill a; wipe a; start a".
//
// Every action is valid in every state, although it may fail or have no effect. Any subsequence is therefore a test case too.
type sequence struct {
	form    string
	tls     bool
	actions []action
}

// An action is an entry of the table verbs, with the names of the machines to which it applies.
type action struct {
	verb     string
	machines []string
}

func (a action) String() string { return strings.Join(append([]string{a.verb}, a.machines...), " ") }

func (s sequence) String() string {
	var actions []string
	for _, a := range s.actions {
		actions = append(actions, a.String())
	}
	form := s.form
	if s.tls {
		form += " tls"
	}
	return form + ": " + strings.Join(actions, "; ")
}

// has reports whether one of the verbs occurs in s.
func (s sequence) has(verbs ...string) bool {
	return slices.ContainsFunc(s.actions, func(a action) bool { return slices.Contains(verbs, a.verb) })
}

// inWords returns one sentence for the initial cluster, and one for each action.
func (s sequence) inWords() []string {
	first := map[string]string{
		single: "Start a as the only member",
		static: "Start a, b and c as a new cluster",
		grown:  "Start a alone, and add b and c as kubeadm does",
	}[s.form]
	if s.tls {
		first += ", with TLS"
	}
	sentences := []string{first + "."}
	for _, a := range s.actions {
		text := strings.ReplaceAll(verbs[a.verb].words, "{all}", strings.Join(a.machines, ", "))
		for i, name := range a.machines {
			text = strings.ReplaceAll(text, fmt.Sprintf("{%d}", i+1), name)
		}
		sentences = append(sentences, text+".")
	}
	return sentences
}

// parseSequence is the inverse of sequence.String.
func parseSequence(text string) (s sequence, err error) {
	head, body, _ := strings.Cut(text, ":")
	s.form, s.tls = strings.CutSuffix(strings.TrimSpace(head), " tls")
	if !slices.Contains([]string{single, static, grown}, s.form) {
		return s, fmt.Errorf(`%q does not begin with "one", "three" or "grown", an optional "tls", and a colon`, text)
	}
	for part := range strings.SplitSeq(body, ";") {
		words := strings.Fields(part)
		if len(words) == 0 {
			continue
		}
		a := action{words[0], words[1:]}
		v, known := verbs[a.verb]
		unknownMachine := func(name string) bool { return !slices.Contains(machineNames, name) }
		if !known || !v.accepts(len(a.machines)) || slices.ContainsFunc(a.machines, unknownMachine) {
			return s, fmt.Errorf("%q is not an action: see the table in actions_test.go", a)
		}
		s.actions = append(s.actions, a)
	}
	return s, nil
}

// A generator chooses a few procedures, and performs them carelessly: it omits actions, and mixes the end of one procedure
// with the next. Independent actions would almost never complete a procedure such as the replacement of a member.
type generator struct {
	*rand.Rand
	members []string // the members that the cluster would have if all procedures had succeeded
}

func generate(seed uint64) sequence {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), members: []string{"a", "b", "c"}}
	s := sequence{form: g.pick(single, static, static, grown, grown), tls: g.chance(40)}
	if s.form == single {
		g.members = g.members[:1]
	}
	if g.chance(25) {
		s.actions = actions(g.pick("convert; wait", "convert; wait", "convert", "copy "+g.member()+"; convert; wait"))
	}
	for range 2 + g.IntN(3) {
		from := len(s.actions)
		for _, a := range actions(g.procedure()) {
			if !g.chance(8) {
				s.actions = append(s.actions, a)
			}
		}
		if from > 0 && from < len(s.actions) && s.actions[from-1].verb != "convert" && g.chance(30) {
			previous := s.actions[from-1]
			s.actions = append(slices.Delete(s.actions, from-1, from), previous)
		}
		if g.chance(60) {
			s.actions = append(s.actions, action{verb: "wait"})
		}
	}
	s.actions = slices.CompactFunc(s.actions, func(a, b action) bool { return a.verb == "wait" && b.verb == "wait" })
	return s
}

// actions parses a part of a sequence that this file has produced.
func actions(text string) []action {
	s, err := parseSequence(single + ":" + text)
	if err != nil {
		panic(err)
	}
	return s.actions
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) member() string { return g.pick(g.members...) }

// spare returns a machine that is not a member, if there is one.
func (g *generator) spare() string {
	spare := slices.DeleteFunc(slices.Clone(machineNames), func(name string) bool { return slices.Contains(g.members, name) })
	if len(spare) == 0 {
		return g.member()
	}
	return g.pick(spare...)
}

// some returns one or more members.
func (g *generator) some() []string {
	some := slices.Clone(g.members)
	g.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	return some[:1+g.IntN(len(some))]
}

func (g *generator) join(name string) {
	if !slices.Contains(g.members, name) {
		g.members = append(g.members, name)
	}
}

func (g *generator) leave(name string) {
	if len(g.members) > 1 {
		g.members = slices.DeleteFunc(g.members, func(member string) bool { return member == name })
	}
}

// each applies a verb to each of the machines.
func each(verb string, machines []string) string {
	return verb + " " + strings.Join(machines, "; "+verb+" ") + ";"
}

// procedure returns the text of a few related actions, in which M stands for a member and S for a spare machine.
func (g *generator) procedure() string {
	member := g.member()
	spare := g.spare()
	wipe := g.pick("wipe", "wipe-member")
	down := g.pick("stop", "kill", "kill", "freeze", "cut")
	var text string
	switch g.IntN(18) {
	case 0, 1:
		text = down + " M" + g.pick("", "; wait", "; wait; start M; heal")
	case 2:
		text = g.pick("lose M", "auth", "auth", "heal; "+each("start", g.members))
	case 3, 4:
		text = wipe + " M; start M"
	case 5:
		some := g.some()
		text = each(wipe, some) + each("start", some)
	case 6, 7:
		some := g.some()
		text = each("copy", some) + g.procedure() + "; wait;" + each("roll-back", some) + each("start", some)
	case 8, 9:
		g.join(spare)
		text = g.pick("add S; start S", "add-learner S; start S; wait; promote S", "start S; add S; start S")
	case 10:
		text = "remove M; " + g.pick(wipe, wipe, "kill") + " M; add M; start M"
	case 11:
		g.join(spare)
		g.leave(member)
		text = g.pick("remove M; add-as S M; start S; wait; kill S; start M", "remove M; add S; start S", "add S; start S; wait; remove M")
	case 12:
		g.leave(member)
		text = g.pick("remove M; wait; start M", "kill M; remove M; start M", "remove M; "+wipe+" M; start M")
	case 13:
		text = g.pick("update M; stop M; start M", "kill M; update M; start M", "update M; "+wipe+" M; start M")
	case 14:
		mistake := g.pick("wrong-name M "+g.pick(machineNames...), "wrong-token M", "wrong-address M", "wrong-state M")
		text = g.pick("", wipe+" M;") + mistake + "; wait"
	case 15:
		text = g.pick("second-cluster M", "second-cluster S", "kill M; impostor S M", "impostor S M") + "; wait"
	case 16:
		restored := g.members
		if g.chance(50) {
			restored = g.some()
		}
		text = "save;" + g.pick("", "wait;") + "restore " + strings.Join(restored, " ") + ";" + each("start", restored)
	case 17:
		text = g.pick("", "cut M; wait;", each("kill", g.members)) + "recover M; wait"
	}
	return strings.NewReplacer("M", member, "S", spare).Replace(text)
}
