package simtest

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// minimize returns the report of a run that fails like r, with as few of its faults as possible, and
// the IDs of those faults. The report is empty if the seed does not fail again in the same way.
func (s *suite) minimize(r *run) (report string, faults []string) {
	ctx, cancel := context.WithTimeout(context.Background(), *minimizeFlag)
	defer cancel()
	tr := s.newTrial(r.seed)
	tr.ExpectsStall = r.Stalled
	// If the program has reported the failure itself, only the first trial shows its message.
	signature := signatureOf(r.Failure)
	failsWith := func(faults []string) bool {
		candidate := trialReport(tr.run(ctx, faultsArgument(faults), "-simtest.page=false"))
		if candidate == "" {
			return false
		}
		signature = cmp.Or(signature, signatureIn(candidate))
		if signatureIn(candidate) != signature {
			return false
		}
		report = withoutMarkers(candidate)
		return true
	}
	if !failsWith(r.Faults) {
		return "", nil
	}
	faults = shrink(r.Faults, failsWith)
	return report, faults
}

// shrink returns a small subset of the faults for which failsWith returns true. The function must return true for
// the complete set. The last call of failsWith that has returned true, if any, was for that subset.
//
// This is the complement step of delta debugging. See Zeller and Hildebrandt, "Simplifying and Isolating
// Failure-Inducing Input".
func shrink(faults []string, failsWith func([]string) bool) []string {
	if len(faults) == 0 || failsWith(nil) {
		return nil
	}
	// leaveOut tries to remove each group of the given size, and reports whether it has removed any. It
	// starts with the latest faults, because removing those changes the run least.
	leaveOut := func(size int) (removed bool) {
		for end := len(faults); end > 0; end -= size {
			if fewer := slices.Concat(faults[:max(end-size, 0)], faults[end:]); failsWith(fewer) {
				faults = fewer
				removed = true
			}
		}
		return removed
	}
	for size := len(faults) / 2; size > 0; size = min(size/2, len(faults)/2) {
		leaveOut(size)
	}
	for len(faults) > 1 && leaveOut(1) {
	}
	return faults
}

func faultsArgument(faults []string) string {
	return "-simtest.faults=" + cmp.Or(strings.Join(faults, ","), noFaults)
}

var (
	variablePart = regexp.MustCompile(`"[^"]*"|\w*\d[\w.]*`)
	// testMessage matches the source location with which package testing starts a message.
	testMessage = regexp.MustCompile(`(?m)^\S+\.go:\d+:`)
)

// signatureOf returns a string that is equal for two failures with the same cause. It consists of the start of the
// message, without numbers and quoted strings, and of the place. It is "" for the zero value.
func signatureOf(f host.Failure) string {
	const compared = 40
	summary, _, _ := strings.Cut(f.Cause, "\n")
	summary = variablePart.ReplaceAllString(summary, "")
	return summary[:min(len(summary), compared)] + f.Place
}

// signatureIn returns the signature of the first failure in the report of a trial. Later failures do not count,
// because they are often consequences that another bug has as well. If the program has reported the failure itself,
// the signature is the source location of its message.
func signatureIn(report string) string {
	_, signature, _ := strings.Cut(report, signatureMarker)
	if signature, _, _ = strings.Cut(signature, "\n"); signature != "" {
		return signature
	}
	// Earlier messages come from t.Log, because the test had not failed yet.
	before, _, _ := strings.Cut(report, failureMarker)
	messages := testMessage.FindAllString(before, -1)
	if len(messages) == 0 {
		return "no message"
	}
	return messages[len(messages)-1]
}
