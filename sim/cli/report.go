package cli

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// commitDigits is the length to which commit hashes are abbreviated.
const commitDigits = 12

// commit returns the revision that this binary was built from.
func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	revision, dirty := "unknown", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= commitDigits:
			revision = s.Value[:commitDigits]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+"
		}
	}
	return revision + dirty
}

// binaryHash returns a hash of this executable if commit does not identify its source code, because
// the revision is unknown or the checkout had uncommitted changes. Otherwise it returns "".
var binaryHash = sync.OnceValues(func() (string, error) {
	if c := commit(); c != "unknown" && !strings.HasSuffix(c, "+") {
		return "", nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	file, err := os.Open(self)
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", hash.Sum(nil)[:6]), nil
})

// printFailure prints a failure report: the name of the check, its message, and an explanation of
// why the failure matters.
func printFailure(w io.Writer, run string, f *cluster.Failure) {
	fmt.Fprintf(w, "FAILED  %s  %s  virtual time %s s  commit %s\n", f.Check, run, seconds(f.At), commit())
	for line := range strings.Lines(f.Text + "\n" + explainCheck(f.Check)) {
		fmt.Fprintf(w, "  %s\n", strings.TrimSuffix(line, "\n"))
	}
}

// protocolProcedure is the place in the repository that describes the procedure for changing the protocol.
const protocolProcedure = "docs/internals/proof.md#changing-the-protocol"

// harmSearch returns the command that searches for a violation that a client can observe, in a build with the
// given injected bugs.
func harmSearch(inject string) string {
	command := program + " fuzz --observable --for 10m --jobs 2"
	if inject != "" {
		command += " --inject " + inject
	}
	return command
}

// printHarmSearch prints the next steps after the failure of an internal check, and nothing for other checks.
func printHarmSearch(w io.Writer, id, inject string) {
	if check.Named(id).Internal() {
		fmt.Fprintf(w, "\n  This check is internal. To search for harm that a client can observe, run\n    %s\n"+
			"  If you have changed the protocol on purpose, follow\n    %s\n", harmSearch(inject), protocolProcedure)
	}
}

// A hint is a suggested file or command, with a description of what it shows.
type hint struct{ what, shows string }

// printHints prints a blank line followed by the hints in two aligned columns.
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

// exitFor returns the exitError for a failure, or nil if f is nil.
func exitFor(f *cluster.Failure) error {
	if f == nil {
		return nil
	}
	return exitForCheck(f.Check)
}

// classOf returns the class of the named check, which may also be a failure of a worker process.
func classOf(id string) check.Class {
	if id == checkHung {
		return check.Liveness
	}
	return check.Named(id).Class
}

// exitForCheck returns the exitError for a failure of the named check. Lower codes are more severe.
func exitForCheck(id string) exitError {
	if id == "deterministic" {
		return exitDeterminism
	}
	return [...]exitError{check.Safety: exitSafety, check.Liveness: exitLiveness,
		check.Performance: exitPerformance}[classOf(id)]
}

// These are the values of outcome.Saved.
const (
	savedSchedule = "schedule"
	savedSeed     = "seed"
)

// outcome is the JSON representation of a run's result.
type outcome struct {
	Run       string            `json:"run"`
	Seed      uint64            `json:"seed"`
	Options   string            `json:"options"`
	Check     string            `json:"check,omitempty"`
	Class     string            `json:"class,omitempty"` // see check.Class
	At        string            `json:"at,omitempty"`
	Text      string            `json:"text,omitempty"`
	Hash      string            `json:"hash"`
	Virtual   string            `json:"virtual_seconds"`
	Decisions int               `json:"decisions"`
	Stats     cluster.Stats     `json:"stats"`
	Faults    map[string]uint64 `json:"faults"`
	Replay    string            `json:"replay"`
	Page      string            `json:"page,omitempty"` // path of the HTML timeline, if one was written
	Schedule  string            `json:"schedule,omitempty"`
	Commit    string            `json:"commit"`

	// Pattern is set by fuzz. Together with Check, it selects the group of the failure.
	Pattern string `json:"pattern,omitempty"`
	// Saved is "schedule" or "seed" if the run is such a replay of a saved failure. SavedOptions is then the value of
	// --options in the sweep that has found it.
	Saved        string `json:"saved,omitempty"`
	SavedOptions string `json:"saved_options,omitempty"`

	// FaultList is set by the commands that execute a single run, if that run fails.
	FaultList *faultListing `json:"fault_list,omitempty"`
	// Unapplied describes the faults of the replayed schedule that had no effect.
	Unapplied []string `json:"unapplied,omitempty"`
	// ScheduleEvents is the number of events in the run that Schedule describes.
	ScheduleEvents uint64 `json:"schedule_events,omitempty"`
}

// outcomeOf converts a result to its JSON representation. name holds the command-line arguments
// that identify the run.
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
		o.Check = r.Failure.Check
		o.Class = classOf(o.Check).String()
		o.At = seconds(r.Failure.At)
		o.Text = r.Failure.Text
	}
	return o
}

func seconds(ns int64) string { return fmt.Sprintf("%d.%03d", ns/1e9, ns%1e9/1e6) }

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// faultList formats the number of injections of each fault class as name=count pairs. It also
// returns the names of the classes that were never injected.
func faultList(c *config.FaultCounts) (text string, missing []string) {
	for _, f := range config.Faults() {
		text += fmt.Sprintf(" %s=%d", f, c[f])
		if c[f] == 0 && !f.Idle() {
			missing = append(missing, f.String())
		}
	}
	return text, missing
}
