//go:build solvers

package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/tools/internal/tlc"
	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/smt"
	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// TestTranslationAgreesWithTLCOnEveryStep compares all steps from all states of a module that uses
// every construct of the subset. It also compares the quantifiers and sorts of the unbounded
// translation, which are the ones that the proof uses.
func TestTranslationAgreesWithTLCOnEveryStep(t *testing.T) {
	c := newComparison(t, "testdata/Constructs.tla", 2, 3)
	c.samples = []sample{{action: c.module.Init}}
	for _, state := range c.allValues(c.module.Variables) {
		c.samples = append(c.samples, sample{state: state})
		for _, a := range c.module.Actions {
			for _, arguments := range c.allValues(a.Parameters) {
				c.samples = append(c.samples, sample{state, a, arguments})
			}
		}
	}
	want := c.askTLC()
	c.requireAgreement(want, c.instance)
	c.requireAgreement(want, nil)
}

// TestTranslationAgreesWithTLCOnTheProvedModule compares states of TLogProof that are close to the
// point at which a guard or a property changes its value. Random states would violate nearly all.
func TestTranslationAgreesWithTLCOnTheProvedModule(t *testing.T) {
	decisive := map[string]bool{}
	for _, size := range [][2]int{{2, 3}, {3, 3}} {
		c := newComparison(t, filepath.Join("..", "..", "..", modulePath), size[0], size[1])
		c.samples = []sample{{action: c.module.Init}}
		for _, a := range c.module.Actions {
			var guards []*subset.Expr
			for _, g := range a.Guards {
				guards = append(guards, g.Formula)
			}
			for k, found := range c.addBorderline(a, guards) {
				name := a.Name + "/" + a.Guards[k].Names[0]
				decisive[name] = decisive[name] || found
			}
		}
		for _, p := range c.properties {
			found := c.addBorderline(nil, []*subset.Expr{p.Formula})
			decisive[p.Name] = decisive[p.Name] || found[0]
		}
		c.requireAgreement(c.askTLC(), c.instance)
	}
	for name, found := range decisive {
		if !found {
			t.Errorf("no pair of samples differs in %s alone. Next: add an instance to this test", name)
		}
	}
}

// A sample is a step from a state. If action is nil, it stands for the values of all properties in
// the state. Init has no state.
type sample struct {
	state     []cell
	action    *subset.Action
	arguments []cell
}

// A comparison evaluates samples with TLC and with Z3. The result of a sample is a list of numbers
// and Booleans: the properties, the cells of the next state, or nothing if the action is disabled.
type comparison struct {
	t          *testing.T
	path       string
	module     *subset.Module
	properties []*subset.Property
	instance   smt.Instance
	size       int // size of each sort other than Node
	z3         solver
	random     *rand.Rand
	constants  []cell
	samples    []sample
}

// newComparison reads a module, and selects random constants that satisfy its assumptions.
func newComparison(t *testing.T, path string, nodes, size int) *comparison {
	m, err := readModule(path)
	require.NoError(t, err)
	c := &comparison{t: t, path: path, module: m, properties: slices.Concat(m.Invariants, m.Theorems),
		instance: instanceOf(m, nodes, size), size: size, z3: requireZ3(t), random: rand.New(rand.NewPCG(uint64(nodes), uint64(size)))}
	s, env := start(m, c.instance)
	preferred := c.randomCells(m.Constants)
	for k, constant := range preferred {
		if constant.symbol.Type.Kind == subset.Natural {
			preferred[k].value = "1" // A limit of 1 can be both met and exceeded in a small instance.
		}
	}
	c.constants = c.nearest(s, env, preferred)
	require.NotNil(t, c.constants)
	return c
}

func (c *comparison) valuesOf(of cell) []string {
	_, result := of.symbol.Type.Signature()
	if result.Kind == subset.Boolean {
		return []string{"false", "true"}
	}
	var values []string
	for value := range c.instance.Size(result) {
		values = append(values, strconv.Itoa(value))
	}
	return values
}

func (c *comparison) randomCells(symbols []*subset.Symbol) []cell {
	cells := cellsOf(c.instance, symbols)
	for k := range cells {
		values := c.valuesOf(cells[k])
		cells[k].value = values[c.random.IntN(len(values))]
	}
	return cells
}

// allValues returns all combinations of values of the symbols.
func (c *comparison) allValues(symbols []*subset.Symbol) [][]cell {
	all := [][]cell{nil}
	for _, next := range cellsOf(c.instance, symbols) {
		var longer [][]cell
		for _, cells := range all {
			for _, next.value = range c.valuesOf(next) {
				longer = append(longer, append(slices.Clone(cells), next))
			}
		}
		all = longer
	}
	return all
}

