package simtest

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// These constants limit the length of a failure report. They do not apply to a replay.
const (
	maxReportEvents     = 12
	maxMarkedCalls      = 5
	maxLastCalls        = 6
	maxWatchesAndLeases = 6
	maxRoutineNotes     = 2 // for each watch or lease
)

const replayHeading = "To replay this seed (append -simtest.page for an HTML timeline):"

// isReplay reports whether a user has asked for one seed.
func isReplay() bool { return *seedFlag != 0 && (!isTrial() || currentTrial().IsReplay) }

// reportFailure prints the report for a failed run, or for a minimized run that fails in the same way.
func (s *suite) reportFailure(t *testing.T, r *run) {
	out := t.Output()
	if isTrial() {
		fmt.Fprintln(out, signatureMarker+signatureOf(r.Failure))
	}
	var minimized string
	var faults []string
	if *seedFlag == 0 && *minimizeFlag > 0 && len(r.Faults) > 0 {
		minimized, faults = s.minimize(r)
		if minimized == "" {
			fmt.Fprintf(out, "\nThe failure was not minimized, because seed %d did not fail in the same way again within %v.\n", r.seed, *minimizeFlag)
		}
	}
	selection := []string{r.replayArguments()}
	if minimized != "" && len(faults) < len(r.Faults) {
		printMinimized(out, faults, r.Faults)
		fmt.Fprint(out, minimized)
		selection = append(selection, faultsArgument(faults))
		if *pageFlag {
			s.writePageInChild(t, r, faults)
		}
	} else {
		r.describe(out)
		if *pageFlag {
			s.writePage(t, r)
		}
	}
	printReplay(out, s.testCommand(), isReplay(), selection...)
	s.keepFailure(r)
}

func printMinimized(out io.Writer, needed, all []string) {
	if len(needed) < len(all) {
		fmt.Fprintf(out, "\nThe seed still fails with %d of its %d random faults. The rest of this report describes that smaller run.\n\n", len(needed), len(all))
	}
}

// printReplay prints the command that runs a test with the flags that select one of its runs. A replay needs no
// warning that it may diverge, because it is compared with the run that failed.
func printReplay(out io.Writer, command string, wasReplay bool, selection ...string) {
	fmt.Fprintf(out, "%s\n  %s %s\n", replayHeading, command, strings.Join(selection, " "))
	if !host.IsExact() && !wasReplay {
		fmt.Fprintf(out, "With plain go test, a seed may not replay, because the Go runtime makes random choices. To find one that does:\n  %s\n",
			strings.Replace(command, plainCommand, exactCommand, 1))
	}
}

// replayArguments returns the flags that select this run.
func (r *run) replayArguments() string {
	args := fmt.Sprint("-simtest.seed=", r.seed)
	if *faultsFlag != "" {
		args += " -simtest.faults=" + *faultsFlag
	}
	return args
}

// failedAt returns the virtual time of the failure.
func (r *run) failedAt() int64 { return cmp.Or(r.FailedAt, r.Duration) }

func (r *run) faults() []host.Event {
	return slices.DeleteFunc(slices.Clone(r.Events), func(e host.Event) bool { return !e.Fault })
}

func last[T any](all []T, n int) []T {
	if isReplay() {
		return all
	}
	return all[max(len(all)-n, 0):]
}

// unknownCause stands for a message that the program has passed to t.Error, t.Fatal or their variants.
const unknownCause = "The test has reported an error of its own."

// headline summarizes the message of a failure in one line.
func headline(cause string) string {
	const most = 200
	text, _, _ := strings.Cut(cause, "\n")
	if len(text) > most {
		return strings.ToValidUTF8(text[:most], "") + "..."
	}
	return cmp.Or(strings.TrimSuffix(text, ":"), unknownCause)
}

