package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime/debug"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// commit returns the revision that this binary was built from.
func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	revision, dirty := "unknown", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			revision = s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+"
		}
	}
	return revision + dirty
}

// printFailure prints what a run failed of: the check, one sentence about what happened, and
// one about why it matters.
func printFailure(w io.Writer, run string, f *cluster.Failure) {
	fmt.Fprintf(w, "FAILED  %s  %s  virtual time %s s  commit %s\n", f.Check, run, seconds(f.At), commit())
	for line := range strings.Lines(f.Text + "\n" + explainCheck(f.Check)) {
		fmt.Fprintf(w, "  %s\n", strings.TrimSuffix(line, "\n"))
	}
}

// hint is a file to look at or a command to type, and what it shows.
type hint struct{ what, shows string }

// printHints prints them below a failure, side by side.
func printHints(w io.Writer, hints ...hint) {
	width := 0
	for _, h := range hints {
		width = max(width, len(h.what))
	}
	fmt.Fprintln(w)
	for _, h := range hints {
		fmt.Fprintf(w, "  %-*s  %s\n", width, h.what, h.shows)
	}
}

// exitFor returns the exit code of a failure; nil for none.
func exitFor(f *cluster.Failure) error {
	switch {
	case f == nil:
		return nil
	case f.Check == "liveness" || f.Check == checkHung:
		return exitError(exitLiveness)
	case f.Check == "deterministic":
		return exitError(exitDeterminism)
	default:
		return exitError(exitSafety)
	}
}

// outcome is a run as JSON.
type outcome struct {
	Run       string            `json:"run"`
	Seed      uint64            `json:"seed"`
	Options   string            `json:"options"`
	Check     string            `json:"check,omitempty"`
	At        string            `json:"at,omitempty"`
	Text      string            `json:"text,omitempty"`
	Hash      string            `json:"hash"`
	Virtual   string            `json:"virtual_seconds"`
	Decisions int               `json:"decisions"`
	Stats     cluster.Stats     `json:"stats"`
	Faults    map[string]uint64 `json:"faults"`
	Replay    string            `json:"replay"`
	Page      string            `json:"page,omitempty"` // files that show a failure
	Schedule  string            `json:"schedule,omitempty"`
	Commit    string            `json:"commit"`
}

// outcomeOf returns what became of a run; name is what stands behind a verb to have it again.
func outcomeOf(r *cluster.Result, name string) outcome {
	run, _, _ := strings.Cut(name, " ")
	o := outcome{Run: run, Seed: r.Seed, Options: r.Options.String(), Hash: fmt.Sprintf("%016x", r.Hash), Virtual: seconds(r.Virtual),
		Decisions: len(r.Decisions), Stats: r.Stats, Faults: map[string]uint64{}, Replay: program + " replay " + name, Commit: commit()}
	for _, f := range config.Faults() {
		if r.Faults[f] > 0 {
			o.Faults[f.String()] = r.Faults[f]
		}
	}
	if r.Failure != nil {
		o.Check, o.At, o.Text = r.Failure.Check, seconds(r.Failure.At), r.Failure.Text
	}
	return o
}

func seconds(ns int64) string { return fmt.Sprintf("%d.%03d", ns/1e9, ns%1e9/1e6) }

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// faultList prints how often each class was injected, rarest first of all those
// at zero.
func faultList(c *config.FaultCounts) (text string, missing []string) {
	for _, f := range config.Faults() {
		text += fmt.Sprintf(" %s=%d", f, c[f])
		if c[f] == 0 {
			missing = append(missing, f.String())
		}
	}
	return text, missing
}
