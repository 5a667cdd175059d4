package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// Checks that no world can make: of the processes that run them.
const (
	checkDied = "worker-died" // inside a seed
	checkHung = "worker-hung" // it did not end a seed in time
)

// means says why it matters that a check has fired.
func explainCheck(check string) string {
	switch check {
	case checkDied:
		return "The process that ran this seed ended in the midst of it: a crash that no check could catch, or it took all memory."
	case checkHung:
		return "The process that ran this seed did not come to an end: something goes round in circles."
	default:
		return sim.Explain(check)
	}
}

// maxStderrBytes is how much of a worker's standard error is kept, in bytes: a stack.
const maxStderrBytes = 8 << 10

// worker is a process that runs seeds, as its parent sees it.
type worker struct {
	cmd     *exec.Cmd
	in      io.WriteCloser
	results *json.Decoder
	errs    headBuffer
}

// startWorker starts this program again, as a worker.
func startWorker(args ...string) (*worker, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	w := &worker{cmd: exec.Command(self, append([]string{"worker"}, args...)...)}
	w.cmd.Stderr = &w.errs
	if w.in, err = w.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	w.results = json.NewDecoder(out)
	if err := w.cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting a worker: %w", err)
	}
	return w, nil
}

// run lets the worker run one seed. A worker that dies or hangs gives an answer of
// its own kind, and is no use afterwards; so is one whose context has ended.
func (w *worker) run(ctx context.Context, seed uint64, limit time.Duration) (a *seedResult, usable bool, err error) {
	stop := context.AfterFunc(ctx, func() { _ = w.cmd.Process.Kill() }) // it may be dead already
	defer stop()
	watch := startWatchdog(w.cmd.Process, limit)
	defer watch.end()
	a = &seedResult{}
	err = json.NewEncoder(w.in).Encode(seedTask{Seed: seed})
	if err == nil {
		err = w.results.Decode(a)
	}
	if err == nil && a.Seed == seed {
		return a, true, nil
	}
	how := w.end()
	switch {
	case ctx.Err() != nil:
		return nil, false, ctx.Err()
	case watch.hung.Load():
		return workerFailure(seed, checkHung, "the worker did not end within %v of its processor: %s", limit, how), false, nil
	case err == nil:
		return nil, false, fmt.Errorf("a worker was given seed %d and answered seed %d", seed, a.Seed)
	default:
		return workerFailure(seed, checkDied, "the worker ended inside this seed: %s", how), false, nil
	}
}

// lost is the answer of a worker that gave none.
func workerFailure(seed uint64, check, format string, args ...any) *seedResult {
	return &seedResult{Seed: seed, Failure: &cluster.Failure{Check: check, Text: fmt.Sprintf(format, args...)}}
}

// end closes the worker's input, waits for its end, and returns how it was.
func (w *worker) end() string {
	_ = w.in.Close() // it may be dead
	err := w.cmd.Wait()
	var exit *exec.ExitError
	switch text := w.errs.String(); {
	case err == nil && text == "":
		return "it ended by itself"
	case err == nil || errors.As(err, &exit) && text != "":
		return fmt.Sprintf("%v\n%s", w.cmd.ProcessState, text)
	default:
		return err.Error()
	}
}

// tail keeps the first lines of what a process says at its end: a Go program that
// dies says why before it prints its stacks.
type headBuffer struct{ kept bytes.Buffer }

// Write implements io.Writer.
func (t *headBuffer) Write(p []byte) (int, error) {
	t.kept.Write(p[:min(len(p), max(maxStderrBytes-t.kept.Len(), 0))])
	return len(p), nil
}

func (t *headBuffer) String() string { return strings.TrimSpace(t.kept.String()) }
