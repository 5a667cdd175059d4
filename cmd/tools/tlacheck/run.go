package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// checker runs TLC on bounded models.
type checker struct {
	java, jar string
	dir       string // directory that contains the specifications
	work      string // temporary directory for TLC's working files
	heapMB    int
	limit     time.Duration // time limit per model
	classes   string        // path of the JVM class data archive, or "" if there is none
}

// result is the outcome of checking one model.
type result struct {
	model
	Outcome outcome
	Took    time.Duration
	CPU     time.Duration // CPU time used, which is independent of machine load
	Failure string        // why the check failed, or "" if the model behaved as expected
}

// checkAll checks the models using the given number of parallel jobs. It calls done with each
// result in order of completion. The calls of done are serialized.
func (c *checker) checkAll(ctx context.Context, models []model, jobs int, done func(result)) {
	var mu sync.Mutex
	var workers errgroup.Group
	workers.SetLimit(jobs)
	for _, m := range models {
		if ctx.Err() != nil {
			break // start no further models after cancellation
		}
		workers.Go(func() error {
			r := c.check(ctx, m)
			mu.Lock()
			defer mu.Unlock()
			done(r)
			return nil
		})
	}
	_ = workers.Wait() // failures are part of the results
}

// check runs TLC on one model and compares the outcome with the expectation.
func (c *checker) check(ctx context.Context, m model) result {
	start := time.Now()
	o, cpu, err := c.run(ctx, m)
	r := result{model: m, Outcome: o, Took: time.Since(start), CPU: cpu}
	if err != nil {
		r.Failure = err.Error()
	} else {
		r.Failure = mismatch(m, o)
	}
	return r
}

// run executes TLC on a model and returns the outcome and the CPU time used. Each run gets its own
// directory, because TLC unpacks its standard modules into java.io.tmpdir and concurrent runs would
// overwrite each other's files.
func (c *checker) run(ctx context.Context, m model) (outcome, time.Duration, error) {
	folder := filepath.Join(c.work, m.Name)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return outcome{}, 0, err
	}
	defer os.RemoveAll(folder)
	ctx, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.java, c.arguments(m, folder)...)
	cmd.Dir = c.dir
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out
	ran := cmd.Run()
	if ctx.Err() != nil {
		return outcome{}, 0, fmt.Errorf("stopped: %w", context.Cause(ctx))
	}
	if cmd.ProcessState == nil {
		return outcome{}, 0, fmt.Errorf("start TLC: %w", ran)
	}
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	text := out.Bytes()
	o, err := parseOutput(bytes.NewReader(text))
	if err != nil {
		return outcome{}, 0, err
	}
	if o.End == endUnknown {
		// TLC's exit status is of interest only when its output contains no verdict.
		return o, cpu, fmt.Errorf("TLC exited without a verdict: %v: %s", ran, tail(text))
	}
	return o, cpu, nil
}

// shareClasses runs TLC once to create a class data sharing archive, which speeds up later runs.
// For most models, loading the classes takes about as long as the check itself. Java versions
// before 13 cannot create the archive, and later runs then proceed without it.
func (c *checker) shareClasses(ctx context.Context, m model) {
	file := filepath.Join(c.work, "tlc.jsa")
	args := append([]string{"-XX:ArchiveClassesAtExit=" + file}, c.arguments(m, c.work)...)
	cmd := exec.CommandContext(ctx, c.java, args...)
	cmd.Dir = c.dir
	_ = cmd.Run() // only the archive matters here, and the model is checked again later
	if _, err := os.Stat(file); err == nil {
		c.classes = file
	}
}

// quickSeconds is the CPU time up to which a model runs without the JVM's optimising compiler. For
// such short runs, the compiler was measured to take half of the total time.
const quickSeconds = 10

// arguments returns the java command line for checking m. It fixes TLC's random seed and
// fingerprint function, so that a failing model always gives the same counterexample. It uses a
// single worker to keep the search strictly breadth-first. Checking two models in parallel also
// uses two cores better than one model with two workers.
func (c *checker) arguments(m model, folder string) []string {
	compiler := "-XX:TieredStopAtLevel=4"
	if m.Seconds <= quickSeconds {
		compiler = "-XX:TieredStopAtLevel=1"
	}
	args := []string{"-Xss16m", compiler}
	if c.classes != "" {
		args = append(args, "-XX:SharedArchiveFile="+c.classes)
	}
	args = append(args, "-Xmx"+strconv.Itoa(c.heapMB)+"m", "-XX:+UseSerialGC",
		// Transparent huge pages reduce the run time by about a sixth where they are available.
		"-XX:+IgnoreUnrecognizedVMOptions", "-XX:+UseTransparentHugePages",
		"-Djava.io.tmpdir="+folder, "-cp", c.jar, "tlc2.TLC", "-tool", "-workers", "1", "-fp", "0", "-seed", "0",
		"-nowarning", "-metadir", folder, "-config", m.config())
	if m.Expect == expectSampled {
		args = append(args, "-depth", "100", "-simulate", "num="+strconv.FormatInt(m.States, 10))
	}
	return append(args, m.spec())
}

// tail returns the last 2000 bytes of TLC's output, for use in error messages.
func tail(text []byte) string {
	const enough = 2000
	text = bytes.TrimSpace(text)
	return string(text[max(0, len(text)-enough):])
}
