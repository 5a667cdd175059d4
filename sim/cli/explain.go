package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// explained is how many failures of a hunt are looked into and told in full, each of another
// check: one bug makes many seeds fail, mostly of the same.
const maxDetailed = 3

// kept is what there is to see of a failure.
type artifacts struct {
	page, schedule string // files; "": none
	whole          bool   // they show the whole run: no smaller one was found
	missing        error  // why there are none
	faults, events uint64 // in what they show
}

// full returns the failures that are told in full: of each check the one with the lowest seed,
// whichever worker was first.
func (h *fuzzer) detailed() (list []*failedSeed) {
	seen := map[string]bool{}
	slices.SortStableFunc(h.failed, func(a, b failedSeed) int { return cmp.Compare(a.Seed, b.Seed) })
	for i := range h.failed {
		if f := &h.failed[i]; len(list) < maxDetailed && !seen[f.Failure.Check] {
			seen[f.Failure.Check] = true
			list = append(list, f)
		}
	}
	return list
}

// explain leaves a page and a schedule of each failure that is told in full. After
// an interruption it looks for none: nobody waits for them.
func (h *fuzzer) explain(ctx context.Context, logLine func(string)) {
	full := h.detailed()
	for _, f := range full {
		lost := f.Failure.Check == checkDied || f.Failure.Check == checkHung || f.Failure.Check == "deterministic"
		if h.out != "" && !lost && ctx.Err() == nil {
			logLine("looking for a small run that fails like " + f.run)
			dir := filepath.Join(h.out, f.Failure.Check+"-"+strings.ReplaceAll(f.run, ":", "-"))
			f.artifacts = f.writeArtifacts(ctx, dir, shrinkEvents/len(full))
		}
	}
}

// look lets the commands that a person would take make the files of a failure. They are
// processes of their own, since a smaller run may do what the one that failed did not: hang, or
// take all memory. Where one comes to nothing, its file is not named.
func (f *failedSeed) writeArtifacts(ctx context.Context, dir string, events int) (k artifacts) {
	k.missing = os.MkdirAll(dir, 0o755)
	if k.missing != nil {
		return k
	}
	schedule := filepath.Join(dir, "min.schedule")
	page := filepath.Join(dir, "page.html")
	runSelf(ctx, append([]string{"shrink", "--out", schedule, "--events", strconv.Itoa(events)}, strings.Fields(f.name)...)...)
	var o outcome
	if text := runSelf(ctx, "show", schedule, "--html", page, "--output", "json"); json.Unmarshal(text, &o) != nil || o.Check != f.Failure.Check {
		return k
	}
	for _, n := range o.Faults {
		k.faults += n
	}
	k.page = page
	k.schedule = schedule
	k.events = o.Stats.Events
	k.whole = o.Decisions > 100 && 2*o.Decisions > len(f.Decisions)
	return k
}

// subcommandLimit is the processor time that a command of ours may take, far more than it needs.
const subcommandLimit = 2 * time.Minute

// own runs this program with other arguments and returns what it prints.
func runSelf(ctx context.Context, args ...string) []byte {
	self, err := os.Executable()
	if err != nil {
		return nil
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Args[0] = program // it says how it was called, too
	cmd.Stdout = &out
	if cmd.Start() != nil {
		return nil
	}
	w := startWatchdog(cmd.Process, subcommandLimit)
	defer w.end()
	_ = cmd.Wait() // a failure found again has an exit code of its own
	return out.Bytes()
}

// printFailures tells of most failures in one line each, then of some in full: a terminal shows
// the end.
func (h *fuzzer) printFailures(out io.Writer) {
	full := h.detailed()
	for i := range h.failed {
		if f := &h.failed[i]; !slices.Contains(full, f) {
			fmt.Fprintf(out, "failed  %s  %s  %s\n", f.Failure.Check, f.run, firstLine(f.Failure.Text))
		}
	}
	for _, f := range full {
		fmt.Fprintln(out)
		f.print(out)
	}
}

// print ends with the command that replays the failure.
func (f *failedSeed) print(out io.Writer) {
	printFailure(out, f.run, f.Failure)
	var hints []hint
	faults := "1 injected fault"
	if f.faults != 1 {
		faults = fmt.Sprintf("%d injected faults", f.faults)
	}
	switch small := fmt.Sprintf("smallest reproduction: %s, %d events", faults, f.events); {
	case f.missing != nil:
		fmt.Fprintf(out, "\n  no page and no smallest reproduction: %v\n", f.missing)
	case f.whole:
		hints = []hint{{f.page, "what happened, as a picture (the whole run: no small one was found that fails so)"}}
	case f.page != "":
		hints = []hint{{f.page, "what happened, as a picture"}, {program + " show " + f.schedule, small}}
	}
	printHints(out, append(hints, hint{program + " replay " + f.name, "the full trace"})...)
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}
