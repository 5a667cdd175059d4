package simtest

import (
	"cmp"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Config configures [Run] and [Fails]. The zero value runs 20 seeds on three nodes with all kinds
// of faults enabled.
type Config struct {
	// Seeds is the number of runs, which use the seeds 1 to Seeds. The default is 20. The flag
	// -simtest.seeds overrides this field.
	Seeds int
	// Nodes is the size of the cluster, from 1 to 7. The nodes are named n0, n1, and so on. The
	// default is 3.
	Nodes int
	// Lease is the master's lease period, which is roughly the time that the cluster needs to
	// replace a failed master. A random fault lasts up to about six lease periods. Lease must be
	// between 100ms and 10s. The default is 2s.
	Lease time.Duration
	// Without is the set of fault kinds that are never injected at random. Use [AllFaults] to
	// disable random faults completely. Manual faults, such as [Cluster.Kill], are not affected.
	Without Faults
	// Functions holds the user functions that are registered on every node. A seed fails if a call
	// has different effects on different nodes.
	Functions command.Functions
	// Linearizable enables a check at the end of each seed that all updates and consistent reads
	// were linearizable. Local reads and watches are not checked.
	Linearizable bool
	// Timeout limits the virtual time of one seed. A seed that takes longer fails. Timeout must be
	// at least Lease. The default is one hour.
	Timeout time.Duration
}

var (
	seedFlag  = flag.Uint64("simtest.seed", 0, "run only this seed")
	seedsFlag = flag.Int("simtest.seeds", 0, "run this many seeds, overriding Config.Seeds")
	pageFlag  = flag.Bool("simtest.page", false, "write an HTML timeline of the failed seed, or of the seed selected by -simtest.seed")
	twiceFlag = flag.Bool("simtest.twice", false, "run each seed twice, and count the seeds whose two runs are identical")
)

// prepare fills in the defaults and validates the configuration.
func (c *Config) prepare() error {
	c.Seeds = cmp.Or(*seedsFlag, c.Seeds, 20)
	c.Nodes = cmp.Or(c.Nodes, 3)
	c.Lease = cmp.Or(c.Lease, 2*time.Second)
	c.Timeout = cmp.Or(c.Timeout, time.Hour)
	switch {
	case c.Seeds < 0:
		return fmt.Errorf("invalid Config.Seeds %d: must be positive", c.Seeds)
	case c.Nodes < 0 || c.Nodes > config.MaxNodes:
		return fmt.Errorf("invalid Config.Nodes %d: must be between 1 and %d", c.Nodes, config.MaxNodes)
	case c.Lease < 100*time.Millisecond || c.Lease > 10*time.Second:
		return fmt.Errorf("invalid Config.Lease %v: must be between 100ms and 10s", c.Lease)
	case c.Timeout < c.Lease:
		return fmt.Errorf("invalid Config.Timeout %v: must be at least the lease period of %v", c.Timeout, c.Lease)
	}
	return nil
}

// Run calls program once per seed. Each call runs in a subtest named "seed=N", in virtual time,
// with a new cluster that has just elected its first master. The program must use the *testing.T
// that is passed to it, and must follow the rules in the package documentation.
//
// Run stops at the first seed that fails. It then prints a report that includes the command to
// replay the seed, and calls t.FailNow. Run also fails the test if cfg is invalid, and skips the
// test if the program skips every seed. The last line of output, shown by go test -v, contains
// statistics for all seeds.
func Run(t *testing.T, cfg Config, program func(t *testing.T, c *Cluster)) {
	t.Helper()
	if err := cfg.prepare(); err != nil {
		t.Fatal("simtest:", err)
	}
	first := uint64(1)
	count := cfg.Seeds
	if *seedFlag != 0 {
		first = *seedFlag
		count = 1
	}
	s := &suite{name: t.Name(), cfg: cfg, program: program, began: time.Now()}
	passed := true
	for k := 0; k < count && passed; k++ {
		seed := first + uint64(k)
		passed = t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { s.runSeed(t, seed) })
	}
	fmt.Fprintln(t.Output(), s.summary())
	if !passed {
		t.FailNow()
	}
	if s.seeds > 0 && s.skipped == s.seeds {
		t.SkipNow()
	}
}

// suite holds the state of one call of Run.
type suite struct {
	name    string // name of the test
	cfg     Config
	program func(*testing.T, *Cluster)

	began                       time.Time // wall-clock time
	seeds, skipped, runs, same  int
	virtual                     time.Duration
	elections, faults, requests int
}

// runSeed runs the program with one seed and prints a report if the run fails.
func (s *suite) runSeed(t *testing.T, seed uint64) {
	s.seeds++
	c := s.runOnce(t, seed)
	if c.t.Skipped() && !t.Failed() {
		s.skipped++
		t.SkipNow()
	}
	if s.cfg.Linearizable {
		c.fail(t, c.history.checkLinearizable(s.cfg.Functions))
	}
	if *seedFlag != 0 {
		s.compareWithFailure(t, c)
	}
	if t.Failed() {
		s.report(t, c)
	} else if *twiceFlag {
		s.compareTwo(t, c, s.runOnce(t, seed))
	}
	if *pageFlag && (t.Failed() || *seedFlag != 0) {
		s.writeTimeline(t, c)
	}
}

// addToTotals adds the statistics of a finished run to the suite's totals.
func (s *suite) addToTotals(c *Cluster) {
	s.runs++
	s.virtual += time.Duration(c.world.Now)
	s.elections += c.observer.elections
	s.faults += len(c.events.faults)
	s.requests += len(c.history.requests)
}

func (s *suite) summary() string {
	runs := float64(max(s.runs, 1))
	took := time.Since(s.began).Seconds()
	line := fmt.Sprintf("simtest seeds=%d seconds=%.1f virtual_seconds_per_second=%.0f; per run: virtual_seconds=%.1f elections=%.1f faults=%.1f requests=%.0f",
		s.seeds, took, s.virtual.Seconds()/took, s.virtual.Seconds()/runs, float64(s.elections)/runs, float64(s.faults)/runs, float64(s.requests)/runs)
	if *twiceFlag {
		line += fmt.Sprintf("; same_twice=%d", s.same)
	}
	return line
}
