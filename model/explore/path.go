package explore

import (
	"fmt"
	"slices"
	"strings"
)

// Counterexample describes a violation of a rule. Check is the name of the rule, and Text explains
// the violation. [Explorer.Path] returns the steps that lead to it.
type Counterexample struct {
	Check string
	Text  string
	last  uint32 // number of the global state before the violating step
	step  step
}

// Path returns a shortest sequence of steps from the initial state to the violation, as text, or
// nil if no violation has been found. Deliveries that only cause a reply are not listed, because
// the explorer performs them automatically.
func (e *Explorer) Path() []string {
	if e.found == nil {
		return nil
	}
	var numbers []uint32
	for k := e.found.last; k != 0; k = e.seen.parent(k) {
		numbers = append(numbers, k)
	}
	slices.Reverse(numbers)
	var lines []string
	w, to := &globalState{}, &globalState{}
	e.begin(w)
	for _, k := range numbers {
		lines = append(lines, e.findStep(w, to, e.seen.fingerprint(k)))
		w, to = to, w
	}
	return append(lines, e.describeStep(&e.found.step))
}

// findStep finds the step that leads from w to the global state with the given fingerprint. It
// stores that state in to and returns the description of the step.
func (e *Explorer) findStep(w, to *globalState, fingerprint hash) (line string) {
	e.each(w, func(s *step) bool {
		if e.follow(w, s, to) && to.fingerprint == fingerprint {
			line = e.describeStep(s)
			return false
		}
		return true
	})
	if line == "" {
		panic("explore: cannot reconstruct the path: no step leads from a state to its recorded successor")
	}
	return line
}

// Replay executes a sequence of steps, each of which must be worded exactly as by [Explorer.Path].
// It returns the first violation, or nil if there is none. It returns an error if a step is not
// enabled or exceeds the bounds.
func (e *Explorer) Replay(lines []string) (*Counterexample, error) {
	w, to := &globalState{}, &globalState{}
	e.begin(w)
	for n, line := range lines {
		s := e.find(w, line)
		if s == nil {
			return nil, fmt.Errorf("explore: step %d is not enabled: %s", n+1, line)
		}
		if !e.follow(w, s, to) {
			return nil, fmt.Errorf("explore: step %d exceeds the bounds: %s", n+1, line)
		}
		if bad := e.check(s, to); bad != nil {
			return &Counterexample{Check: bad.check, Text: bad.text}, nil
		}
		e.oracle.follow()
		w, to = to, w
	}
	return nil, nil
}

func (e *Explorer) find(w *globalState, line string) (found *step) {
	e.each(w, func(s *step) bool {
		if e.describeStep(s) != line {
			return true
		}
		found = &step{s.seat, s.in, s.index, s.message, s.t}
		return false
	})
	return found
}

// PathText formats the counterexample as a file that [ReadPath] can parse. If injectedBug is not
// empty, it is recorded as the bug that the path requires. PathText must be called only after a
// violation has been found.
func (e *Explorer) PathText(injectedBug string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Counterexample from arakoon-sim explore. Messages may arrive in any order and more than once.\nbounds %v\n", e.bounds)
	if injectedBug != "" {
		fmt.Fprintf(&b, "inject %s\n", injectedBug)
	}
	fmt.Fprintf(&b, "check %s\nfailure %s\n", e.found.Check, strings.ReplaceAll(e.found.Text, "\n", "\n# "))
	for n, line := range e.Path() {
		fmt.Fprintf(&b, "%3d. %s\n", n+1, line)
	}
	return b.String()
}

// PathFile is the parsed content of a counterexample file.
type PathFile struct {
	Bounds      Bounds
	InjectedBug string
	Steps       []string
}

// ReadPath parses a counterexample file, which may have been written by [Explorer.PathText] or by
// hand.
func ReadPath(text string) (PathFile, error) {
	f := PathFile{Bounds: DefaultBounds()}
	for n, line := range strings.Split(text, "\n") {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		var err error
		switch {
		case word == "" || word[0] == '#' || word == "check" || word == "failure":
		case word == "bounds":
			f.Bounds, err = ParseBounds(f.Bounds, rest)
		case word == "inject":
			f.InjectedBug = rest
		case strings.HasSuffix(word, "."):
			f.Steps = append(f.Steps, rest)
		default:
			err = fmt.Errorf("explore: unrecognized line: %s", line)
		}
		if err != nil {
			return f, fmt.Errorf("line %d: %w", n+1, err)
		}
	}
	return f, nil
}
