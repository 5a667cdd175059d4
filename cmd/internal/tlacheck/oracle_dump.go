package main

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/openvstorage/arakoon-go/model/spec"
)

// fingerprint is a hash of the canonical text of a state.
type fingerprint [16]byte

type transition struct {
	from   fingerprint
	action string
	to     fingerprint
}

// graph is a state graph without stuttering steps, that is, without transitions from a state to
// itself.
type graph struct {
	states map[fingerprint]bool
	edges  map[transition]bool
}

func newGraph() graph { return graph{map[fingerprint]bool{}, map[transition]bool{}} }

func fingerprintOf(value func(name string) (string, error)) (fingerprint, error) {
	h := sha256.New()
	for _, name := range spec.Variables {
		v, err := value(name)
		if err != nil {
			return fingerprint{}, fmt.Errorf("%s: %w", name, err)
		}
		fmt.Fprintf(h, "%s=%s\n", name, v)
	}
	return fingerprint(h.Sum(nil)[:16]), nil
}

var (
	nodeLine = regexp.MustCompile(`^(-?\d+) \[label="(.*?)"(?:,[a-z]+ ?= ?[a-z]+)*\];?$`)
	edgeLine = regexp.MustCompile(`^(-?\d+) -> (-?\d+) \[label="(\w+)"`)
)

// readDump parses a state graph that TLC wrote with the option -dump dot,actionlabels.
func readDump(r io.Reader) (graph, error) {
	g := newGraph()
	names := map[string]fingerprint{}
	type edge struct{ from, action, to string }
	var edges []edge
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		if m := edgeLine.FindStringSubmatch(line); m != nil {
			edges = append(edges, edge{m[1], m[3], m[2]})
			continue
		}
		m := nodeLine.FindStringSubmatch(strings.ReplaceAll(line, `\"`, "'"))
		if m == nil {
			continue // layout directive
		}
		p, err := stateOf(m[2])
		if err != nil {
			return g, err
		}
		names[m[1]] = p
		g.states[p] = true
	}
	for _, e := range edges {
		if names[e.from] != names[e.to] {
			g.edges[transition{names[e.from], e.action, names[e.to]}] = true
		}
	}
	return g, lines.Err()
}

// stateOf returns the fingerprint of the state in a DOT node label. The label consists of escaped
// lines of the form "/\\ variable = value".
func stateOf(label string) (fingerprint, error) {
	text := strings.NewReplacer(`\n`, "\n", `\\`, `\`, "'", `"`).Replace(label)
	values := map[string]string{}
	for _, part := range strings.Split("\n"+text, "\n/\\ ")[1:] {
		name, value, _ := strings.Cut(part, " = ")
		values[name] = value
	}
	return fingerprintOf(func(name string) (string, error) { return canonical(values[name]) })
}

// walk enumerates the states of m using model/spec. It returns the graph in the same form as
// readDump, together with its statistics.
func walk(m *spec.Model) (graph, spec.Graph, error) {
	g := newGraph()
	var prints []fingerprint
	var failed error
	note := func(s *spec.State) fingerprint {
		v := s.TLA()
		p, err := fingerprintOf(func(name string) (string, error) { return v[name], nil })
		if err != nil {
			failed = err
		}
		g.states[p] = true
		return p
	}
	prints = append(prints, note(spec.Init(&m.Config)))
	found := spec.Enumerate(&m.Config, 0, 0, func(from int, act *spec.Action, to int, after *spec.State) {
		if to == len(prints) {
			prints = append(prints, note(after))
		}
		g.edges[transition{prints[from], labelOf(act), prints[to]}] = true
	})
	return g, found, failed
}

// labels maps an action to the edge label that TLC uses for it, if that differs from the action's
// name. TLC labels an action "Next" if the next-state relation quantifies it over a set of
// messages.
var labels = map[*spec.Action]string{spec.BecomeMaster: "BecomeMasterBy", spec.Promise: "Next", spec.Accept: "Next",
	spec.LearnCommit: "Next", spec.LeaseGrant: "Next"}

func labelOf(act *spec.Action) string {
	if label := labels[act]; label != "" {
		return label
	}
	return act.Name
}