// nearest returns values that satisfy the script and keep as many of the preferred values as
// possible, or nil if the script is unsatisfiable.
func (c *comparison) nearest(s *smt.Script, env smt.Env, preferred []cell) []cell {
	script := s.String()
	var terms []string
	for _, p := range preferred {
		terms = append(terms, p.term(env))
		script += "(assert-soft (= " + p.term(env) + " " + p.value + "))\n"
	}
	result, values, err := c.z3.check(c.t.Context(), finiteOptions+script, terms)
	require.NoError(c.t, err)
	if result != sat {
		return nil
	}
	cells := slices.Clone(preferred)
	for k := range cells {
		cells[k].value = values[k]
	}
	return cells
}

// addBorderline adds a sample in which all formulas hold. For each formula, it then adds a similar
// sample in which only that formula is false, and reports whether there is one.
func (c *comparison) addBorderline(a *subset.Action, formulas []*subset.Expr) (found []bool) {
	symbols := c.module.Variables
	if a != nil {
		symbols = slices.Concat(symbols, a.Parameters)
	}
	add := func(near []cell, falsified int) []cell {
		s := smt.New(c.instance)
		env := s.Declare(nil, slices.Concat(c.module.Constants, symbols))
		for _, constant := range c.constants {
			s.Assert(smt.Call("=", constant.term(env), constant.value))
		}
		for k, f := range formulas {
			s.Assert(smt.Call("=", s.Term(env, f), strconv.FormatBool(k != falsified)))
		}
		cells := c.nearest(s, env, near)
		if cells != nil {
			state := len(cellsOf(c.instance, c.module.Variables))
			c.samples = append(c.samples, sample{cells[:state], a, cells[state:]})
		}
		return cells
	}
	satisfying := add(c.randomCells(symbols), -1)
	for k := range formulas {
		found = append(found, satisfying != nil && add(satisfying, k) != nil)
	}
	return found
}

// literals returns the value of each symbol of the cells in the notation of TLA+.
func (c *comparison) literals(cells []cell) (all []string) {
	var literal func(t *subset.Type) string
	literal = func(t *subset.Type) string {
		var parts []string
		if t.Kind == subset.Function {
			for key := range c.instance.Size(t.Key) {
				parts = append(parts, fmt.Sprintf("%d :> %s", key, literal(t.Elem)))
			}
			return "(" + strings.Join(parts, " @@ ") + ")"
		}
		if t.Kind == subset.NodeSets {
			for set := range c.instance.Size(t.Elem) {
				if literal(&subset.Type{Kind: subset.Boolean}) == "TRUE" {
					parts = append(parts, formatValue(t.Elem, strconv.Itoa(set)))
				}
			}
			return strings.ReplaceAll("{"+strings.Join(parts, ", ")+"}", "n", "")
		}
		value := cells[0].value
		cells = cells[1:]
		return strings.ReplaceAll(formatValue(t, value), "n", "") // In TLC, the nodes are numbers.
	}
	for len(cells) > 0 {
		all = append(all, literal(cells[0].symbol.Type))
	}
	return all
}

// samplesModule has one initial state for each sample, and one step for each sample with an action.
// It refers to the definitions of the compared module by name, so TLC reads their original text.
const samplesModule = `---- MODULE Samples ----
EXTENDS %s, TLC
VARIABLES sampleNumber, sampleAction, sampleArguments
%s
SampleData == <<
%s>>
SampleInit == \E sampleK \in DOMAIN SampleData : LET sampleRow == SampleData[sampleK] IN
  /\ sampleNumber = sampleK /\ sampleAction = sampleRow[1] /\ sampleArguments = sampleRow[2]
  /\ IF sampleAction = "Init" THEN Init ELSE %s
SampleNext ==
  /\ sampleAction' = "done" /\ UNCHANGED <<sampleNumber, sampleArguments>>
  /\ %s
SampleReport ==
  /\ sampleAction = "" => PrintT(ToString(<<"sample", sampleNumber, %s>>))
  /\ sampleAction \in {"Init", "done"} => PrintT(ToString(<<"sample", sampleNumber, %s>>))
====
`

