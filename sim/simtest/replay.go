package simtest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// transcript returns one line for each request of the run, followed by a line with the hash of all
// simulator events. Two runs are considered identical if their transcripts are equal.
func (c *Cluster) transcript() (lines []string) {
	requests := slices.SortedFunc(slices.Values(c.history.requests), func(a, b *request) int {
		return cmp.Or(cmp.Compare(a.op.Call, b.op.Call), cmp.Compare(a.op.Client, b.op.Client), cmp.Compare(a.node.Seat, b.node.Seat),
			cmp.Compare(a.position, b.position), cmp.Compare(a.digest, b.digest))
	})
	for _, r := range requests {
		lines = append(lines, fmt.Sprintf("%.9f s  client %d to %s: %v (%08x)", float64(r.op.Call)/1e9, r.op.Client, r.node.name, r, uint32(r.digest)))
	}
	return append(lines, fmt.Sprintf("end of the run (event hash %016x)", c.world.Hash))
}

// difference describes the first line at which two transcripts differ. It returns the empty string
// if they are identical.
func difference(first, second []string) string {
	for i := range min(len(first), len(second)) {
		if first[i] != second[i] {
			return fmt.Sprintf("The first request that differs is number %d:\n  earlier run: %s\n  this run:    %s\n"+
				"Either the program has changed, its goroutines share a client, or it depends on map iteration order or other randomness.\n", i+1, first[i], second[i])
		}
	}
	return ""
}

// compareTwo compares two runs of the same seed. It counts the seed if they are identical, and
// prints the first difference otherwise.
func (s *suite) compareTwo(t *testing.T, first, second *Cluster) {
	if d := difference(first.transcript(), second.transcript()); d != "" {
		fmt.Fprintf(t.Output(), "The second run of seed %d diverged from the first. %s", first.seed, d)
		return
	}
	s.same++
}

// failureFile returns the path at which the transcript of a failed seed is saved for comparison
// with a later replay. The file is in the user's cache directory, and its name depends on the
// test's working directory. The path is empty if there is no cache directory, in which case replays
// are not compared.
func (s *suite) failureFile(seed uint64) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	folder, _ := os.Getwd()
	return filepath.Join(cache, "arakoon-simtest", fmt.Sprintf("%016x-%s", choice.StreamKey(0, folder), s.fileName(seed)))
}

// keepFailure saves the transcript of a failed seed. It does nothing during a replay, so that the
// transcript of the original failure is preserved.
func (s *suite) keepFailure(c *Cluster) {
	if file := s.failureFile(c.seed); file != "" && *seedFlag == 0 && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		// The error is ignored, because the failure report does not depend on this file.
		_ = os.WriteFile(file, []byte(strings.Join(c.transcript(), "\n")), 0o600)
	}
}

// compareWithFailure prints whether a replay is identical to the original failed run, if a
// transcript of that run was saved.
func (s *suite) compareWithFailure(t *testing.T, c *Cluster) {
	kept, err := os.ReadFile(s.failureFile(c.seed))
	if err != nil {
		return
	}
	if d := difference(strings.Split(string(kept), "\n"), c.transcript()); d != "" {
		fmt.Fprint(t.Output(), "This replay diverged from the run that failed. ", d)
		return
	}
	fmt.Fprintln(t.Output(), "This replay is identical to the run that failed.")
}
