package simtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// transcript returns one line for each event, each change that a watch delivers, and the start and the end of
// each call, in the order of time. The last line holds a hash of the times of all network and disk events.
// Two runs are considered identical if their transcripts are equal.
func (r *run) transcript() (lines []string) {
	add := func(at int64, format string, args ...any) {
		text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")
		lines = append(lines, fmt.Sprintf("%16.9f s  %s", float64(at)/1e9, text))
	}
	for _, e := range r.Events {
		add(e.At, "%s", e.Text)
	}
	for _, c := range r.Calls {
		add(c.Begin, "client %d calls %v", c.Client, c)
		for _, n := range c.Notes {
			if c.Watch != nil && n.Routine {
				add(n.At, "client %d gets %s from %v", c.Client, n.Text, c)
			}
		}
		if c.Err != nil {
			add(c.End, "client %d gets an error from %v", c.Client, c) // the text may hold memory addresses
		} else if c.End != 0 {
			add(c.End, "client %d gets %s from %v", c.Client, c.Returned(), c)
		}
	}
	slices.Sort(lines)
	lines = slices.Compact(lines) // the number of calls in a busy loop depends on the speed of the machine
	return append(lines, fmt.Sprintf("end of the run (hash of the network and disk events: %016x)", r.Hash))
}

// difference describes the first line at which two transcripts differ. It returns the empty string
// if they are identical.
func difference(first, second []string) string {
	for i := range min(len(first), len(second)) {
		if first[i] != second[i] {
			return fmt.Sprintf("The runs are equal for %d events and calls, and then differ:\n  earlier run: %s\n  later run:   %s\n%s\n",
				i, strings.TrimSpace(first[i]), strings.TrimSpace(second[i]), causesOfDivergence())
		}
	}
	return ""
}

func causesOfDivergence() string {
	if host.IsExact() {
		return "Either the program has changed, the earlier run used plain go test, or the program depends on crypto/rand, on memory addresses or on state from an earlier seed."
	}
	return "Either the program has changed, or the Go runtime has made another random choice. Next: to make each seed repeat, replace \"" + plainCommand + "\" with:\n  " + exactCommand
}

// compareWithSecondRun runs the seed again in another process. It counts the seed if both runs are identical, and
// prints the first difference otherwise.
func (s *suite) compareWithSecondRun(t *testing.T, first *run) {
	file, err := temporaryFile()
	if err != nil {
		t.Fatal("simtest:", err)
	}
	defer os.Remove(file)
	tr := s.newTrial(first.seed)
	tr.TranscriptFile = file
	output := tr.run(t.Context(), "-simtest.page=false")
	second, _ := os.ReadFile(file)
	if len(second) == 0 {
		t.Fatalf("simtest: the second run of seed %d did not finish:\n%s", first.seed, output)
	}
	if d := difference(first.transcript(), strings.Split(string(second), "\n")); d != "" {
		fmt.Fprintf(t.Output(), "The second run of seed %d diverged from the first. %s", first.seed, d)
		return
	}
	s.same++
}

// failureFile returns the path at which the transcript of a failed run is saved for comparison with a
// later replay. The file is in the user's cache directory, and its name depends on the test's working
// directory and the selected faults. The path is empty if there is no cache directory, in which case
// replays are not compared.
func (s *suite) failureFile(seed uint64) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	folder, _ := os.Getwd()
	key := choice.StreamKey(uint64(s.call), folder+" "+*faultsFlag)
	return filepath.Join(cache, "arakoon-simtest", fmt.Sprintf("%016x-%s", key, s.fileName(seed)))
}

// keepFailure saves the transcript of a failed run. It does nothing during a replay, so that the
// transcript of the original failure is preserved.
func (s *suite) keepFailure(r *run) {
	if file := s.failureFile(r.seed); file != "" && !isReplay() && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		// The error is ignored, because the failure report does not depend on this file.
		_ = os.WriteFile(file, []byte(strings.Join(r.transcript(), "\n")), 0o600)
	}
}

// compareWithFailure prints whether a replay is identical to the original failed run, if a
// transcript of that run was saved.
func (s *suite) compareWithFailure(t *testing.T, r *run) {
	kept, err := os.ReadFile(s.failureFile(r.seed))
	if err != nil {
		return
	}
	if !t.Failed() {
		fmt.Fprintln(t.Output(), "This seed has failed in an earlier run, and now passes.")
	}
	if d := difference(strings.Split(string(kept), "\n"), r.transcript()); d != "" {
		fmt.Fprint(t.Output(), "This replay diverged from the run that failed. ", d)
		return
	}
	fmt.Fprintln(t.Output(), "This replay is identical to the run that failed.")
}

// warnOfMissingFaults prints the faults in -simtest.faults that did not occur, because a replay without
// them says little about a fix.
func (r *run) warnOfMissingFaults(t *testing.T) {
	missing := slices.DeleteFunc(strings.Split(*faultsFlag, ","), func(id string) bool { return id == "" || id == noFaults || slices.Contains(r.Faults, id) })
	if len(missing) > 0 {
		fmt.Fprintf(t.Output(), "Warning: the faults %s did not occur, because the program has ended earlier or makes other calls. "+
			"Next: run the test with all of its seeds to confirm a fix.\n", strings.Join(missing, ","))
	}
}
