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

// goroutine is one entry of a dump of stacks.
type goroutine struct {
	id     int
	state  string // such as "sync.Mutex.Lock", or "sleep (durable)" if it lets virtual time advance
	bubble int    // 0: none
	frames []frame
}

type goroutines []goroutine

// frame is a call on a stack, the innermost first; the last one is where the goroutine was started.
type frame struct{ function, line string }

var (
	goroutineHeader = regexp.MustCompile(`^goroutine (\d+) .*?\[([^,\]]+)(?:.*synctest bubble (\d+))?`)
	stackFrame      = regexp.MustCompile(`(?m)^(?:created by )?(\S+?)(?:\([^()]*\)| in goroutine \d+)?\n\t(.+:\d+)`)
)

// parseGoroutines reads what runtime.Stack has printed.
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

// self returns the calling goroutine, without frames.
func self() goroutine {
	header := make([]byte, 100)
	return parseGoroutines(header[:runtime.Stack(header, false)])[0]
}

// goroutines returns those of the bubble, without the caller.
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

// ofProgram leaves out the goroutines of the clients, the cluster and package testing.
func (gs goroutines) ofProgram() goroutines {
	return gs.only(func(g goroutine) bool {
		return slices.ContainsFunc(g.frames, frame.ofProgram) || !slices.ContainsFunc(g.frames, frame.ofHarness)
	})
}

// holdingUpTime returns the goroutines that keep virtual time from advancing.
func (gs goroutines) holdingUpTime() goroutines {
	return gs.only(func(g goroutine) bool { return !strings.Contains(g.state, "(durable)") })
}

var blockedState = regexp.MustCompile(`^(sync\.|IO wait|chan |select)`)

// allBlocked reports whether there are goroutines, and none of them runs or waits for a processor.
func (gs goroutines) allBlocked() bool {
	return len(gs) > 0 && !slices.ContainsFunc(gs, func(g goroutine) bool { return !blockedState.MatchString(g.state) })
}

var harnessFunction = regexp.MustCompile(`^(testing[./]|github.com/openvstorage/arakoon-go/(core|kvstore|realnet|model|sim)[./])`)

func (f frame) ofHarness() bool {
	return harnessFunction.MatchString(f.function) && !strings.Contains(f.line, "_test.go:") && !strings.Contains(f.function, "/examples/")
}

// ofProgram reports whether a frame is neither Arakoon's nor the standard library's. The import paths
// of that have no dot before their first slash, but neither need the program's own module.
func (f frame) ofProgram() bool {
	first, _, nested := strings.Cut(f.function, "/")
	info, ok := debug.ReadBuildInfo()
	ownModule := ok && info.Main.Path != "" && strings.HasPrefix(f.function, info.Main.Path)
	return !f.ofHarness() && (nested && strings.Contains(first, ".") || ownModule || strings.Contains(f.line, "_test.go:"))
}

// lines shows where a goroutine is in the program, or in the standard library if it is only there.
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

// String lists the goroutines, and those that are at the same place once.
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

// timeStandsStill explains goroutines that wait for something that the bubble doesn't know.
func timeStandsStill(holding, all goroutines) string {
	waitsFor := func(what string) bool {
		return slices.ContainsFunc(holding, func(g goroutine) bool { return strings.Contains(g.state, what) })
	}
	others := all.ofProgram().only(func(g goroutine) bool { return strings.Contains(g.state, "(durable)") })
	switch {
	case waitsFor("IO wait"):
		return fmt.Sprintf("simtest: virtual time stands still, because the program blocks on a real socket:\n%v"+
			"The rest of the program is here:\n%v"+
			"Next: give the program a connection from net.Pipe, or call the other side directly, such as a handler with httptest.NewRecorder.", holding, others)
	case waitsFor("Mutex"):
		return fmt.Sprintf("simtest: virtual time stands still, because the program waits for a sync.Mutex, or for a sync.Once:\n%v"+
			"Its holder is one of these, which wait for the cluster or for time:\n%v"+
			"Next: unlock it before you call the client or sleep, or take a channel as the lock: lock <- struct{}{} … <-lock.", holding, others)
	default:
		return fmt.Sprintf("simtest: virtual time stands still, because the program waits for a channel or a sync.WaitGroup from outside the test:\n%v"+
			"Next: make it inside the function that you give to Run; take contexts from that function's t.", holding)
	}
}

func neverWaits(busy goroutines) string {
	return fmt.Sprintf("simtest: virtual time stands still, because the program has computed for %v without waiting:\n%v"+
		"Next: let a loop that polls call time.Sleep, and end it when its context has ended.", busyLimit, busy)
}

func leftBehind(left goroutines) string {
	return fmt.Sprintf("simtest: goroutines are left behind, a minute of virtual time after the test has returned:\n%v"+
		"Next: give them t.Context(), which ends with the test, or stop them in t.Cleanup.", left)
}

func neverEnds(timeout time.Duration, waiting goroutines) string {
	return fmt.Sprintf("simtest: the test has not ended after %v of virtual time:\n%v"+
		"Next: look at what these wait for. If the test is meant to take longer, raise Config.Timeout.", timeout, waiting)
}