// describe prints the failure, the updates that led to it, and the events and the calls that preceded it.
func (r *run) describe(out io.Writer) {
	at := r.failedAt()
	fmt.Fprintf(out, "\nSeed %d failed at %s of virtual time: %s\n", r.seed, history.FormatTime(at), headline(r.Cause))
	triggers := r.describeTriggers(out)
	fmt.Fprintln(out, "Events before the failure:")
	events := slices.DeleteFunc(slices.Clone(r.Events), func(e host.Event) bool { return e.At > at })
	shown := last(events, maxReportEvents)
	printOmitted(out, len(events)-len(shown), "events")
	for _, e := range shown {
		fmt.Fprintf(out, "  %11s  %s\n", history.FormatTime(e.At), e.Text)
	}
	calls := history.Fold(r.involvedCalls())
	if len(calls) == 0 {
		return
	}
	fmt.Fprintln(out, "Watches, leases, and calls on the keys involved:")
	selected := selectCalls(calls)
	for _, c := range triggers {
		selected[c] = true
	}
	omitted := 0
	for _, c := range calls {
		if !selected[c] {
			omitted++
			continue
		}
		printOmitted(out, omitted, "calls")
		omitted = 0
		printCall(out, c, at)
	}
}

func printOmitted(out io.Writer, n int, what string) {
	if n > 0 {
		fmt.Fprintf(out, "  (%d omitted, replay the seed to see all %s)\n", n, what)
	}
}

// indent aligns the details of a call with its first line.
const indent = "               "

func printCall(out io.Writer, c *history.Call, failedAt int64) {
	printRequest(out, c)
	notes := slices.DeleteFunc(slices.Clone(c.Notes), func(n history.Note) bool { return n.At > failedAt })
	printNotes(out, notes)
	if len(notes) < len(c.Notes) {
		fmt.Fprintf(out, "%s  (continues after the failure)\n", indent)
	}
	printResult(out, c, c.IsSlow())
	if c.Repeats > 0 {
		fmt.Fprintf(out, "%s  (%s)\n", indent, repetitions(c))
	}
}

func repetitions(c *history.Call) string {
	return fmt.Sprintf("after %d identical calls since %s", c.Repeats, history.FormatTime(c.RepeatedSince))
}

func printRequest(out io.Writer, c *history.Call) {
	fmt.Fprintf(out, "  %11s  call %d, client %d, %s: %v\n", history.FormatTime(c.Begin), c.Number, c.Client,
		cmp.Or(host.Source(c.Stack), "inside the client"), c)
}

// result formats the result of a call. If timed is true, it adds when the call took effect and returned.
func result(c *history.Call, timed bool) string {
	if timed {
		return fmt.Sprintf("%s (%s)", c.Returned(), c.Timing())
	}
	return c.Returned()
}

func printResult(out io.Writer, c *history.Call, timed bool) {
	fmt.Fprintf(out, "%s  = %s\n", indent, result(c, timed))
	for _, m := range c.Marks {
		fmt.Fprintf(out, "%s  ^ %s: %s\n", indent, m.Kind, m.Text)
	}
}

// printNotes prints the life of a watch or a lease. Of the routine notes, it prints only the last ones.
func printNotes(out io.Writer, notes []history.Note) {
	routine := slices.DeleteFunc(slices.Clone(notes), func(n history.Note) bool { return !n.Routine })
	excess := len(routine) - len(last(routine, maxRoutineNotes))
	omitted := 0
	for _, n := range notes {
		if !n.Routine || omitted == excess {
			fmt.Fprintf(out, "%s  %10s  %s\n", indent, history.FormatTime(n.At), n.Text)
			continue
		}
		omitted++
		if omitted == excess {
			fmt.Fprint(out, indent)
			printOmitted(out, omitted, "changes")
		}
	}
}

// involvedCalls returns the watches, leases and calls on involved keys before the failure, and the calls that
// their marks refer to.
func (r *run) involvedCalls() []*history.Call {
	calls := slices.DeleteFunc(slices.Clone(r.Calls), func(c *history.Call) bool { return c.Begin > r.failedAt() })
	keys := r.involvedKeys(calls)
	involved := map[*history.Call]bool{}
	for _, c := range calls {
		if !c.Keys().Overlaps(keys) && !c.IsWatchOrLease() {
			continue
		}
		involved[c] = true
		for _, m := range c.Marks {
			involved[m.Cause] = true
		}
	}
	return slices.DeleteFunc(calls, func(c *history.Call) bool { return !involved[c] })
}

