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

// transcript returns a line for each request of a run, and at the end the hash over all events of the
// cluster. Two runs are the same if these are.
func (c *Cluster) transcript() (lines []string) {
	requests := slices.SortedFunc(slices.Values(c.history.requests), func(a, b *request) int {
		return cmp.Or(cmp.Compare(a.op.Call, b.op.Call), cmp.Compare(a.op.Client, b.op.Client), cmp.Compare(a.node.Seat, b.node.Seat),
			cmp.Compare(a.place, b.place), cmp.Compare(a.digest, b.digest))
	})
	for _, r := range requests {
		lines = append(lines, fmt.Sprintf("%.9f s  client %d to %s: %v (%08x)", float64(r.op.Call)/1e9, r.op.Client, r.node.name, r, uint32(r.digest)))
	}
	return append(lines, fmt.Sprintf("the end, with the hash %016x over all events", c.world.Hash))
}

// difference describes where a second run has left the way of the first; "" if nowhere.
func difference(first, second []string) string {
	for i := range min(len(first), len(second)) {
		if first[i] != second[i] {
			return fmt.Sprintf("The first request that differs is number %d:\n  then: %s\n  now:  %s\n"+
				"Unless the program has changed, goroutines share a client, or it depends on the order of a map or on other randomness.\n", i+1, first[i], second[i])
		}
	}
	return ""
}

// compareTwo counts a seed whose two runs are the same, and tells of one whose runs are not.
func (s *suite) compareTwo(t *testing.T, first, second *Cluster) {
	if d := difference(first.transcript(), second.transcript()); d != "" {
		fmt.Fprintf(t.Output(), "The second run of seed %d took another way. %s", first.seed, d)
		return
	}
	s.same++
}

// failureFile is where the transcript of a failed seed is kept for its replay: in the user's cache, by
// the folder of the test. Without a cache, a replay is compared with nothing.
func (s *suite) failureFile(seed uint64) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	folder, _ := os.Getwd()
	return filepath.Join(cache, "arakoon-simtest", fmt.Sprintf("%016x-%s", choice.StreamKey(0, folder), s.fileName(seed)))
}

// keepFailure keeps the transcript of a seed that has failed, unless this is its replay.
func (s *suite) keepFailure(c *Cluster) {
	if file := s.failureFile(c.seed); file != "" && *seedFlag == 0 && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		_ = os.WriteFile(file, []byte(strings.Join(c.transcript(), "\n")), 0o600) // the failure is reported all the same
	}
}

// compareWithFailure says whether a replay has taken the way of the run that failed.
func (s *suite) compareWithFailure(t *testing.T, c *Cluster) {
	kept, err := os.ReadFile(s.failureFile(c.seed))
	if err != nil {
		return
	}
	if d := difference(strings.Split(string(kept), "\n"), c.transcript()); d != "" {
		fmt.Fprint(t.Output(), "This replay took another way than the run that failed. ", d)
		return
	}
	fmt.Fprintln(t.Output(), "This replay took the same way as the run that failed.")
}
