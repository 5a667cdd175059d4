package simtest

import (
	"fmt"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// These constants limit the first part of a report. They also apply to a replay, which lists all calls below it.
const (
	maxTriggers       = 3 // updates of one batch
	maxPreviousWrites = 4 // updates
	maxWrittenKeys    = 4 // for each update
)

// describeTriggers prints the updates that have produced the state in which the test failed, and the previous
// writes of their keys. It returns the calls that the list of calls must include.
func (r *run) describeTriggers(out io.Writer) []*history.Call {
	check, reader := r.failedCheck()
	if len(check.Keys) == 0 {
		return nil
	}
	triggers := r.Log.Triggers(check)
	immediate := check.Always && len(triggers) > 0 && triggers[0].Step.Instance == check.Instance
	if span := check.Keys[len(check.Keys)-1]; !immediate && !r.Log.WasWritten(span, check.Instance) {
		fmt.Fprintf(out, "%s accessed %v, which no update has written.\n", reader, span)
	}
	if len(triggers) == 0 {
		return nil
	}
	updates := "this update"
	if len(triggers) > 1 {
		updates = fmt.Sprintf("these %d updates, which were applied as one batch", len(triggers))
	}
	switch {
	case immediate:
		fmt.Fprintf(out, "The invariant broke after %s:\n", updates)
	case check.Always:
		fmt.Fprintf(out, "The check failed although its keys have not changed since %s:\n", updates)
	default:
		key := triggers[0].Writes[0].Span()
		fmt.Fprintf(out, "%s accessed %v, which was last written by %s:\n", reader, key, updates)
	}
	triggers, calls := r.printExcerpts(out, triggers, maxTriggers)
	if previous := r.Log.PreviousWrites(triggers); len(previous) > 0 {
		fmt.Fprintln(out, "Previous write of each key:")
		_, earlier := r.printExcerpts(out, previous, maxPreviousWrites)
		calls = append(calls, earlier...)
	}
	return calls
}

// failedCheck returns the check that has failed the test, and its name in the report. If the program has failed
// the test itself, it has probably rejected the result of the last call that returned. That call then stands in
// for the check. The check has no keys after any other failure, such as a goroutine leak.
func (r *run) failedCheck() (check history.Check, name string) {
	if r.FailedCheck != nil {
		return *r.FailedCheck, "The check"
	}
	latest := r.lastOutcome()
	if latest == nil || r.Cause != "" {
		return history.Check{}, ""
	}
	check = history.Check{Instance: r.Log.AppliedAt(r.failedAt()), Keys: latest.Keys()}
	return check, fmt.Sprintf("The last call (%d)", latest.Number)
}

// lastOutcome returns the last call on keys that has returned before the failure, or nil. A watch that the server has
// canceled counts as such a call.
func (r *run) lastOutcome() (latest *history.Call) {
	for _, c := range r.Calls {
		returned := (c.Watch == nil || c.WasCanceled()) && c.End != 0 && c.End <= r.failedAt()
		if returned && len(c.Keys()) > 0 && (latest == nil || c.End >= latest.End) {
			latest = c
		}
	}
	return latest
}

// printExcerpts prints the first updates, up to limit, with their calls and their first writes. It returns the
// printed parts of the excerpts, and the calls that have sent the updates or granted the leases of their keys.
func (r *run) printExcerpts(out io.Writer, all []history.Excerpt, limit int) ([]history.Excerpt, []*history.Call) {
	shown := slices.Clone(all[:min(len(all), limit)])
	var calls []*history.Call
	for i, e := range shown {
		if sender := slices.IndexFunc(r.Calls, func(c *history.Call) bool { return c.Step == e.Step }); sender >= 0 {
			c := r.Calls[sender]
			calls = append(calls, c)
			printRequest(out, c)
			printResult(out, c, true)
		} else {
			fmt.Fprintf(out, "  %11s  %s\n", history.FormatTime(e.Step.At), e.Origin())
		}
		shown[i].Writes = e.Writes[:min(len(e.Writes), maxWrittenKeys)]
		for _, w := range shown[i].Writes {
			fmt.Fprintf(out, "%s  > %v\n", indent, w)
			calls = append(calls, r.grantsOf(w.LeaseBefore)...)
		}
		if more := len(e.Writes) - maxWrittenKeys; more > 0 {
			fmt.Fprintf(out, "%s  > and %d more\n", indent, more)
		}
	}
	printOmitted(out, len(all)-len(shown), "calls")
	return shown, calls
}

// grantsOf returns the calls that have granted a lease with the given ID.
func (r *run) grantsOf(lease int64) []*history.Call {
	return slices.DeleteFunc(slices.Clone(r.Calls), func(c *history.Call) bool {
		return c.LeaseEnd == 0 || c.Step.EtcdResult.Leases[0].ID != lease
	})
}