// involvedKeys returns the keys that the failed invariant has read. Any other failure does not name its
// keys, so those of the last read, update or canceled watch and of all suspicious calls are used. The keys of stale reads are
// included in both cases, because a stale read of one key can cause a wrong write of another. So are the other keys
// of a suspicious update of an involved key.
func (r *run) involvedKeys(calls []*history.Call) history.Keys {
	keys := slices.Clone(r.Involved)
	if latest := r.lastOutcome(); len(keys) == 0 && latest != nil && latest.WasCanceled() {
		keys = latest.Keys()
	}
	for _, c := range slices.Backward(calls) {
		if len(keys) > 0 {
			break
		}
		if c.Watch == nil {
			keys = c.Keys()
		}
	}
	for _, c := range calls {
		if suspicious(c) && (len(r.Involved) == 0 || !c.IsUpdate() || c.Keys().Overlaps(r.Involved)) {
			keys = append(keys, c.Keys()...)
		}
	}
	return keys
}

// suspicious reports whether c has a mark, other than for an update that had no effect.
func suspicious(c *history.Call) bool {
	return len(c.Marks) > 0 && (!c.IsUpdate() || c.Step != nil && c.Step.Changed)
}

// selectCalls chooses the calls to print. These are the last calls, the last watches and leases, the last
// suspicious calls, the calls that their marks refer to, and the next call of the same client, which shows what
// it did about them.
func selectCalls(calls []*history.Call) map[*history.Call]bool {
	selected := map[*history.Call]bool{}
	plain := slices.DeleteFunc(slices.Clone(calls), (*history.Call).IsWatchOrLease)
	lasting := slices.DeleteFunc(slices.Clone(calls), func(c *history.Call) bool { return !c.IsWatchOrLease() })
	missing := slices.DeleteFunc(slices.Clone(calls), func(c *history.Call) bool { return c.Watch == nil || !suspicious(c) })
	for _, c := range slices.Concat(last(plain, maxLastCalls), last(lasting, maxWatchesAndLeases)) {
		selected[c] = true
	}
	marked := slices.DeleteFunc(slices.Clone(calls), func(c *history.Call) bool { return !suspicious(c) })
	// A watch that has missed events is selected even if many other marks follow.
	for _, c := range slices.Concat(last(marked, maxMarkedCalls), last(missing, maxMarkedCalls)) {
		selected[c] = true
		for _, m := range c.Marks {
			selected[m.Cause] = true
		}
		next := slices.IndexFunc(calls, func(other *history.Call) bool { return other.Client == c.Client && other.Number > c.Number })
		if next >= 0 {
			selected[calls[next]] = true
		}
	}
	return selected
}

// These commands run tests.
const (
	plainCommand = "go test"
	exactCommand = "go run github.com/openvstorage/arakoon-go/cmd/tools/exacttest"
)

// testCommand returns the command that runs this test, and builds it like the current binary.
func (s *suite) testCommand() string {
	command := plainCommand
	if host.IsExact() {
		command = exactCommand
	}
	flags := ""
	pkg := "."
	if info, ok := debug.ReadBuildInfo(); ok {
		if path, ok := strings.CutSuffix(info.Path, ".test"); ok && path != "command-line-arguments" {
			pkg = path
		}
		for _, setting := range info.Settings {
			if setting.Key == "-race" || setting.Key == "-tags" {
				flags += " " + strings.TrimSuffix(setting.Key+"="+setting.Value, "=true")
			}
		}
	}
	if testing.Short() {
		flags += " -short"
	}
	return fmt.Sprintf("%s%s -v -run '%s' %s", command, flags, strings.ReplaceAll(pattern(s.name), "'", `'\''`), pkg)
}

// pattern returns a -run pattern that matches exactly the named test.
func pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

var unsafeInFileName = regexp.MustCompile(`[^\w.-]+`)

// fileName returns a file name, without an extension, that identifies this test and seed.
func (s *suite) fileName(seed uint64) string {
	name := unsafeInFileName.ReplaceAllString(s.name, "_")
	if s.call > 1 {
		name += fmt.Sprint("_", s.call)
	}
	return fmt.Sprintf("%s-%d", name, seed)
}
