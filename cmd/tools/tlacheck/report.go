package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// report prints each result as it arrives, followed by a summary.
type report struct {
	out            io.Writer
	json           bool
	measure        bool // print results in the format of models.txt
	passed, failed int
}

// jsonResult is the format of one line of output with --output json.
type jsonResult struct {
	Model    string   `json:"model"`
	Passed   bool     `json:"passed"`
	Expect   string   `json:"expect"`
	End      string   `json:"end"`
	Property string   `json:"property,omitempty"`
	States   int64    `json:"states"`
	Depth    int      `json:"depth"`
	Seconds  float64  `json:"seconds"`
	CPU      float64  `json:"cpu_seconds"`
	Fault    string   `json:"fault,omitempty"`
	Wrong    string   `json:"wrong,omitempty"`
	Trace    []string `json:"trace,omitempty"`
}

func (p *report) add(r result) {
	if r.Failure == "" {
		p.passed++
	} else {
		p.failed++
	}
	switch {
	case p.json:
		p.encode(jsonResult{Model: r.Name, Passed: r.Failure == "", Expect: string(r.Expect), End: string(r.Outcome.End),
			Property: r.Outcome.Property, States: r.Outcome.States, Depth: r.Outcome.Depth,
			Seconds: r.Took.Seconds(), CPU: r.CPU.Seconds(), Fault: strings.TrimPrefix(r.Fault, "-"), Wrong: r.Failure, Trace: r.Outcome.Trace})
	case p.measure && r.Outcome.End != endUnknown && r.Outcome.End != endError:
		fmt.Fprintln(p.out, measured(r))
	default:
		fmt.Fprintln(p.out, text(r))
	}
}

// text formats a result as one line. For a failed model, it appends the reason and the
// counterexample on further lines.
func text(r result) string {
	verdict := "ok    "
	if r.Failure != "" {
		verdict = "FAILED"
	}
	what := string(r.Expect)
	if r.Property != "-" {
		what += " " + r.Property
	}
	line := fmt.Sprintf("%s %-55s %-34s states=%d depth=%d seconds=%.1f cpu=%.1f", verdict, r.Name, what,
		r.Outcome.States, r.Outcome.Depth, r.Took.Seconds(), r.CPU.Seconds())
	if r.Outcome.Refused != "" {
		line += " refused=" + r.Outcome.Refused
	}
	if r.Failure == "" {
		return line
	}
	line += "\n  " + strings.ReplaceAll(r.Failure, "\n", "\n  ")
	if len(r.Outcome.Trace) > 0 {
		line += "\n  counterexample: " + strings.Join(r.Outcome.Trace, " ")
	}
	return line
}

// measured returns the model's line for models.txt, updated with the measured values.
func measured(r result) string {
	m := r.model
	if m.Expect != expectSampled {
		m.States = r.Outcome.States
		m.Depth = r.Outcome.Depth
	}
	if r.Outcome.Property != "" {
		m.Property = r.Outcome.Property
	}
	m.Seconds = int((r.CPU + time.Second - 1) / time.Second)
	return m.line()
}

// sum prints the final summary line.
func (p *report) sum(took time.Duration) {
	if p.json {
		p.encode(struct {
			Models  int     `json:"models"`
			Passed  int     `json:"passed"`
			Failed  int     `json:"failed"`
			Seconds float64 `json:"seconds"`
		}{p.passed + p.failed, p.passed, p.failed, took.Seconds()})
		return
	}
	fmt.Fprintf(p.out, "models=%d passed=%d failed=%d seconds=%.0f\n", p.passed+p.failed, p.passed, p.failed, took.Seconds())
}

func (p *report) encode(v any) {
	// Write errors are ignored, because the process that reads the output reports its own failure.
	_ = json.NewEncoder(p.out).Encode(v)
}
