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

	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// These check names report failures of a worker process, which the simulation itself cannot detect.
const (
	checkDied = "worker-died" // the worker exited while running a seed
	checkHung = "worker-hung" // the worker exceeded the time limit for a seed
)

// explainCheck returns a description of what a failure of the named check means.
func explainCheck(id string) string {
	switch id {
	case checkDied:
		return "The worker process exited while running this seed. It either crashed in a way that no check could catch or ran out of memory."
	case checkHung:
		return "The worker process did not finish this seed in time, probably because of an infinite loop."
	default:
		return check.Explain(id)
	}
}

// maxStderrBytes limits how much of a worker's standard error is kept. It is enough for a stack
// trace.
const maxStderrBytes = 8 << 10

// worker is the parent's handle to a subprocess that runs seeds.
type worker struct {
	cmd     *exec.Cmd
	in      io.WriteCloser
	results *json.Decoder
	errs    headBuffer
}

// startWorker runs this executable with the worker command and the given arguments.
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

// run sends a task to the worker and waits for the result. If the worker dies or hangs, the result
// is a failure named checkDied or checkHung. If usable is false, the caller must discard the
// worker. This happens after such a failure and after any error, including cancellation of ctx.
func (w *worker) run(ctx context.Context, task seedTask, limit time.Duration) (a *seedResult, usable bool, err error) {
	seed := task.Seed
	stop := context.AfterFunc(ctx, func() { _ = w.cmd.Process.Kill() }) // the process may have exited already
	defer stop()
	watch := startWatchdog(w.cmd.Process, limit)
	defer watch.end()
	a = &seedResult{}
	err = json.NewEncoder(w.in).Encode(task)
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
		return workerFailure(seed, checkHung, "the worker did not finish within %v of CPU time: %s", limit, how), false, nil
	case err == nil:
		return nil, false, fmt.Errorf("sent seed %d to a worker, but received the result for seed %d", seed, a.Seed)
	default:
		return workerFailure(seed, checkDied, "the worker exited while running this seed: %s", how), false, nil
	}
}

// workerFailure returns a failed result for a seed whose worker did not respond.
func workerFailure(seed uint64, check, format string, args ...any) *seedResult {
	return &seedResult{Seed: seed, Failure: &cluster.Failure{Check: check, Text: fmt.Sprintf(format, args...)}}
}

// end closes the worker's standard input, waits for it to exit, and returns a description of its
// exit status and error output.
func (w *worker) end() string {
	_ = w.in.Close() // the process may have exited already
	err := w.cmd.Wait()
	var exit *exec.ExitError
	switch text := w.errs.String(); {
	case err == nil && text == "":
		return "exit status 0"
	case err == nil || errors.As(err, &exit) && text != "":
		return fmt.Sprintf("%v\n%s", w.cmd.ProcessState, text)
	default:
		return err.Error()
	}
}

// headBuffer keeps the first maxStderrBytes bytes written to it and discards the rest. The
// beginning is the useful part, because a crashing Go program prints the cause before the stack
// traces.
type headBuffer struct{ kept bytes.Buffer }

// Write implements io.Writer.
func (t *headBuffer) Write(p []byte) (int, error) {
	t.kept.Write(p[:min(len(p), max(maxStderrBytes-t.kept.Len(), 0))])
	return len(p), nil
}

func (t *headBuffer) String() string { return strings.TrimSpace(t.kept.String()) }
