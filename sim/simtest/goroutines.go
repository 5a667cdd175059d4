package simtest

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"
)

// goroutine describes one goroutine in a stack dump.
type goroutine struct {
	id int
	// state is the wait reason, such as "sync.Mutex.Lock". It contains "(durable)" if the goroutine
	// is blocked in a way that allows virtual time to advance.
	state  string
	bubble int // ID of the synctest bubble, or 0 if the goroutine is not in one
	frames []frame
}

type goroutines []goroutine

// frame is one call in a stack trace. Frames are ordered innermost first, and the last frame is the
// go statement that created the goroutine.
type frame struct{ function, line string }

var (
	goroutineHeader = regexp.MustCompile(`^goroutine (\d+) .*?\[([^,\]]+)(?:.*synctest bubble (\d+))?`)
	stackFrame      = regexp.MustCompile(`(?m)^(?:created by )?(\S+?)(?:\([^()]*\)| in goroutine \d+)?\n\t(.+:\d+)`)
)

// parseGoroutines parses the output of runtime.Stack.
func parseGoroutines(dump []byte) (all goroutines) {
	for text := range strings.SplitSeq(string(dump), "\n\n") {
		header := goroutineHeader.FindStringSubmatch(text)
		if header == nil {
			continue
		}
		g := goroutine{state: header[2]}
		g.id, _ = strconv.Atoi(header[1])
		g.bubble, _ = strconv.Atoi(header[3])
		for _, m := range stackFrame.FindAllStringSubmatch(text, -1) {
			g.frames = append(g.frames, frame{m[1], m[2]})
		}
		all = append(all, g)
	}
	return all
}

// self returns the goroutine ID and the synctest bubble of the caller. The stack frames in the
// result are incomplete and must not be used.
func self() goroutine {
	header := make([]byte, 100)
	return parseGoroutines(header[:runtime.Stack(header, false)])[0]
}

// goroutines returns all goroutines in the cluster's synctest bubble, except the calling one.
func (c *Cluster) goroutines() goroutines {
	for size := 128 << 10; ; size *= 4 {
		dump := make([]byte, size)
		if n := runtime.Stack(dump, true); n < size {
			return parseGoroutines(dump[:n])[1:].only(func(g goroutine) bool { return g.bubble == int(c.bubble.Load()) })
		}
	}
}

func (gs goroutines) only(keep func(goroutine) bool) goroutines {
	return slices.DeleteFunc(slices.Clone(gs), func(g goroutine) bool { return !keep(g) })
}

// ofProgram returns the goroutines that belong to the program under test. It omits the internal
// goroutines of the clients, the cluster and package testing.
func (gs goroutines) ofProgram() goroutines {
	return gs.only(func(g goroutine) bool {
		return slices.ContainsFunc(g.frames, frame.ofProgram) || !slices.ContainsFunc(g.frames, frame.ofHarness)
	})
}

// notDurablyBlocked returns the goroutines that prevent virtual time from advancing.
func (gs goroutines) notDurablyBlocked() goroutines {
	return gs.only(func(g goroutine) bool { return !strings.Contains(g.state, "(durable)") })
}

var blockedState = regexp.MustCompile(`^(sync\.|IO wait|chan |select)`)

// allBlocked reports whether gs is not empty and all of its goroutines are blocked, rather than
// running or runnable.
func (gs goroutines) allBlocked() bool {
	return len(gs) > 0 && !slices.ContainsFunc(gs, func(g goroutine) bool { return !blockedState.MatchString(g.state) })
}

var harnessFunction = regexp.MustCompile(`^(testing[./]|github.com/openvstorage/arakoon-go/(core|kvstore|realnet|model|sim)[./])`)

func (f frame) ofHarness() bool {
	return harnessFunction.MatchString(f.function) && !strings.Contains(f.line, "_test.go:") && !strings.Contains(f.function, "/examples/")
}

