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

// Config says how a test is run. The zero value is 20 seeds on three nodes, with all kinds of faults.
type Config struct {
	Seeds int // the test runs with the seeds 1 to Seeds; 0: 20
	Nodes int // 1 to 7, named n0, n1, …; 0: 3
	// Lease is the cluster's lease period, about the time that it takes to replace a dead master. Faults
	// last up to six of them. 100 ms to 10 s; 0: 2 s.
	Lease time.Duration
	// Without are the kinds of faults that the seed never injects. With AllFaults there are only those
	// that the test injects by hand.
	Without Faults
	// Functions are the user functions of all nodes.
	Functions command.Functions
	// Linearizable judges at the end of each seed whether one order of all updates and consistent reads
	// explains what the clients saw. Local reads and watches are not judged.
	Linearizable bool
	// Timeout is how much virtual time one seed may take; 0: an hour.
	Timeout time.Duration
}

var (
	seedFlag  = flag.Uint64("simtest.seed", 0, "run only this seed")
	seedsFlag = flag.Int("simtest.seeds", 0, "run so many seeds, whatever the test says")
	pageFlag  = flag.Bool("simtest.page", false, "write a picture of the seed that fails, or of the one given by -simtest.seed")
	twiceFlag = flag.Bool("simtest.twice", false, "run each seed twice, and count those that are the same")
)

// prepare fills in the defaults, and says what is wrong.
func (c *Config) prepare() error {
	c.Seeds, c.Nodes = cmp.Or(*seedsFlag, c.Seeds, 20), cmp.Or(c.Nodes, 3)
	c.Lease, c.Timeout = cmp.Or(c.Lease, 2*time.Second), cmp.Or(c.Timeout, time.Hour)
	switch {
	case c.Seeds < 0:
		return fmt.Errorf("Config.Seeds is %d, and must be positive", c.Seeds)
	case c.Nodes < 0 || c.Nodes > config.MaxNodes:
		return fmt.Errorf("Config.Nodes is %d, and must be 1 to %d", c.Nodes, config.MaxNodes)
	case c.Lease < 100*time.Millisecond || c.Lease > 10*time.Second:
		return fmt.Errorf("Config.Lease is %v, and must be 100ms to 10s", c.Lease)
	case c.Timeout < c.Lease:
		return fmt.Errorf("Config.Timeout is %v, and must be a lease period at least", c.Timeout)
	}
	return nil
}

// Run calls program once per seed, in a subtest, with a new cluster that has just elected its master.
// The first seed that fails ends the test. With go test -v the last line has the figures of all seeds.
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
	fmt.Fprintln(t.Output(), s.figures())
	if !passed {
		t.FailNow()
	}
	if s.seeds > 0 && s.skipped == s.seeds {
		t.SkipNow()
	}
}

// suite is one call of Run.
type suite struct {
	name    string // of the test
	cfg     Config
	program func(*testing.T, *Cluster)

	began                       time.Time // by the real clock
	seeds, skipped, runs, same  int
	virtual                     time.Duration
	elections, faults, requests int
}

// runSeed runs the program with one seed, and explains a failure.
func (s *suite) runSeed(t *testing.T, seed uint64) {
	s.seeds++
	c := s.play(t, seed)
	if c.t.Skipped() && !t.Failed() {
		s.skipped++
		t.SkipNow()
	}
	if s.cfg.Linearizable {
		c.fail(t, c.history.judge(s.cfg.Functions))
	}
	if *seedFlag != 0 {
		s.compareWithFailure(t, c)
	}
	if t.Failed() {
		s.report(t, c)
	} else if *twiceFlag {
		s.compareTwo(t, c, s.play(t, seed))
	}
	if *pageFlag && (t.Failed() || *seedFlag != 0) {
		s.writePage(t, c)
	}
}

// count adds a run to the figures.
func (s *suite) count(c *Cluster) {
	s.runs++
	s.virtual += time.Duration(c.world.Now)
	s.elections += c.observer.elections
	s.faults += len(c.story.faults)
	s.requests += len(c.history.requests)
}

func (s *suite) figures() string {
	runs, took := float64(max(s.runs, 1)), time.Since(s.began).Seconds()
	line := fmt.Sprintf("simtest seeds=%d seconds=%.1f virtual_seconds_per_second=%.0f; per run: virtual_seconds=%.1f elections=%.1f faults=%.1f requests=%.0f",
		s.seeds, took, s.virtual.Seconds()/took, s.virtual.Seconds()/runs, float64(s.elections)/runs, float64(s.faults)/runs, float64(s.requests)/runs)
	if *twiceFlag {
		line += fmt.Sprintf("; same_twice=%d", s.same)
	}
	return line
}
