package simtest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// A panic in a goroutine of the program ends the process, and nothing inside the process can prevent that. Such a
// crash is therefore reported by a watchdog, which is a child process that runs the test binary. The test sends it a
// notice for each seed, and the Go runtime sends it the stack of the crash, both over the same socket. The watchdog
// then minimizes the seed in trials of its own.

// watchdogVariable is the environment variable that makes a process a watchdog.
const watchdogVariable = "ARAKOON_SIMTEST_WATCHDOG"

// A notice announces a seed to the watchdog. It is sent as noticePrefix and one line of JSON.
type notice struct {
	Trial    trial
	Bubble   int           // ID of the seed's synctest bubble
	Minimize time.Duration // time limit for minimizing a crash
	Command  string        // command that runs the test
}

const noticePrefix = "\x00"

// The watchdog gets the directory and the environment that the process had before any test changed them.
var (
	initialDirectory, _ = os.Getwd()
	initialEnvironment  = os.Environ()
)

func init() {
	if os.Getenv(watchdogVariable) == "" {
		return
	}
	_ = os.Unsetenv(watchdogVariable) // cannot fail for this name
	runWatchdog(os.Stdin, os.Stdout)
	syscall.Exit(0) // os.Exit would complain that no coverage profile can be written
}

// watchdog starts the watchdog, and returns the socket to it.
var watchdog = sync.OnceValues(func() (*os.File, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	own, other, err := tinySocketPair()
	if err != nil {
		return nil, err
	}
	defer other.Close()
	cmd := &exec.Cmd{Path: self, Dir: initialDirectory, Env: append(initialEnvironment, watchdogVariable+"=1"), Stdin: other, Stdout: os.Stderr, Stderr: os.Stderr}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	// The watchdog exits when this process does, because the socket is then closed.
	return own, debug.SetCrashOutput(own, debug.CrashOptions{})
})

// tinySocketPair returns two connected sockets whose buffers hold only a few writes.
func tinySocketPair() (a, b *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	for _, fd := range fds {
		syscall.CloseOnExec(fd)
		// With larger buffers, the report still appears, but possibly after go test has exited.
		_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF, 1)
		_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUF, 1)
	}
	return os.NewFile(uintptr(fds[0]), "watchdog"), os.NewFile(uintptr(fds[1]), "test"), nil
}

// announce returns a function that sends the notice for a seed, given the ID of its bubble.
func (s *suite) announce(seed uint64) (func(bubble int), error) {
	socket, err := watchdog()
	n := notice{Trial: s.newTrial(seed), Minimize: *minimizeFlag, Command: s.testCommand()}
	if isReplay() {
		n.Trial.IsReplay = true
		n.Minimize = 0
	}
	return func(bubble int) {
		n.Bubble = bubble
		encoded, _ := json.Marshal(n) // cannot fail for this type
		// If the watchdog has been killed, the test can still run.
		_, _ = socket.WriteString(noticePrefix + string(encoded) + "\n")
	}, err
}

// runWatchdog waits until the test process ends, and prints a report if a seed has crashed it.
//
// The runtime prints the last two lines of a stack in about a dozen writes. The watchdog stops reading before them,
// which keeps the crashing process alive until the report is ready. Otherwise go test could exit first.
func runWatchdog(socket io.Reader, out io.Writer) {
	latest := map[string]notice{} // by test, because tests may run in parallel
	var received []byte
	for next := make([]byte, 1); !bytes.HasSuffix(received, []byte("\ncreated by ")); {
		if _, err := socket.Read(next); err != nil {
			break
		}
		received = append(received, next[0])
		if encoded, isNotice := bytes.CutPrefix(received, []byte(noticePrefix)); isNotice && next[0] == '\n' {
			var n notice
			_ = json.Unmarshal(encoded, &n) // an invalid notice matches no crash
			latest[n.Trial.Test] = n
			received = nil
		}
	}
	var report strings.Builder
	crash, bubble := host.ExplainCrash(string(received))
	for _, n := range latest {
		if bubble != 0 && n.Bubble == bubble {
			n.reportCrash(&report, crash)
		}
	}
	var indented bytes.Buffer // like the output of a test
	for line := range strings.Lines(report.String()) {
		indented.WriteString("    " + line)
	}
	_, _ = io.Copy(io.Discard, socket) // lets the process finish
	_, _ = indented.WriteTo(out)
}

// crashAttempts is the number of trials that may be needed to repeat a crash, because a seed need not replay exactly.
const crashAttempts = 3

// reportCrash minimizes the seed that has crashed, and prints its report.
func (n notice) reportCrash(out io.Writer, crash host.Failure) {
	fmt.Fprintf(out, "\nsimtest: seed %d of %s has crashed the test process.\n", n.Trial.Seed, n.Trial.Test)
	c := crashTrials{trial: n.Trial, crash: crash}
	repeated := false
	for attempt := 0; attempt < crashAttempts && !repeated; attempt++ {
		repeated = c.crashes(context.Background())
	}
	selection := []string{fmt.Sprint("-simtest.seed=", n.Trial.Seed)}
	report := ""
	if repeated {
		ctx, cancel := context.WithTimeout(context.Background(), n.Minimize)
		defer cancel()
		all := c.faults
		faults := shrink(all, func(faults []string) bool { return c.crashes(ctx, faultsArgument(faults)) })
		printMinimized(out, faults, all)
		selection = append(selection, faultsArgument(faults))
		report = c.describe(faultsArgument(faults))
	}
	if report == "" {
		report = c.crash.Cause + "\nThe events and calls before the crash are unknown, because the seed did not repeat exactly.\n"
	}
	fmt.Fprint(out, report)
	printReplay(out, n.Command, n.Trial.IsReplay, selection...)
}

// crashTrials repeats a seed that has crashed.
type crashTrials struct {
	trial trial
	// These fields describe the latest run that has crashed in the same place.
	crash  host.Failure
	last   position
	faults []string
}

// crashes runs a trial, and reports whether it crashes in the same place.
func (c *crashTrials) crashes(ctx context.Context, flags ...string) bool {
	file, err := temporaryFile()
	if err != nil {
		return false
	}
	defer os.Remove(file)
	tr := c.trial
	tr.TrailFile = file
	crash, bubble := host.ExplainCrash(tr.run(ctx, append(flags, "-simtest.page=false")...))
	last, faults, err := readTrail(file)
	if bubble == 0 || crash.Place != c.crash.Place || err != nil {
		return false
	}
	c.crash = crash
	c.last = last
	c.faults = faults
	return true
}

// describe returns the report of a trial that stops just before the crash. It returns "" if the crash came first.
func (c *crashTrials) describe(flags ...string) (report string) {
	tr := c.trial
	tr.StopWith = &c.crash
	tr.StopAt = c.last
	for attempt := 0; attempt < crashAttempts && report == ""; attempt++ {
		report = withoutMarkers(trialReport(tr.run(context.Background(), flags...)))
		// Another goroutine may have been about to crash at the same position in the run.
		tr.StopAt.Step--
	}
	return report
}

// temporaryFile creates an empty file that the caller must remove.
func temporaryFile() (name string, err error) {
	f, err := os.CreateTemp("", "simtest-")
	if err != nil {
		return "", err
	}
	return f.Name(), f.Close()
}
