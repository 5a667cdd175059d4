package host

import (
	"fmt"
	"path"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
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

// Goroutines is a list of goroutines.
type Goroutines []goroutine

// frame is one call in a stack trace. Frames are ordered innermost first, and the last frame is the
// go statement that created the goroutine.
type frame struct{ function, line string }

var goroutineHeader = regexp.MustCompile(`^goroutine (\d+) .*?\[([^,\]]+)(?:.*synctest bubble (\d+))?`)

// parseGoroutines parses the output of runtime.Stack.
func parseGoroutines(dump []byte) (all Goroutines) {
	for text := range strings.SplitSeq(string(dump), "\n\n") {
		lines := strings.Split(text, "\n")
		header := goroutineHeader.FindStringSubmatch(lines[0])
		if header == nil {
			continue
		}
		g := goroutine{state: header[2]}
		g.id, _ = strconv.Atoi(header[1])
		g.bubble, _ = strconv.Atoi(header[3])
		for i := 2; i < len(lines); i++ {
			if location, isLocation := strings.CutPrefix(lines[i], "\t"); isLocation {
				g.frames = append(g.frames, parseFrame(lines[i-1], location))
			}
		}
		all = append(all, g)
	}
	return all
}

// parseFrame parses the two lines of one call in a stack dump.
func parseFrame(call, location string) frame {
	location, _, _ = strings.Cut(location, " +0x")
	if creator, isCreator := strings.CutPrefix(call, "created by "); isCreator {
		creator, _, _ = strings.Cut(creator, " in goroutine")
		return frame{creator, location}
	}
	return frame{call[:max(strings.LastIndexByte(call, '('), 0)], location}
}

// self returns the goroutine ID and the synctest bubble of the caller. The stack frames in the
// result are incomplete and must not be used.
func self() goroutine {
	header := make([]byte, 100)
	return parseGoroutines(header[:runtime.Stack(header, false)])[0]
}

// Goroutines returns all goroutines in the cluster's synctest bubble, except the calling one.
func (c *Cluster) Goroutines() Goroutines {
	for size := 1 << 20; ; size *= 4 {
		dump := make([]byte, size)
		if n := runtime.Stack(dump, true); n < size {
			return parseGoroutines(dump[:n])[1:].only(func(g goroutine) bool { return g.bubble == int(c.bubble.Load()) })
		}
	}
}

func (gs Goroutines) only(keep func(goroutine) bool) Goroutines {
	return slices.DeleteFunc(slices.Clone(gs), func(g goroutine) bool { return !keep(g) })
}

// ofProgram returns the goroutines that belong to the program under test. It omits the internal
// goroutines of the clients, the cluster and package testing.
func (gs Goroutines) ofProgram() Goroutines {
	return gs.only(func(g goroutine) bool {
		return slices.ContainsFunc(g.frames, frame.ofProgram) || !slices.ContainsFunc(g.frames, frame.ofHarness)
	})
}

// ofClientsAndNodes returns the goroutines that do not belong to the loop or to package testing.
func (gs Goroutines) ofClientsAndNodes() Goroutines {
	return gs.only(func(g goroutine) bool { return !g.calls("sched.(*Loop).Run") && !g.calls("testing/synctest.Test") })
}

// calls reports whether the name of a function on the stack of g contains part.
func (g goroutine) calls(part string) bool {
	return slices.ContainsFunc(g.frames, func(f frame) bool { return strings.Contains(f.function, part) })
}

// ByOrigin counts the goroutines by the outermost function on their stacks whose name contains part.
func (gs Goroutines) ByOrigin(part string) map[string]int {
	counts := map[string]int{}
	for _, g := range gs {
		for _, f := range slices.Backward(g.frames[:max(len(g.frames)-1, 0)]) {
			if strings.Contains(f.function, part) {
				counts[f.function]++
				break
			}
		}
	}
	return counts
}

// notDurablyBlocked returns the goroutines that prevent virtual time from advancing.
func (gs Goroutines) notDurablyBlocked() Goroutines {
	return gs.only(func(g goroutine) bool { return !strings.Contains(g.state, "(durable)") })
}

var blockedState = regexp.MustCompile(`^(sync\.|IO wait|chan |select)`)

// allBlocked reports whether gs is not empty and all of its goroutines are blocked, rather than
// running or runnable.
func (gs Goroutines) allBlocked() bool {
	return len(gs) > 0 && !slices.ContainsFunc(gs, func(g goroutine) bool { return !blockedState.MatchString(g.state) })
}

// harnessPrefixes holds the import paths of the cluster, the clients and the libraries that they use.
var harnessPrefixes = []string{"testing.", "testing/", "go.etcd.io/etcd/", "google.golang.org/grpc", "golang.org/x/net/",
	module + "core", module + "kvstore", module + "realnet", module + "model", module + "sim"}

const module = "github.com/openvstorage/arakoon-go/"

func (f frame) ofHarness() bool {
	inPackage := slices.ContainsFunc(harnessPrefixes, func(prefix string) bool { return strings.HasPrefix(f.function, prefix) })
	return inPackage && !strings.Contains(f.line, "_test.go:") && !strings.Contains(f.function, "/examples/")
}

// mainModule returns the path of the module under test, or "" if it is unknown.
var mainModule = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Path
	}
	return ""
})

