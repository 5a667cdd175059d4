package main

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// outcome is the parsed result of one run of TLC.
type outcome struct {
	End      ending
	Property string // name of the violated property, if any
	States   int64  // number of distinct states found
	Depth    int    // depth of the state graph, or number of states in the counterexample
	Trace    []string
	Error    string // TLC's error message if it could not check the model
	Refused  string // the action of the proved module that a tie found disabled, if any
}

// ending classifies the way in which a run of TLC ended.
type ending string

const (
	endUnknown  ending = "unfinished"
	endHolds    ending = "holds"
	endViolated ending = "violated"
	endSampled  ending = "sampled"
	endError    ending = "error"
)

// TLC message codes. With the -tool option, TLC wraps each message in marker lines that contain its
// code. The text of the messages used here has been stable for years.
const (
	msgInvariantAtStart = 2107
	msgInvariant        = 2110
	msgActionProperty   = 2112
	msgTemporal         = 2116
	msgAssumption       = 2104
	msgDeadlock         = 2114
	msgHolds            = 2193
	msgDepth            = 2194
	msgStats            = 2199
	msgState            = 2217
	msgStuttering       = 2218
	msgSimulated        = 2209
)

var (
	startOfMessage = regexp.MustCompile(`^@!@!@STARTMSG (\d+):(\d+) @!@!@$`)
	invariantName  = regexp.MustCompile(`Invariant (\w+) is violated`)
	actionName     = regexp.MustCompile(`Action property (\w+) is violated`)
	distinctStates = regexp.MustCompile(`(\d+) distinct states found`)
	graphDepth     = regexp.MustCompile(`state graph search is (\d+)`)
	refusedAction  = regexp.MustCompile(`^"Refused: (.*)"`)
	actionOfState  = regexp.MustCompile(`^(\d+): <(\w+)`)
)

// parseOutput parses the output of "tlc2.TLC -tool".
func parseOutput(r io.Reader) (outcome, error) {
	o := outcome{End: endUnknown}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 16<<20)
	number, severity := 0, 0
	var body []string
	for lines.Scan() {
		line := lines.Text()
		if m := startOfMessage.FindStringSubmatch(line); m != nil {
			number, _ = strconv.Atoi(m[1])
			severity, _ = strconv.Atoi(m[2])
			body = body[:0]
			continue
		}
		if action := submatch(refusedAction, line); action != "" {
			o.Refused = strings.ReplaceAll(action, `\"`, `"`)
		}
		if strings.HasPrefix(line, "@!@!@ENDMSG") {
			o.message(number, severity, strings.Join(body, "\n"))
			continue
		}
		body = append(body, line)
	}
	return o, lines.Err()
}

// errorSeverity is the severity level that TLC assigns to error messages.
const errorSeverity = 1

func (o *outcome) message(number, severity int, text string) {
	switch number {
	case msgHolds:
		o.End = endHolds
	case msgSimulated:
		o.End = endSampled
	case msgInvariant, msgInvariantAtStart:
		o.violated(submatch(invariantName, text))
	case msgActionProperty:
		o.violated(submatch(actionName, text))
	case msgTemporal:
		o.violated("temporal")
	case msgAssumption:
		o.violated("ASSUME")
	case msgDeadlock:
		o.violated("deadlock")
	case msgStats:
		o.States, _ = strconv.ParseInt(submatch(distinctStates, text), 10, 64)
	case msgDepth:
		if o.End == endHolds {
			o.Depth, _ = strconv.Atoi(submatch(graphDepth, text))
		}
	case msgState, msgStuttering:
		o.state(text)
	default:
		// Record only an error that precedes the verdict. Errors after a violation merely describe
		// that violation.
		if severity == errorSeverity && o.End == endUnknown {
			o.End = endError
			o.Error = text
		}
	}
}

func (o *outcome) violated(property string) {
	if o.End == endViolated {
		return
	}
	o.End = endViolated
	o.Property = property
	o.Error = ""
}

// state records the action that led to one state of the counterexample.
func (o *outcome) state(text string) {
	if m := actionOfState.FindStringSubmatch(text); m != nil {
		o.Depth++
		o.Trace = append(o.Trace, m[2])
	}
}

func submatch(re *regexp.Regexp, text string) string {
	if m := re.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// mismatch describes how outcome o differs from the expected result of model m. It returns "" if
// they match.
func mismatch(m model, o outcome) string {
	wanted := map[expectation]ending{expectHolds: endHolds, expectRefuted: endViolated,
		expectReached: endViolated, expectSampled: endSampled}[m.Expect]
	property := o.Property
	if property == "" {
		property = "-"
	}
	switch {
	case o.End == endError:
		return "TLC: " + o.Error
	case o.End != wanted && wanted == endViolated:
		return fmt.Sprintf("expected %s to be %s, but TLC reported: %s", m.Property, m.Expect, o.End)
	case o.End != wanted:
		return fmt.Sprintf("expected the result %q, but TLC reported: %s %s", wanted, o.End, property)
	case property != m.Property:
		return fmt.Sprintf("%s was violated, but a violation of %s was expected", property, m.Property)
	case m.Expect == expectSampled:
		return ""
	case o.States != m.States && m.States != 0:
		return fmt.Sprintf("found %d distinct states, expected %d. Next: find out why the number changed, then update models.txt", o.States, m.States)
	case o.Depth != m.Depth && m.Depth != 0:
		return fmt.Sprintf("found depth %d, expected %d", o.Depth, m.Depth)
	}
	return ""
}