// tlcFiles returns the text of module Samples and of its configuration.
func (c *comparison) tlcFiles() (module, config string) {
	config = "INIT SampleInit\nNEXT SampleNext\nINVARIANT SampleReport\nCHECK_DEADLOCK FALSE\nCONSTANTS\n"
	var definitions string
	for _, sort := range c.module.Sorts {
		definitions += fmt.Sprintf("Sample%s == 0..%d\n", sort.Name, c.instance.Size(sort)-1)
		config += fmt.Sprintf("%[1]s <- Sample%[1]s\n", sort.Name)
	}
	for k, value := range c.literals(c.constants) {
		definitions += fmt.Sprintf("Sample%s == %s\n", c.module.Constants[k].Name, value)
		config += fmt.Sprintf("%[1]s <- Sample%[1]s\n", c.module.Constants[k].Name)
	}
	var rows, assignments, steps, properties, cells []string
	for _, s := range c.samples {
		rows = append(rows, c.row(s))
	}
	for k, v := range c.module.Variables {
		assignments = append(assignments, fmt.Sprintf("%s = sampleRow[3][%d]", v.Name, k+1))
	}
	for _, a := range c.module.Actions {
		var arguments []string
		for k := range a.Parameters {
			arguments = append(arguments, fmt.Sprintf("sampleArguments[%d]", k+1))
		}
		call := strings.TrimSuffix(a.Name+"("+strings.Join(arguments, ", ")+")", "()")
		steps = append(steps, fmt.Sprintf(`(sampleAction = %q /\ %s)`, a.Name, call))
	}
	for _, p := range c.properties {
		properties = append(properties, p.Name)
	}
	for _, v := range cellsOf(c.instance, c.module.Variables) {
		name := v.symbol.Name
		for _, key := range v.keys {
			name += fmt.Sprintf("[%d]", key)
		}
		cells = append(cells, name)
	}
	return fmt.Sprintf(samplesModule, c.module.Name, definitions, strings.Join(rows, ",\n"), strings.Join(assignments, ` /\ `),
		strings.Join(steps, ` \/ `), strings.Join(properties, ", "), strings.Join(cells, ", ")), config
}

// row returns the action, the arguments and the state of the sample as a tuple of TLA+.
func (c *comparison) row(s sample) string {
	var name string
	if s.action != nil {
		name = s.action.Name
	}
	return fmt.Sprintf("<<%q, <<%s>>, <<%s>>>>", name, strings.Join(c.literals(s.arguments), ", "), strings.Join(c.literals(s.state), ", "))
}

var sampleLine = regexp.MustCompile(`(?m)^"<<\\"sample\\", (\d+), (.*)>>"$`)