// ofProgram reports whether f belongs to the program under test, rather than to Arakoon or the
// standard library. Third-party packages are recognized by a dot in the first element of the import
// path. The main module is checked separately, because its path need not contain a dot.
func (f frame) ofProgram() bool {
	first, _, nested := strings.Cut(f.function, "/")
	info, ok := debug.ReadBuildInfo()
	ownModule := ok && info.Main.Path != "" && strings.HasPrefix(f.function, info.Main.Path)
	return !f.ofHarness() && (nested && strings.Contains(first, ".") || ownModule || strings.Contains(f.line, "_test.go:"))
}

// lines formats the innermost frames of g that belong to the program under test. If there are none,
// it formats the two outermost frames instead.
func (g goroutine) lines() string {
	const most = 4
	frames := slices.DeleteFunc(slices.Clone(g.frames), func(f frame) bool { return !f.ofProgram() })
	if len(frames) == 0 {
		frames = g.frames[max(len(g.frames)-2, 0):]
	}
	var text strings.Builder
	for _, f := range frames[:min(len(frames), most)] {
		fmt.Fprintf(&text, "    %s  %s\n", f.line, f.function[strings.LastIndex(f.function, "/")+1:])
	}
	return text.String()
}

// String formats the states and stack frames of the goroutines, omitting duplicates.
func (gs goroutines) String() string {
	const most = 8
	var places []string
	for _, g := range gs {
		if place := "  " + strings.TrimSuffix(g.state, " (durable)") + ":\n" + g.lines(); !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return strings.Join(places[:min(len(places), most)], "")
}

// explainBlocked returns the failure message for a test in which virtual time cannot advance.
// holding lists the goroutines that cause this by blocking on a socket, a mutex or a channel from
// outside the synctest bubble.
func explainBlocked(holding, all goroutines) string {
	waitsFor := func(what string) bool {
		return slices.ContainsFunc(holding, func(g goroutine) bool { return strings.Contains(g.state, what) })
	}
	others := all.ofProgram().only(func(g goroutine) bool { return strings.Contains(g.state, "(durable)") })
	switch {
	case waitsFor("IO wait"):
		return fmt.Sprintf("simtest: virtual time cannot advance, because the program is blocked on a real socket:\n%v"+
			"The other goroutines of the program are at:\n%v"+
			"Next: use a connection from net.Pipe, or call the server code directly, for example an HTTP handler with httptest.NewRecorder.", holding, others)
	case waitsFor("Mutex"):
		return fmt.Sprintf("simtest: virtual time cannot advance, because the program is blocked on a sync.Mutex or sync.Once:\n%v"+
			"The lock is held by one of these goroutines, which are waiting for the cluster or a timer:\n%v"+
			"Next: unlock the mutex before calling the client or sleeping, or use a channel with a capacity of 1 as the lock.", holding, others)
	default:
		return fmt.Sprintf("simtest: virtual time cannot advance, because the program is blocked on a channel or sync.WaitGroup that was created outside the test function:\n%v"+
			"Next: create it inside the function that you pass to Run, and derive contexts from that function's t.Context().", holding)
	}
}

func explainBusy(busy goroutines) string {
	return fmt.Sprintf("simtest: virtual time cannot advance, because the program has used %v of CPU time without blocking:\n%v"+
		"Next: call time.Sleep in polling loops, and exit them when their context is done.", busyLimit, busy)
}

func explainLeak(left goroutines) string {
	return fmt.Sprintf("simtest: goroutine leak: these goroutines are still running more than a minute of virtual time after the test function returned:\n%v"+
		"Next: pass them t.Context(), which is canceled when the test ends, or stop them in t.Cleanup.", left)
}

func explainTimeout(timeout time.Duration, waiting goroutines) string {
	return fmt.Sprintf("simtest: the test timed out after %v of virtual time. Its goroutines are blocked at:\n%v"+
		"Next: check why these goroutines are blocked. If the test needs more time, increase Config.Timeout.", timeout, waiting)
}