// ofProgram reports whether f belongs to the program under test, rather than to Arakoon, a client or
// the standard library. Third-party packages are recognized by a dot in the first element of the import
// path. The main module is checked separately, because its path need not contain a dot.
func (f frame) ofProgram() bool {
	first, _, nested := strings.Cut(f.function, "/")
	ownModule := mainModule() != "" && strings.HasPrefix(f.function, mainModule())
	return !f.ofHarness() && (nested && strings.Contains(first, ".") || ownModule || strings.Contains(f.line, "_test.go:"))
}

// Source returns the file name and line of the innermost call in stack that belongs to the program
// under test, or "" if there is none.
func Source(stack []uintptr) string {
	frames := runtime.CallersFrames(stack)
	for more := len(stack) > 0; more; {
		var call runtime.Frame
		call, more = frames.Next()
		if f := (frame{call.Function, fmt.Sprint(call.File, ":", call.Line)}); f.ofProgram() {
			return path.Base(f.line)
		}
	}
	return ""
}

// lines formats the innermost frames of g that belong to the program under test. If there are none,
// it formats those of Arakoon and the clients, or else the two outermost frames.
func (g goroutine) lines() string {
	const most = 4
	frames := slices.DeleteFunc(slices.Clone(g.frames), func(f frame) bool { return !f.ofProgram() })
	if len(frames) == 0 {
		frames = slices.DeleteFunc(slices.Clone(g.frames), func(f frame) bool { return !f.ofHarness() })
	}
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
func (gs Goroutines) String() string {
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
func explainBlocked(holding, all Goroutines) string {
	waitsFor := func(what string) bool {
		return slices.ContainsFunc(holding, func(g goroutine) bool { return strings.Contains(g.state, what) })
	}
	others := all.ofProgram().only(func(g goroutine) bool { return strings.Contains(g.state, "(durable)") })
	switch {
	case len(holding.ofProgram()) == 0:
		return fmt.Sprintf("simtest: virtual time cannot advance, because a goroutine of a node or a client is blocked outside the simulation:\n%v"+
			"Next: if it waits for a context or a channel of yours, create that inside the test function. "+
			"Otherwise report this as a bug in Arakoon, and include the test and the seed.", holding)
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

func explainBusy(busy Goroutines) string {
	return fmt.Sprintf("simtest: virtual time cannot advance, because the program has used %v of CPU time without blocking:\n%v"+
		"Next: call time.Sleep in polling loops, and exit them when their context is done.", BusyLimit, busy)
}

func explainLeak(left Goroutines) string {
	return fmt.Sprintf("simtest: goroutine leak: these goroutines are still running more than a minute of virtual time after the test function returned:\n%v"+
		"Next: pass them t.Context(), which is canceled when the test ends, or stop them in t.Cleanup.", left)
}

// explainLeftovers returns the failure message for goroutines that outlive the clients and the nodes.
func explainLeftovers(left Goroutines) string {
	ofClients := left.only(func(g goroutine) bool {
		return g.calls("realnet/client.") || g.calls("go.etcd.io/etcd/client/") || g.calls("grpcsync.")
	})
	if len(ofClients) > 0 {
		return fmt.Sprintf("simtest: goroutine leak: a client was still open when the test ended:\n%v"+
			"Next: close every client that you create from ClientConfig.", ofClients)
	}
	return fmt.Sprintf("simtest: these goroutines are still running more than a minute of virtual time after their node was closed:\n%v"+
		"Next: report this as a bug in Arakoon, and include the test and the seed.", left)
}

func explainTimeout(timeout time.Duration, waiting Goroutines) string {
	return fmt.Sprintf("simtest: the test timed out after %v of virtual time. Its goroutines are blocked at:\n%v"+
		"Next: check why these goroutines are blocked. If the test needs more time, increase Config.Timeout.", timeout, waiting)
}
