//go:build e2e && linux

package soak

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const (
	// maxGrowth is the fraction by which no resource of a node may grow under steady load.
	maxGrowth = 0.2
	// steps is the number of equal parts into which the steady phase is divided.
	steps = 60
	// window is the number of steps at each end of the phase after which the nodes are sampled. The
	// medians of both ends are compared, because single values vary with checkpoints and
	// reconnecting clients.
	window = 6
)

var errGrowth = errors.New("a resource grew under steady load")

// resources lists the quantities that must not grow.
var resources = []struct {
	name    string
	measure func(s *soak, node string) float64
}{
	{"goroutines", func(s *soak, node string) float64 { return s.Metric(node, "go_goroutines") }},
	{"file descriptors", func(s *soak, node string) float64 { return s.Metric(node, "process_open_fds") }},
	{"MiB of live heap", (*soak).liveHeap},
}

var heapLine = regexp.MustCompile(`(?m)^# HeapAlloc = (\d+)$`)

// liveHeap returns the size of a node's heap after a garbage collection, in MiB.
func (s *soak) liveHeap(node string) float64 {
	match := heapLine.FindSubmatch(s.AdminPage(node, "/debug/pprof/heap?gc=1&debug=1"))
	require.NotNil(s.t, match, "the heap profile of %s has no statistics", node)
	size, err := strconv.ParseFloat(string(match[1]), 64)
	require.NoError(s.t, err)
	return size / (1 << 20)
}

// runSteadily runs the load without faults, and requires that no node grows.
func (s *soak) runSteadily(length time.Duration) {
	// After one round, every client is back on its own node.
	s.runFor(roundLength)
	resets := s.load.resets()
	before := map[string]admin.StatusPage{}
	for _, node := range s.Names() {
		before[node] = s.BriefStatus(node)
	}
	s.saveProfiles("before")
	err := s.measureGrowth(length, func() {})
	s.saveProfiles("after")
	require.NoError(s.t, err, "compare the profiles in %s", s.Dir())
	require.Equal(s.t, resets, s.load.resets(), "a watch skipped changes although no node had failed")
	for _, node := range s.Names() {
		// The measurement must include the work in the background.
		page := s.BriefStatus(node)
		checkpoints := page.Store.Checkpoints - before[node].Store.Checkpoints
		scrubs := page.Scrub.Passes - before[node].Scrub.Passes
		require.Positive(s.t, checkpoints, "checkpoints of %s", node)
		require.Positive(s.t, scrubs, "scrub passes of %s", node)
		require.Equal(s.t, before[node].Scrub.Findings, page.Scrub.Findings, "%s found damage that no fault had caused", node)
		s.t.Logf("%s wrote %d checkpoints and completed %d scrub passes", node, checkpoints, scrubs)
	}
}

// measureGrowth logs how the resources of all nodes grow within the given time. It calls eachStep at
// the end of each step. The error lists the resources that grew by maxGrowth or more.
func (s *soak) measureGrowth(length time.Duration, eachStep func()) error {
	type series struct{ node, resource string }
	values := map[series][]float64{}
	start := time.Now()
	for i := range time.Duration(steps) {
		s.runFor(time.Until(start.Add(length * (i + 1) / steps)))
		eachStep()
		if i >= window && i < steps-window {
			continue
		}
		for _, node := range s.Names() {
			for _, r := range resources {
				key := series{node, r.name}
				values[key] = append(values[key], r.measure(s, node))
			}
		}
	}
	var errs []error
	for _, node := range s.Names() {
		for _, r := range resources {
			all := values[series{node, r.name}]
			first := harness.Median(all[:window])
			last := harness.Median(all[window:])
			growth := last/first - 1
			result := fmt.Sprintf("%s went from %.1f to %.1f %s (%+.1f %%)", node, first, last, r.name, 100*growth)
			s.t.Log(result)
			if growth >= maxGrowth {
				errs = append(errs, fmt.Errorf("%w: %s, with the samples %.1f", errGrowth, result, all))
			}
		}
	}
	return errors.Join(errs...)
}

// saveProfiles saves the profiles that show the cause of any growth. They are kept if the test fails.
func (s *soak) saveProfiles(when string) {
	for _, node := range s.Names() {
		for _, profile := range []string{"heap", "goroutine"} {
			path := filepath.Join(s.Dir(), fmt.Sprintf("%s-%s.%s", node, when, profile))
			require.NoError(s.t, os.WriteFile(path, s.AdminPage(node, "/debug/pprof/"+profile+"?gc=1"), 0o644))
		}
	}
}