// askTLC returns the result of each sample according to TLC.
func (c *comparison) askTLC() [][]string {
	java, err := tlc.FindJava()
	require.NoError(c.t, err)
	jar, err := tlc.FindJar(c.t.Context())
	require.NoError(c.t, err)
	jar, err = filepath.Abs(jar)
	require.NoError(c.t, err)
	original, err := os.ReadFile(c.path)
	require.NoError(c.t, err)
	module, config := c.tlcFiles()
	dir := c.t.TempDir()
	for name, text := range map[string]string{filepath.Base(c.path): string(original), "Samples.tla": module, "Samples.cfg": config} {
		require.NoError(c.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	cmd := exec.CommandContext(c.t.Context(), java, "-Xss16m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir="+dir,
		"-cp", jar, "tlc2.TLC", "-workers", "1", "-nowarning", "Samples.tla")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(c.t, err, "%.3000s", strings.TrimSpace(regexp.MustCompile(`\n+`).ReplaceAllString(sampleLine.ReplaceAllString(string(out), ""), "\n")))
	results := make([][]string, len(c.samples))
	for _, line := range sampleLine.FindAllStringSubmatch(string(out), -1) {
		number, err := strconv.Atoi(line[1])
		require.NoError(c.t, err)
		require.Nil(c.t, results[number-1], "TLC has found two successors for %s", c.row(c.samples[number-1]))
		results[number-1] = strings.Split(strings.ToLower(line[2]), ", ")
	}
	return results
}

// requireAgreement compares the translation with the results of TLC. If instance is nil, it uses the
// unbounded translation.
func (c *comparison) requireAgreement(want [][]string, instance smt.Instance) {
	var enabled, disabled int
	for _, a := range slices.Concat([]*subset.Action{nil, c.module.Init}, c.module.Actions) {
		var numbers []int
		for k, s := range c.samples {
			if s.action == a {
				numbers = append(numbers, k)
			}
		}
		names, results := c.askZ3(instance, a, numbers)
		for k, got := range results {
			row := c.row(c.samples[numbers[k]])
			expected := want[numbers[k]]
			require.Equal(c.t, expected != nil, got != nil, "whether the action is enabled (expected: TLC) in %s", row)
			for j := range expected {
				require.Equal(c.t, expected[j], got[j], "%s (expected: TLC) in %s", names[j], row)
			}
			if got == nil {
				disabled++
			} else if a != nil {
				enabled++
			}
		}
	}
	c.t.Logf("instance=%v unbounded=%t states=%d steps=%d disabled=%d", c.instance, instance == nil, len(c.samples)-enabled-disabled, enabled, disabled)
}

// askZ3 returns the results of the numbered samples, which have the action a, and a name for each
// element of a result.
func (c *comparison) askZ3(instance smt.Instance, a *subset.Action, numbers []int) (names []string, results [][]string) {
	s, env := start(c.module, instance)
	var outputs []*subset.Symbol
	var formulas []string
	if a == nil {
		for _, p := range c.properties {
			outputs = append(outputs, &subset.Symbol{Name: p.Name, Type: p.Formula.Type})
			formulas = append(formulas, s.Term(env, p.Formula))
		}
	} else {
		env = s.Declare(env, a.Parameters)
		outputs = []*subset.Symbol{{Name: "enabled", Type: &subset.Type{Kind: subset.Boolean}}}
		formulas = []string{s.Enabled(env, a)}
		after := s.Apply(env, a)
		for _, v := range cellsOf(c.instance, c.module.Variables) {
			_, result := v.symbol.Type.Signature()
			outputs = append(outputs, &subset.Symbol{Name: v.symbol.Name, Type: result})
			term, _ := smtCell(instance, after, v)
			formulas = append(formulas, term)
			names = append(names, strings.TrimSuffix(v.String(), " = "))
		}
	}
	// Z3 does not evaluate quantifiers in a model, so each formula is equated with a constant.
	env = s.Declare(env, outputs)
	var terms []string
	for k, output := range outputs {
		s.Assert(smt.Call("=", env[output], formulas[k]))
		terms = append(terms, env[output])
		if a == nil {
			names = append(names, output.Name)
		}
	}
	var script strings.Builder
	script.WriteString(c.bounded(s.String()))
	for _, k := range numbers {
		script.WriteString("(push)\n")
		for _, known := range slices.Concat(c.constants, c.samples[k].state, c.samples[k].arguments) {
			term, value := smtCell(instance, env, known)
			fmt.Fprintf(&script, "(assert (= %s %s))\n", term, value)
		}
		fmt.Fprintf(&script, "(check-sat)\n(get-value (%s))\n(pop)\n", strings.Join(terms, " "))
	}
	cmd := exec.CommandContext(c.t.Context(), c.z3[0], c.z3[1:]...)
	cmd.Stdin = strings.NewReader(script.String())
	out, err := cmd.CombinedOutput()
	require.NoError(c.t, err, "%.2000s", out)
	require.NotContains(c.t, string(out), unknown)
	values := modelValue.FindAllStringSubmatch(string(out), -1)
	require.Len(c.t, values, len(numbers)*len(terms))
	for chunk := range slices.Chunk(values, len(terms)) {
		var result []string
		for _, value := range chunk {
			result = append(result, value[1])
		}
		switch {
		case a == nil:
		case result[0] == "true":
			result = result[1:]
		default:
			result = nil
		}
		results = append(results, result)
	}
	return names, results
}

var modelValue = regexp.MustCompile(`\(\w+\.\d+ (\w+)\)`)

// smtCell returns the term and the value of a cell. If instance is nil, it uses the names that
// bounded gives to nodes and to sets of nodes.
func smtCell(instance smt.Instance, env smt.Env, of cell) (term, value string) {
	name := func(t *subset.Type, value string) string {
		if instance != nil {
			return value
		}
		return map[subset.Kind]string{subset.Node: "node", subset.NodeSet: "set"}[t.Kind] + value
	}
	types, result := of.symbol.Type.Signature()
	var keys []string
	for k, key := range of.keys {
		keys = append(keys, name(types[k], strconv.Itoa(key)))
	}
	return smt.Call(env[of.symbol], keys...), name(result, of.value)
}

var naturalVariable = regexp.MustCompile(`\(<= 0 (x\.\d+)\)`)

// bounded restricts an unbounded script to the instance, but keeps its quantifiers. It enumerates the
// nodes and their sets, and adds an upper bound wherever a bound variable has the lower bound 0.
func (c *comparison) bounded(script string) string {
	if !strings.Contains(script, "(declare-sort ") {
		return script
	}
	var nodes, sets, members string
	for node := range c.instance["Node"] {
		nodes += fmt.Sprintf("(node%d)", node)
	}
	for set := range 1 << c.instance["Node"] {
		sets += fmt.Sprintf("(set%d)", set)
		for node := range c.instance["Node"] {
			members += fmt.Sprintf("(assert (= (member node%d set%d) %t))\n", node, set, set>>node&1 != 0)
		}
	}
	script = strings.Replace(script, "(declare-sort Node 0)", "(declare-datatype Node ("+nodes+"))", 1)
	script = strings.Replace(script, "(declare-sort NodeSet 0)", "(declare-datatype NodeSet ("+sets+"))", 1)
	return naturalVariable.ReplaceAllString(script, fmt.Sprintf("(and $0 (< $1 %d))", c.size)) + members
}
