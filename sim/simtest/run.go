package simtest

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// Config configures [Run] and [Fails]. The zero value runs 20 seeds on three nodes with all kinds
// of faults enabled.
type Config struct {
	// Seeds is the number of runs, which use the seeds 1 to Seeds. The default is 20. With
	// "go test -short", [Run] uses only the first tenth of them, rounded up. The flags in the package
	// documentation select other seeds.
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
	// Configure, if not nil, changes the settings of each node before it starts. Set it to
	// etcdsim.EnablePort to open the etcd port. It must not change the names or addresses of the nodes,
	// and the simulation replaces the disk, the listeners and the environment afterwards.
	Configure func(*server.Config)
	// Linearizable enables a check at the end of each seed that all updates and consistent reads were
	// linearizable, and that each local read returned a state that once existed. Watches are not checked.
	Linearizable bool
	// Timeout limits the virtual time of one seed. A seed that takes longer fails. Timeout must be
	// at least Lease. The default is one hour.
	Timeout time.Duration
}

// prepare fills in the defaults and validates the configuration.
func (c *Config) prepare() error {
	c.Seeds = cmp.Or(c.Seeds, 20)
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
// Run stops at the first seed that fails. It then leaves out as many faults as possible, prints a report
// that includes the command to replay the seed, and calls t.FailNow. Run also fails the test if cfg or a
// flag is invalid, and skips the test if the program skips every seed. The last line of output, shown by
// go test -v, contains statistics for all seeds.
//
// To minimize a failure, Run executes the calling test again from its beginning in child processes. To report a
// panic in any goroutine, it starts one more child process, and directs [runtime/debug.SetCrashOutput] to it.
// While a seed runs, GOMAXPROCS is 1 for the whole process.
func Run(t *testing.T, cfg Config, program func(t *testing.T, c *Cluster)) {
	t.Helper()
	if err := cfg.prepare(); err != nil {
		t.Fatal("simtest:", err)
	}
	// Fails needs all its seeds, because only one of them may find the bug.
	if testing.Short() && os.Getenv(failsVariable) != t.Name() {
		cfg.Seeds = (cfg.Seeds + 9) / 10
	}
	seeds, err := selectSeeds(cfg.Seeds)
	if err != nil {
		t.Fatal("simtest:", err)
	}
	s := newSuite(t, cfg, program)
	if s.skippedByTrial() {
		return
	}
	passed := true
	for seed := range seeds {
		passed = t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { s.runSeed(t, seed) })
		if !passed {
			break
		}
	}
	fmt.Fprintln(t.Output(), s.summary())
	switch {
	case !passed:
		t.FailNow()
	case s.seeds == 0:
		t.Fatal("simtest: no seed has run. Next: with -simtest.shard, run at least as many seeds as there are shards. To select one seed, use -simtest.seed instead of -run.")
	case s.skipped == s.seeds:
		t.SkipNow()
	}
}

// suite holds the state of one call of Run.
type suite struct {
	name    string // name of the test
	call    int    // position among the calls of Run in that test, starting at 1
	cfg     Config
	program func(*testing.T, *Cluster)

	began                    time.Time     // wall-clock time
	beganCPU                 time.Duration // CPU time of the process
	lastSeed                 uint64
	seeds, skipped, same     int
	virtual                  time.Duration
	elections, faults, calls int
}

func newSuite(t *testing.T, cfg Config, program func(*testing.T, *Cluster)) *suite {
	return &suite{name: t.Name(), call: countCall(t), cfg: cfg, program: program, began: time.Now(), beganCPU: host.ProcessorTime()}
}

// run is a finished run of one seed.
type run struct {
	*host.Record
	cluster *host.Cluster
	seed    uint64
}

// runOnce runs the program with one seed.
func (s *suite) runOnce(t *testing.T, seed uint64) *run {
	opts := host.Options{Seed: seed, Nodes: s.cfg.Nodes, Lease: s.cfg.Lease, Timeout: s.cfg.Timeout, Without: host.Faults(s.cfg.Without),
		Functions: s.cfg.Functions, Configure: s.cfg.Configure, Only: selectedFaults(), Timeline: *pageFlag}
	if *logFlag {
		opts.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	finishTrial := func(*run) {}
	if isTrial() {
		finishTrial = currentTrial().prepare(t, &opts)
	} else if announce, err := s.announce(seed); err != nil {
		t.Log("simtest: a panic in a goroutine will get no report, because the process that writes it cannot be started:", err)
	} else {
		opts.Started = announce
	}
	r := &run{seed: seed}
	r.cluster, r.Record = host.Run(t, opts, func(t *testing.T, c *host.Cluster) { s.program(t, (*Cluster)(c)) })
	finishTrial(r)
	s.virtual += time.Duration(r.Duration)
	s.elections += r.Elections
	s.faults += len(r.faults())
	s.calls += len(r.Calls)
	return r
}

// runSeed runs the program with one seed and prints a report if the run fails.
func (s *suite) runSeed(t *testing.T, seed uint64) {
	s.seeds++
	s.lastSeed = seed
	r := s.runOnce(t, seed)
	if r.Skipped && !t.Failed() {
		s.skipped++
		t.SkipNow()
	}
	if s.cfg.Linearizable || t.Failed() || *pageFlag {
		if v := history.Analyze(r.Calls, r.Log, r.Observations...); v != nil && s.cfg.Linearizable {
			r.failWith(t, v)
		}
	}
	if t.Failed() || *pageFlag {
		history.Explain(r.Calls, r.Log, r.KeepAlives, r.failedAt())
	}
	if isReplay() && !isTrial() {
		s.compareWithFailure(t, r)
		r.warnOfMissingFaults(t)
	}
	if t.Failed() {
		s.reportFailure(t, r)
		return
	}
	if *twiceFlag {
		s.compareWithSecondRun(t, r)
	}
	if *pageFlag && *seedFlag != 0 {
		s.writePage(t, r)
	}
}

// failWith fails the test because of a violation of linearizability.
func (r *run) failWith(t *testing.T, v *history.Violation) {
	text := "simtest: the history is not linearizable: " + v.Text + ".\nNext: report this as a bug in Arakoon, and include the test and the seed."
	fmt.Fprintln(t.Output(), text)
	if !t.Failed() {
		r.Cause = text
		r.FailedAt = cmp.Or(v.Call.End, r.Duration)
		r.Involved = v.Call.Keys()
	}
	t.Fail()
}

func (s *suite) summary() string {
	runs := float64(max(s.seeds, 1))
	cpu := max(host.ProcessorTime()-s.beganCPU, time.Millisecond).Seconds()
	var line strings.Builder
	fmt.Fprintf(&line, "simtest seeds=%d last_seed=%d seconds=%.1f", s.seeds, s.lastSeed, time.Since(s.began).Seconds())
	fmt.Fprintf(&line, "; per CPU second: virtual_seconds=%.0f calls=%.0f", s.virtual.Seconds()/cpu, float64(s.calls)/cpu)
	fmt.Fprintf(&line, "; per run: virtual_seconds=%.1f elections=%.1f faults=%.1f calls=%.0f",
		s.virtual.Seconds()/runs, float64(s.elections)/runs, float64(s.faults)/runs, float64(s.calls)/runs)
	if *twiceFlag {
		fmt.Fprintf(&line, "; same_twice=%d", s.same)
	}
	return line.String()
}
