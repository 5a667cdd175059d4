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

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

// maxDetailed is the maximum number of failures that are shrunk and reported in detail. Only one
// failure per check is reported that way, because a single bug usually makes many seeds fail the
// same check.
const maxDetailed = 3

// artifacts describes the files that were written to explain a failure.
type artifacts struct {
	page, schedule string        // file paths, empty if not written
	whole          bool          // true if shrinking did not make the run much smaller
	missing        error         // error that prevented writing the files
	text           string        // failure message of the run in the files
	faults         *faultListing // faults of that run
	events         uint64        // length of the run in the files
}

// detailed sorts h.failed by seed and returns the failures to report in detail. It picks the lowest
// seed for each check, so that the result does not depend on which worker finished first.
func (h *fuzzer) detailed() (list []*failedSeed) {
	seen := map[string]bool{}
	slices.SortStableFunc(h.failed, func(a, b failedSeed) int {
		// A saved schedule comes first, because it is already small.
		switch {
		case a.fromSchedule == b.fromSchedule:
			return cmp.Or(cmp.Compare(a.Seed, b.Seed), cmp.Compare(a.name, b.name))
		case a.fromSchedule:
			return -1
		default:
			return 1
		}
	})
	for i := range h.failed {
		if f := &h.failed[i]; len(list) < maxDetailed && !seen[f.Failure.Check] {
			seen[f.Failure.Check] = true
			list = append(list, f)
		}
	}
	return list
}

// maxShrunk is the maximum number of groups that are shrunk for the history in one sweep. The other groups are saved
// with their seeds, and a later sweep shrinks them.
const maxShrunk = 12

// explained returns the failures that get a schedule and a timeline. The history needs them for each group, and a
// saved schedule that has failed again needs no shrinking.
func (h *fuzzer) explained() (list []*failedSeed) {
	list = h.detailed()
	if h.history == nil {
		return list
	}
	list = nil
	seen := map[string]bool{}
	add := func(f *failedSeed) {
		if id := groupID(f.Failure.Check, f.pattern); !seen[id] && !f.unrepeatable() {
			seen[id] = true
			list = append(list, f)
		}
	}
	for i := range h.failed {
		if h.failed[i].fromSchedule {
			add(&h.failed[i])
		}
	}
	limit := len(list) + maxShrunk
	for i := 0; i < len(h.failed) && len(list) < limit; i++ {
		add(&h.failed[i])
	}
	return list
}

// unrepeatable reports whether the commands shrink and show cannot reproduce the failure.
func (f *failedSeed) unrepeatable() bool {
	return slices.Contains([]string{checkDied, checkHung, "deterministic"}, f.Failure.Check) ||
		strings.HasSuffix(f.name, " --go-on")
}

// explain writes an HTML page and a shrunk schedule for the failures that explained selects. It
// writes nothing after an interrupt, so that the command exits promptly.
func (h *fuzzer) explain(ctx context.Context) {
	if h.out == "" || h.canary {
		return
	}
	list := h.explained()
	for _, f := range list {
		if f.unrepeatable() || ctx.Err() != nil {
			continue
		}
		dir := f.Failure.Check + "-" + strings.ReplaceAll(f.run, ":", "-")
		if f.saved != nil {
			dir = groupID(f.Failure.Check, f.pattern)
		}
		if !f.fromSchedule {
			h.log("shrinking the failure of " + f.run)
		}
		f.artifacts = f.writeArtifacts(ctx, filepath.Join(h.out, dir), h.shrinkFlags(len(list)))
	}
}

// shrinkFlags returns the flags for shrinking each of the given number of failures. A schedule for the history must
// stay in its group, because it would otherwise keep track of another bug.
func (h *fuzzer) shrinkFlags(failures int) []string {
	return []string{"--events", strconv.Itoa(shrinkEvents / min(failures, maxDetailed)),
		"--same-message=" + strconv.FormatBool(h.history != nil)}
}

