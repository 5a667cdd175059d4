// Command tlacheck runs TLC on the bounded models of the TLA+ specifications in tla/ and compares
// each result with the expectation in tla/models.txt. A model is expected to hold with a given
// number of states, to be refuted because it omits a protocol rule, or to reach a state that shows
// that the model is large enough.
//
// TLC is downloaded from Maven Central (mvn dependency:get) and verified by its SHA-256 hash. Set
// TLA2TOOLS_JAR to use a different jar. TLC writes only to a temporary directory. A successful run
// of the short tier updates tla/checked.sum.
//
//	go run ./cmd/tools/tlacheck                                     check the short tier, two models at a time
//	go run ./cmd/tools/tlacheck --changed                           the same, but only if tla/ has changed
//	go run ./cmd/tools/tlacheck --tier nightly                      check the models that the proof covers, and the tie to it
//	go run ./cmd/tools/tlacheck --tier all                          check all models
//	go run ./cmd/tools/tlacheck --only TLogPaxos/lease --output json
//	go run ./cmd/tools/tlacheck --only TLogPaxos/lease --measure    print the line for models.txt
//	go run ./cmd/tools/tlacheck --traces 100                        validate simulator runs against the specification
//
// The last line of output is "models=N passed=N failed=N seconds=S". The exit status is 1 if a
// model failed and 2 if the check could not be run.
//
// # Reading order
//
//	main.go                   the command line
//	models.go                 the bounded models and their expected results
//	run.go                    running TLC on the models
//	output.go                 parsing the output of TLC
//	report.go                 printing the results
//	checked.go                the fingerprint of the specifications at the last successful check
//	traces.go, traces_run.go  validating simulator runs against TLogCore
//	tracedata.go              the batches of runs that TLC receives
//	corrupt.go                the corruptions of a trace that validation must detect
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/tools/internal/tlc"
)

// manyModels is the number of models above which it is worth building a class data archive to speed
// up the start of TLC.
const manyModels = 10

const (
	exitFailed = 1
	exitUsage  = 2
)

type settings struct {
	dir, tier, only, output string
	jobs, heapMB            int
	limit                   time.Duration
	measure, changed        bool
	traces                  int
	seed                    uint64
}

func main() {
	var s settings
	flag.StringVar(&s.dir, "dir", "tla", "`directory` that contains the specifications")
	flag.StringVar(&s.tier, "tier", tierShort, "tier of models to check: short, nightly, long or all")
	flag.StringVar(&s.only, "only", "", "check only these comma-separated `models`, such as TLogPaxos/lease")
	flag.StringVar(&s.output, "output", "text", "output format: text or json")
	flag.IntVar(&s.jobs, "jobs", 2, "number of models to check in parallel")
	flag.IntVar(&s.heapMB, "heap", 2048, "Java heap size per model, in `MiB`")
	flag.DurationVar(&s.limit, "limit", time.Hour, "time limit per model")
	flag.BoolVar(&s.measure, "measure", false, "print the measured results in the format of models.txt")
	flag.BoolVar(&s.changed, "changed", false, "skip the check if the specifications and models are unchanged since the short tier last passed")
	flag.IntVar(&s.traces, "traces", 0, "instead of checking models, validate this many simulator `runs` and corrupted copies of them")
	flag.Uint64Var(&s.seed, "seed", 1, "first simulator `seed` for --traces")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	failed, err := run(ctx, s)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "tlacheck: %v\n", err)
		os.Exit(exitUsage)
	}
	if failed {
		os.Exit(exitFailed)
	}
}

// run performs the check selected by s and reports whether it failed. An error means that the check
// could not be run.
func run(ctx context.Context, s settings) (bool, error) {
	if s.output != "text" && s.output != "json" || s.jobs < 1 || flag.NArg() > 0 {
		return false, fmt.Errorf("invalid arguments. Next: run with --help for usage")
	}
	if s.traces > 0 {
		return validateTraces(ctx, s)
	}
	all, err := loadModels(s.dir)
	if err != nil {
		return false, err
	}
	if s.changed {
		if same, err := isChecked(s.dir); same || err != nil {
			fmt.Printf("models=0: the specifications and models match the fingerprint in %s\n", checkedSum)
			return false, err
		}
	}
	models, err := choose(all, s.tier, names(s.only))
	if err != nil {
		return false, err
	}
	c, err := newChecker(ctx, s)
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(c.work)
	start := time.Now()
	p := report{out: os.Stdout, json: s.output == "json", measure: s.measure}
	if len(models) > manyModels {
		c.shareClasses(ctx, models[len(models)-1])
	}
	c.checkAll(ctx, models, s.jobs, p.add)
	p.sum(time.Since(start))
	if p.failed == 0 && ctx.Err() == nil && s.only == "" && (s.tier == tierShort || s.tier == "all") {
		return false, writeFingerprint(s.dir)
	}
	return p.failed > 0, nil
}

// validateTraces validates simulator runs against the specification. It returns true if TLC rejects
// a valid trace or fails to detect a corrupted one.
func validateTraces(ctx context.Context, s settings) (bool, error) {
	c, err := newChecker(ctx, s)
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(c.work)
	err = runTraces(ctx, &tracer{c: c, out: os.Stdout}, s.seed, s.traces)
	if errors.Is(err, errRejected) || errors.Is(err, errUndetected) {
		fmt.Fprintf(os.Stderr, "tlacheck: %v\n", err)
		return true, nil
	}
	return false, err
}

func names(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func newChecker(ctx context.Context, s settings) (*checker, error) {
	java, err := tlc.FindJava()
	if err != nil {
		return nil, err
	}
	jar, err := tlc.FindJar(ctx)
	if err != nil {
		return nil, err
	}
	if jar, err = filepath.Abs(jar); err != nil {
		return nil, err
	}
	work, err := os.MkdirTemp("", "tla-")
	if err != nil {
		return nil, err
	}
	return &checker{java: java, jar: jar, dir: s.dir, work: work, heapMB: s.heapMB, limit: s.limit}, nil
}