// writeArtifacts writes a shrunk schedule and an HTML page for the failure into dir. It runs the
// shrink and show commands as subprocesses, because a shrunk run may hang or exhaust memory even if
// the original did not. If the commands do not reproduce the failure, the paths in the result are
// empty.
func (f *failedSeed) writeArtifacts(ctx context.Context, dir string, shrinkFlags []string) (k artifacts) {
	k.missing = os.MkdirAll(dir, 0o755)
	if k.missing != nil {
		return k
	}
	schedule := filepath.Join(dir, "min.schedule")
	page := filepath.Join(dir, "page.html")
	command := append([]string{"shrink", "--out", schedule}, shrinkFlags...)
	if f.fromSchedule {
		command = []string{"run", "--record", schedule}
	}
	runSelf(ctx, append(command, strings.Fields(f.name)...)...)
	var o outcome
	if text := runSelf(ctx, "show", schedule, "--html", page, "--output", "json"); json.Unmarshal(text, &o) != nil || o.Check != f.Failure.Check {
		return k
	}
	k.faults = o.FaultList
	k.text = o.Text
	k.page = page
	k.schedule = schedule
	k.events = o.Stats.Events
	k.whole = !f.fromSchedule && o.Decisions > 100 && 2*o.Decisions > len(f.Decisions)
	return k
}

// subcommandLimit is the CPU time after which a subprocess is considered hung. It is far above the
// expected time.
const subcommandLimit = 2 * time.Minute

// runSelf runs this executable with the given arguments and returns its standard output, or nil if
// it cannot be started.
func runSelf(ctx context.Context, args ...string) []byte {
	self, err := os.Executable()
	if err != nil {
		return nil
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Args[0] = program // the subprocess prints this name in its hints
	cmd.Stdout = &out
	if cmd.Start() != nil {
		return nil
	}
	w := startWatchdog(cmd.Process, subcommandLimit)
	defer w.end()
	_ = cmd.Wait() // a non-zero status is expected when the failure is reproduced
	return out.Bytes()
}

// printFailures prints one line for each failure that is not reported in detail, followed by the
// detailed reports. The details come last so that they remain visible in a terminal.
func (h *fuzzer) printFailures(out io.Writer) {
	full := h.detailed()
	for i := range h.failed {
		if f := &h.failed[i]; !slices.Contains(full, f) {
			fmt.Fprintf(out, "failed  %s  %s  %s\n", f.Failure.Check, f.run, firstLine(f.Failure.Text))
		}
	}
	for _, f := range full {
		fmt.Fprintln(out)
		f.print(out, h.inject)
	}
}

// print writes a detailed failure report. Its last line is the command that replays the failure.
func (f *failedSeed) print(out io.Writer, inject string) {
	printFailure(out, f.run, f.Failure)
	var hints []hint
	switch {
	case f.missing != nil:
		fmt.Fprintf(out, "\n  cannot write the page and the shrunk schedule: %v\n", f.missing)
	case f.whole:
		hints = []hint{{f.page, "timeline of the whole run (no smaller reproduction was found)"}}
	case f.page != "":
		fmt.Fprintf(out, "\n  In the smallest reproduction: %s\n", firstLine(f.text))
		printFaults(out, f.faults)
		small := fmt.Sprintf("smallest reproduction (events: %d)", f.events)
		hints = []hint{{f.page, "timeline of the run"}, {program + " show " + f.schedule, small}}
	}
	printHarmSearch(out, f.Failure.Check, inject)
	printHints(out, append(hints, hint{program + " replay " + f.name, "the full trace"})...)
}

// maxListedFaults is the number of faults above which the terminal shows only their count.
const maxListedFaults = 20

// faultListing holds the faults of a run, as the page lists them.
type faultListing struct {
	Count int      `json:"count"`
	Lines []string `json:"lines,omitempty"` // empty if Count exceeds maxListedFaults
}

func faultsOf(r *cluster.Result) *faultListing {
	rec := replay.Recorded(r)
	faults := rec.Faults()
	listing := &faultListing{Count: len(faults)}
	if len(faults) <= maxListedFaults {
		for _, f := range faults {
			listing.Lines = append(listing.Lines, micros(f.At)+"  "+f.Text)
		}
	}
	return listing
}

func printFaults(out io.Writer, listing *faultListing) {
	fmt.Fprintf(out, "\n  injected faults and delays: %d\n", listing.Count)
	for k, line := range listing.Lines {
		fmt.Fprintf(out, "  %2d  %s\n", k+1, line)
	}
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}
